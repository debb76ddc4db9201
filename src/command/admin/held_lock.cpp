#include "src/command/admin/held_lock.hpp"

#include <nlohmann/json.hpp>

#include "src/client/blocking/client.hpp"
#include "src/command/admin/holders.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

// Adds the held locks that `named` fits.
void add_held(const SearchSettings& named, std::uint64_t token, const json& answer,
              std::vector<HeldLockName>& found) {
  for (const json& lock : member(answer, "locks")) {
    std::vector<std::string> holders;
    std::vector<std::uint64_t> tokens;
    for (const json& holder : member(lock, "holders")) {
      if (token != 0 && member(holder, "token") != token) continue;
      holders.push_back(name_claimant(holder) + " with token " + text(holder, "token"));
      tokens.push_back(holder.value("token", std::uint64_t{0}));
    }
    const auto space = static_cast<std::uint16_t>(number(lock, "namespace"));
    if (!holders.empty())
      found.push_back({space, named.key, space == named.namespace_id, joined(holders, ", "),
                       lock.value("namespace_name", ""), tokens});
  }
}

int refuse_ambiguous(const SearchSettings& settings, const std::vector<HeldLockName>& found,
                     const Report& report) {
  std::string message = "nothing was released: " + printable(settings.key) +
                        " does not say which lock is meant; give its namespace with -n" +
                        (found.size() > 1 ? ", or its --token" : "");
  for (const HeldLockName& each : found) {
    message += "\n  -n " + std::to_string(each.namespace_id) + " " + printable(each.key) +
               "  is held by " + each.holders;
  }
  return report.fail(kExitRefused, "ambiguous", message);
}

}  // namespace

AdminAnswer ask_all_holders(const Settings& settings, json question) {
  constexpr int kLimitMax = 100'000;
  for (int limit = 100; limit <= kLimitMax; limit *= 10) {
    question["limit"] = limit;
    AdminAnswer answer = ask_admin(settings, question);
    if (!answer.ok() || member(answer.value(), "truncated") != true) return answer;
  }
  return {Error{"the lock has more holders than a node can list"}, kExitRefused, "too_many"};
}

FoundLock find_held_lock(const SearchSettings& settings, std::uint64_t token,
                         const Report& report) {
  if (const Status checked = check_lock_name(settings.key); !checked.ok())
    return {{}, report.fail(kExitUsage, "usage", checked.error().message)};
  std::vector<HeldLockName> found;
  for (const SearchSettings& each : readings_of(settings)) {
    const AdminAnswer answer = ask_all_holders(settings, question_for("holders", each));
    if (!answer.ok()) return {{}, answer.fail(report)};
    add_held(each, token, answer.value(), found);
  }
  if (found.size() > 1 || (found.size() == 1 && !found[0].is_meant))
    return {{}, refuse_ambiguous(settings, found, report)};
  return {found.empty() ? HeldLockName{settings.namespace_id, settings.key} : found[0]};
}

}  // namespace driftlock::cli
