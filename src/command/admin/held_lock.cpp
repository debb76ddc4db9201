#include "src/command/admin/held_lock.hpp"

#include "src/client/blocking/client.hpp"
#include "src/command/admin/holders.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// Adds the held locks that `named` fits.
void add_held(const SearchSettings& named, std::uint64_t token, const admin::Holders& answer,
              std::vector<HeldLockName>& found) {
  for (const admin::ShownLock& lock : answer.locks) {
    std::vector<std::string> holders;
    std::vector<std::uint64_t> tokens;
    for (const admin::Holder& holder : lock.holders) {
      if (token != 0 && holder.token != token) continue;
      holders.push_back(name_claimant(holder) + " with token " + std::to_string(holder.token));
      tokens.push_back(holder.token);
    }
    if (holders.empty()) continue;
    const bool is_item = lock.key != named.key && ItemKey::parse(lock.key);
    found.push_back({lock.namespace_id, is_item ? lock.key : named.key,
                     lock.namespace_id == named.namespace_id && !is_item, joined(holders, ", "),
                     lock.namespace_name, tokens});
  }
}

int refuse_ambiguous(const SearchSettings& settings, const std::vector<HeldLockName>& found,
                     const Report& report) {
  const bool is_pool = found[0].key != settings.key && ItemKey::parse(found[0].key);
  std::string message =
      "nothing was released: " + printable(settings.key) +
      (is_pool ? " is a pool; name one of its items"
               : " does not say which lock is meant; give its namespace with -n") +
      (found.size() > 1 && !is_pool ? ", or its --token" : "");
  for (const HeldLockName& each : found) {
    message += "\n  -n " + std::to_string(each.namespace_id) + " " + printable(each.key) +
               "  is held by " + each.holders;
  }
  return report.fail(kExitRefused, "ambiguous", message);
}

}  // namespace

Result<admin::Holders> ask_all_holders(const Settings& settings, const admin::LockSearch& search,
                                       bool with_queues) {
  constexpr int kLimitMax = 100'000;
  admin::HoldersQuestion question{search};
  question.queues = with_queues;
  for (question.limit = 100; question.limit <= kLimitMax; question.limit *= 10) {
    Result<admin::Holders> answer = ask_admin(settings, question);
    if (!answer.ok() || !answer->truncated) return answer;
  }
  return Error{"the lock has more holders than a node can list", ErrorCode::kTooMany};
}

FoundLock find_held_lock(const SearchSettings& settings, std::uint64_t token,
                         const Report& report) {
  if (const Status checked = check_lock_name(settings.key); !checked.ok())
    return {{}, report.fail(kExitUsage, "usage", checked.error().message)};
  std::vector<HeldLockName> found;
  for (const SearchSettings& each : readings_of(settings)) {
    const Result<admin::Holders> answer = ask_all_holders(settings, search_of(each));
    if (!answer.ok()) return {{}, report.fail(answer.error())};
    add_held(each, token, answer.value(), found);
  }
  if (found.size() > 1 || (found.size() == 1 && !found[0].is_meant))
    return {{}, refuse_ambiguous(settings, found, report)};
  return {found.empty() ? HeldLockName{settings.namespace_id, settings.key} : found[0]};
}

}  // namespace driftlock::cli
