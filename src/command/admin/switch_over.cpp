#include "src/command/admin/switch_over.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"

namespace driftlock::cli {
namespace {

bool is_called(const admin::ListedClaimant& waiter, const std::string& word) {
  const std::string& address = waiter.address;
  return !word.empty() &&
         std::ranges::contains(
             std::array{waiter.text, waiter.host, waiter.name, waiter.process, address,
                        address.substr(0, address.rfind(':')), std::to_string(waiter.session_id)},
             word);
}

// A program opens another session if its lock moves.
bool is_same_program(const admin::ListedClaimant& one, const admin::ListedClaimant& other) {
  return one.session_id == other.session_id ||
         (!one.process.empty() && one.client_id == other.client_id && one.who == other.who);
}

admin::LockSearch search_for(const HeldLockName& lock) {
  auto search = for_cluster<admin::LockSearch>();
  search.namespace_id = lock.namespace_id;
  search.key = lock.key;
  return search;
}

std::string list_waiters(const std::vector<admin::Waiter>& waiters) {
  constexpr std::size_t kShown = 10;
  std::string lines;
  for (const admin::Waiter& each : std::span(waiters).first(std::min(waiters.size(), kShown)))
    lines += "\n  " + name_claimant(each) + "  session " + std::to_string(each.session_id);
  return lines;
}

Result<admin::ListedClaimant> find_waiter(const admin::Holders& answer,
                                          const std::string& candidate) {
  std::vector<admin::Waiter> all;
  for (const admin::ShownLock& each : answer.locks)
    all.append_range(each.queue.value_or(std::vector<admin::Waiter>()));
  std::vector<admin::Waiter> called = all;
  std::erase_if(called, [&](const admin::Waiter& each) { return !is_called(each, candidate); });
  const std::string name = printable(candidate);
  for (const admin::ShownLock& each : answer.locks) {
    for (const admin::Holder& holder : each.holders) {
      if (called.empty() && is_called(holder, candidate)) return Error{name + " holds it already"};
    }
  }
  if (called.empty())
    return Error{name + " does not wait for the lock; " +
                 (all.empty() ? "nobody does" : "these do:") + list_waiters(all)};
  if (std::ranges::count(called, called[0].session_id, &admin::Waiter::session_id) !=
      std::ssize(called))
    return Error{name +
                 " names several waiters; give a session or a description:" + list_waiters(called)};
  return admin::ListedClaimant(called[0]);
}

}  // namespace

Result<admin::ListedClaimant> choose_successor(const Settings& settings, const HeldLockName& lock,
                                               const std::string& candidate) {
  if (ItemKey::parse(lock.key)) return Error{"--to is for locks, not for the items of a pool"};
  const Result<admin::Holders> answer = ask_all_holders(settings, search_for(lock), true);
  if (!answer.ok()) return answer.error();
  Result<admin::ListedClaimant> waiter = find_waiter(answer.value(), candidate);
  if (!waiter.ok()) return waiter;
  const admin::HoldOrder named{for_cluster<admin::Question>(), lock.namespace_id, lock.key};
  const Result<admin::Begun> chosen =
      ask_admin(settings, admin::ChooseNextOrder{named, waiter->session_id});
  if (chosen.ok()) return waiter;
  return Error{printable(candidate) + " cannot be next: " + chosen.error().message,
               chosen.error().code};
}

Status check_successor(const Settings& settings, const HeldLockName& lock,
                       const admin::ListedClaimant& chosen) {
  using Clock = std::chrono::steady_clock;
  const std::uint64_t former = std::ranges::max(lock.tokens);
  const auto give_up_at = Clock::now() + std::chrono::nanoseconds(settings.timeout_ns);
  for (; Clock::now() < give_up_at; std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
    Result<admin::PastClaims> history =
        ask_admin(settings, admin::HistoryQuestion{search_for(lock)});
    if (!history.ok()) return history.error();
    std::erase_if(history->holds,
                  [&](const admin::PastClaim& hold) { return hold.token <= former; });
    if (history->holds.empty()) continue;
    const admin::PastClaim next = std::ranges::min(history->holds, {}, &admin::PastClaim::token);
    if (is_same_program(chosen, next)) return done();
    return Error{"the candidate has not got it: the lock went to " + name_claimant(next)};
  }
  return Error{"nobody has got it yet"};
}

}  // namespace driftlock::cli
