// Work: what a program does under one lock, such as leading. This is the rule of docs/clients.md,
// "Work under a lock", for the library and all its bindings.
//
// Invariant: work is told to stop once, and at least its grace before the lease ends. A client that
// closes releases no lock before its work has ended, unless the program abandons that work.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "src/client/lease_view.hpp"

namespace driftlock::client {

inline constexpr Nanoseconds kElectionGraceNs = kSecond;

// Time for one late answer, which a node may hold back for 500 ms until the lease is on disk.
inline constexpr Nanoseconds kLastAnswerNs = 750 * kMillisecond;

// How long an acquire waits for its answer after the end of its wait.
[[nodiscard]] constexpr Nanoseconds patience_after(Nanoseconds wait_ns, Nanoseconds timeout_ns) {
  return wait_ns == 0 || wait_ns == kNever ? timeout_ns : std::min(timeout_ns, kLastAnswerNs);
}

struct WorkTerms {
  Nanoseconds grace_ns = 0;  // 0: that of every lock; see SessionLease::grace_ns()
  bool steps_down = false;   // a node's request to step down tells the work to stop
  std::thread::id thread{};  // the thread that does the work, if that is known
};

// Any thread.
class Work {
 public:
  // Adds the grace to the lock's longest hold. `term_ns`: the plain term; see GraceTerm.
  Work(std::shared_ptr<LockView> view, const WorkTerms& terms, Nanoseconds term_ns);

  // The time until the work must stop, without another renewal. Once 0, it stays 0 unless resume()
  // succeeds.
  [[nodiscard]] Nanoseconds left_ns(Nanoseconds now_ns);
  [[nodiscard]] Standing standing(Nanoseconds now_ns);
  // Lets suspended work go on, if its lease is healthy again.
  [[nodiscard]] Standing resume(Nanoseconds now_ns);
  void tell_to_stop() { is_told_ = true; }
  [[nodiscard]] const WorkTerms& terms() const { return terms_; }
  [[nodiscard]] LockView& view() const { return *view_; }
  // Renewals come earlier by the grace, so that the work outlasts the same outage as a plain lock.
  [[nodiscard]] Nanoseconds renewal_gap_ns() const { return renewal_gap_ns_; }

 private:
  const std::shared_ptr<LockView> view_;
  const WorkTerms terms_;
  const Nanoseconds renewal_gap_ns_;
  std::atomic<bool> is_told_{false};
  // So that an election does not take work that has returned for this reason to be done.
  std::atomic<bool> is_suspended_{false};
};

// The running work of one client, whose mutex guards it.
class RunningWork {
 public:
  // `extended_ns`: when the work's lease was last extended.
  void add(const std::shared_ptr<Work>& work, Nanoseconds extended_ns) {
    renewed_at_ns_ = all_.empty() ? extended_ns : std::min(renewed_at_ns_, extended_ns);
    all_.emplace(work->renewal_gap_ns(), work);
  }
  void remove(const std::shared_ptr<Work>& work) { all_.erase({work->renewal_gap_ns(), work}); }
  [[nodiscard]] bool runs_on(std::thread::id thread) const;

  // Tells all work to stop. The sessions close once that work has ended, and the program has
  // released `locks`. A caller waits for the work's grace or `patience_ns`, whichever is longer.
  void begin_close(std::vector<std::shared_ptr<LockView>> locks, Nanoseconds patience_ns,
                   Nanoseconds now_ns);
  // The close does not wait for locks without work, or for anything.
  void forget_locks() { locks_.clear(); }
  void forget_all() {
    all_.clear();
    forget_locks();
  }
  // Any thread, without the mutex.
  [[nodiscard]] bool is_closing() const { return is_closing_.load(std::memory_order_acquire); }
  [[nodiscard]] bool is_awaited() const { return !all_.empty() && awaited_until_ns_ != kNever; }

  // Each is true once when its step is due.
  [[nodiscard]] bool take_renewal(Nanoseconds now_ns);
  [[nodiscard]] bool take_close(Nanoseconds now_ns);
  [[nodiscard]] bool has_closed() const { return has_closed_; }
  [[nodiscard]] Nanoseconds wake_at() const { return std::min(renew_at(), close_at()); }

 private:
  [[nodiscard]] Nanoseconds renew_at() const;
  [[nodiscard]] Nanoseconds close_at() const;

  std::set<std::pair<Nanoseconds, std::shared_ptr<Work>>> all_;  // by renewal gap
  std::vector<std::shared_ptr<LockView>> locks_;                 // held at the close, without work
  Nanoseconds renewed_at_ns_ = 0;
  Nanoseconds awaited_until_ns_ = kNever;  // kNever before the close, and after that time
  std::atomic<bool> is_closing_ = false;
  bool has_closed_ = false;
};

}  // namespace driftlock::client
