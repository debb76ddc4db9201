#include "src/command/run/enclosing.hpp"

#include <unistd.h>

#include <cstdlib>
#include <string>

#include "src/command/agent/process_table.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kEnclosingVariable = "DRIFTLOCK_ENCLOSING";
constexpr const char* kFreezerVariable = "DRIFTLOCK_FREEZER";

std::string enclosing_holds() {
  const char* const words = std::getenv(kEnclosingVariable);
  return words == nullptr ? "" : words;
}

std::string word_before_token(const HoldSettings& settings) {
  client::Operation named;
  named.name_lock(settings.namespace_id, settings.key);
  const auto slot = slot_of({settings.namespace_id, {named.name.bytes.data(), named.name.length}});
  return " " + std::to_string(settings.namespace_id) + ":" + std::to_string(slot) + ":";
}

// The node decides: the word may be of another service, or of a hold that has ended. A reader
// within a reader counts too, because it would queue behind a writer that waits for the outer one.
bool is_enclosed_by(Client& client, const HoldSettings& settings, const std::string& key) {
  const std::string words = enclosing_holds() + " ";
  const std::string word = word_before_token(settings);
  const Result<LockClaims> claims = client.who(key);
  if (!claims.ok()) return false;
  int permits = 0;
  bool is_enclosed = false;
  for (const Claimant& each : claims->claimants) {
    if (words.find(word + std::to_string(each.token) + " ") == std::string::npos) continue;
    is_enclosed = true;
    permits += each.permits;
  }
  return is_enclosed && permits + settings.permits > settings.permits_max;
}

}  // namespace

void note_enclosing_hold(const HoldSettings& settings, std::uint64_t token) {
  const std::string words = enclosing_holds() + word_before_token(settings) + std::to_string(token);
  setenv(kEnclosingVariable, words.c_str(), 1);
  if (settings.resume_within_ns != 0) setenv(kFreezerVariable, std::to_string(getpid()).c_str(), 1);
}

// A daemon that a job has left behind has the variable too, but is no longer below that keeper.
Status check_no_enclosing_freezer() {
  const char* const freezer = std::getenv(kFreezerVariable);
  if (freezer == nullptr) return done();
  for (auto each = status_of(getppid()); each; each = status_of(each->parent)) {
    if (std::to_string(each->pid) != freezer) continue;
    return Error{
        "the command is not started, because an enclosing `run` or `lead` has --resume-within: if "
        "that resumes, it wakes this job even without this job's lock. Give --resume-within only "
        "to the innermost `run`"};
  }
  return done();
}

bool must_not_wait_for_enclosing_hold(Client& client, const HoldSettings& settings) {
  if (!enclosing_holds().contains(word_before_token(settings))) return false;
  if (settings.any_of.empty()) return is_enclosed_by(client, settings, settings.key);
  const client::LockName pool(settings.namespace_id, settings.key);
  return std::ranges::all_of(settings.any_of, [&](const std::string& item) {
    const ItemKey key{settings.key, item,
                      suffix_of_item({pool.namespace_id, {pool.bytes.data(), pool.length}}, item)};
    return is_enclosed_by(client, settings, std::string(key.text().view()));
  });
}

}  // namespace driftlock::cli
