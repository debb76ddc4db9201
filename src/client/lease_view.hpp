// LeaseView: a session's lease as every thread of the client's program may see it. Asking costs one
// clock read and no lock. Once anyone has seen the lease over, it stays over: a late renewal cannot
// bring back a lock that its holder was told is gone.
// writer: the thread that drives the SessionCore; readers: any.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock::client {

enum class HolderState : std::uint8_t {
  kSafe,      // held, and renewals are being answered
  kJeopardy,  // still held, but the lease will end unless a renewal is answered soon
  kLost,      // not held, or no longer known to be: stop
};

constexpr const char* to_string(HolderState state) {
  switch (state) {
    case HolderState::kSafe:
      return "SAFE";
    case HolderState::kJeopardy:
      return "JEOPARDY";
    case HolderState::kLost:
      return "LOST";
  }
  return "?";
}

// A lock is suspended if its lease has run out and it may still be resumed. Its HolderState is
// kLost meanwhile.
enum class Standing : std::uint8_t { kHeld, kSuspended, kLost };

class LeaseView {
 public:
  // `resume_ns`: the local time after the lease's end within which its locks may be resumed.
  explicit LeaseView(Nanoseconds resume_ns = 0) : resume_ns_(resume_ns) {}

  [[nodiscard]] Nanoseconds resume_ns() const { return resume_ns_; }
  [[nodiscard]] HolderState state(Nanoseconds local_ns) {
    if (lost_.load(std::memory_order_acquire)) return HolderState::kLost;
    if (local_ns >= safe_until_ns_.load(std::memory_order_acquire)) {
      lost_.store(true, std::memory_order_release);
      return HolderState::kLost;
    }
    return local_ns >= jeopardy_from_ns_.load(std::memory_order_acquire) ? HolderState::kJeopardy
                                                                         : HolderState::kSafe;
  }
  // Local time at which the lease counts as over unless it is renewed.
  [[nodiscard]] Nanoseconds safe_until_ns() const {
    return safe_until_ns_.load(std::memory_order_acquire);
  }
  [[nodiscard]] Nanoseconds jeopardy_from_ns() const {
    return jeopardy_from_ns_.load(std::memory_order_acquire);
  }
  [[nodiscard]] bool lost() const { return lost_.load(std::memory_order_acquire); }
  // See SessionLease::grace_ns().
  [[nodiscard]] Nanoseconds grace_ns() const { return grace_ns_.load(std::memory_order_relaxed); }
  void set_grace(Nanoseconds grace_ns) { grace_ns_.store(grace_ns, std::memory_order_relaxed); }

  void extend(Nanoseconds safe_until_ns, Nanoseconds jeopardy_from_ns) {
    jeopardy_from_ns_.store(jeopardy_from_ns, std::memory_order_release);
    safe_until_ns_.store(safe_until_ns, std::memory_order_release);
  }
  void lose() { lost_.store(true, std::memory_order_release); }

 private:
  const Nanoseconds resume_ns_;
  std::atomic<Nanoseconds> safe_until_ns_{kLongAgo};
  std::atomic<Nanoseconds> jeopardy_from_ns_{kLongAgo};
  std::atomic<Nanoseconds> grace_ns_{0};
  std::atomic<bool> lost_{false};
};

// A local time that can be moved until somebody has seen it pass. Any thread.
class FinalDeadline {
 public:
  [[nodiscard]] Nanoseconds at_ns() const { return at_ns_.load(std::memory_order_acquire); }
  [[nodiscard]] bool was_seen_passed() const { return at_ns() == kLongAgo; }
  [[nodiscard]] bool has_passed(Nanoseconds local_ns) {
    for (Nanoseconds seen_ns = at_ns(); local_ns >= seen_ns;) {
      if (at_ns_.compare_exchange_weak(seen_ns, kLongAgo)) return true;
    }
    return false;
  }
  [[nodiscard]] bool move_to(Nanoseconds local_ns) {
    for (Nanoseconds seen_ns = at_ns(); seen_ns != kLongAgo;) {
      if (at_ns_.compare_exchange_weak(seen_ns, local_ns)) return true;
    }
    return false;
  }
  void reset(Nanoseconds local_ns) { at_ns_.store(local_ns, std::memory_order_release); }

 private:
  std::atomic<Nanoseconds> at_ns_{kNever};
};

// One lock as its holder sees it: held while its session's lease is, unless it was lost alone
// (taken over by another under a higher token, or not reclaimed after the node's restart).
class LockView {
 public:
  explicit LockView(std::shared_ptr<LeaseView> lease) : lease_(lease.get()) {
    kept_.push_back(std::move(lease));
  }

  [[nodiscard]] HolderState state(Nanoseconds local_ns) {
    if (lost_.load(std::memory_order_acquire)) return HolderState::kLost;
    if (early_end_.has_passed(local_ns) || limit_.has_passed(local_ns)) return HolderState::kLost;
    LeaseView& own = lease();
    const HolderState state = own.state(local_ns);
    if (state != HolderState::kLost) return state;
    if (own.resume_ns() == 0 || local_ns >= saturating_add(own.safe_until_ns(), own.resume_ns()))
      lose();  // final: no other lease restores it
    return state;
  }
  [[nodiscard]] Standing standing(Nanoseconds local_ns) {
    if (state(local_ns) != HolderState::kLost) return Standing::kHeld;
    return lost() ? Standing::kLost : Standing::kSuspended;
  }
  [[nodiscard]] bool may_resume() const { return lease().resume_ns() != 0; }
  [[nodiscard]] Nanoseconds safe_until_ns() const {
    return std::min(granted_until_ns(), limit_.at_ns());
  }
  // safe_until_ns() without the longest hold.
  [[nodiscard]] Nanoseconds granted_until_ns() const {
    return std::min(lease().safe_until_ns(), early_end_.at_ns());
  }
  // Until then the program may begin a step: the lease leaves it a grace to finish.
  [[nodiscard]] Nanoseconds steps_until_ns() const {
    const LeaseView& own = lease();
    return saturating_add(own.safe_until_ns(), -own.grace_ns());
  }
  [[nodiscard]] Nanoseconds steps_left_ns(Nanoseconds local_ns) const {
    return std::max(std::min(steps_until_ns(), safe_until_ns()), local_ns) - local_ns;
  }
  // The program has been told that the lock is lost, although its grace is still running.
  void mark_told() { was_told_.store(true); }
  [[nodiscard]] bool was_told() const { return was_told_.load(); }
  // Lets the lock end at `local_ns` at the latest, as if that were its longest hold.
  void end_by(Nanoseconds local_ns) {
    static_cast<void>(limit_.move_to(std::min(limit_.at_ns(), local_ns)));
  }
  // An early grant is held only until `local_ns`, unless keep() is called.
  void hold_until(Nanoseconds local_ns) { early_end_.reset(local_ns); }
  // Turns an early grant into an ordinary hold. False if it has lapsed: a lock that was reported
  // lost stays lost.
  [[nodiscard]] bool keep() { return early_end_.move_to(kNever); }
  [[nodiscard]] bool lost() const {
    return lost_.load(std::memory_order_acquire) || early_end_.was_seen_passed() ||
           limit_.was_seen_passed() || (lease().lost() && !may_resume());
  }
  void lose() { lost_.store(true, std::memory_order_release); }

  // The lock is lost after `hold_max_ns` without extend(). Call it before the program has the lock.
  void set_limit(Nanoseconds hold_max_ns, Nanoseconds local_ns) {
    hold_max_ns_ = hold_max_ns;
    limit_.reset(saturating_add(local_ns, hold_max_ns));
  }
  // Removes the limit, unless it has been seen to pass. Returns its length, or kNever.
  [[nodiscard]] Nanoseconds lift_limit() {
    static_cast<void>(limit_.move_to(kNever));
    return std::exchange(hold_max_ns_, kNever);
  }
  [[nodiscard]] const FinalDeadline& limit() const { return limit_; }
  // Starts the longest hold anew. False if the lock is lost.
  [[nodiscard]] bool extend(Nanoseconds local_ns) {
    return standing(local_ns) != Standing::kLost && !was_told() &&
           limit_.move_to(saturating_add(local_ns, hold_max_ns_));
  }

  // For a program that has lifted the limit, and finds it passed.
  void mark_overlong() { is_overlong_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool is_overlong() const {
    return (limit_.was_seen_passed() && !was_told()) ||
           is_overlong_.load(std::memory_order_relaxed);
  }

  // For the history: the release gets this one of the wire::ReleaseFlags.
  void mark_end(std::uint8_t flag) { end_flags_.fetch_or(flag, std::memory_order_relaxed); }
  [[nodiscard]] std::uint8_t end_flags() const {
    return end_flags_.load(std::memory_order_relaxed);
  }
  // True at the first request. caller: the session's thread.
  [[nodiscard]] bool ask_to_step_down(std::string_view cause = {}) {
    if (should_step_down()) return false;
    step_down_cause_ = cause;
    should_step_down_.store(true);
    return true;
  }
  // The node's words; empty if it has given none. Requires should_step_down().
  [[nodiscard]] const std::string& step_down_cause() const { return step_down_cause_; }
  [[nodiscard]] bool should_step_down() const { return should_step_down_.load(); }
  // The request to step down is an operator's, and the node revokes the lock if it is ignored.
  void take_back() { is_taken_back_.store(true); }
  [[nodiscard]] bool is_taken_back() const { return is_taken_back_.load(); }

  // Moves the lock to the lease of the session with its new owner. Called by the session's thread.
  // Earlier leases stay allocated, because a reader may still use one.
  void attach(std::shared_ptr<LeaseView> lease) {
    lease_.store(lease.get(), std::memory_order_release);
    kept_.push_back(std::move(lease));
  }
  // Resets the view for another lock. Requires that nothing else refers to it.
  void reuse(const std::shared_ptr<LeaseView>& lease) {
    if (kept_.size() != 1 || &this->lease() != lease.get()) {
      kept_.clear();
      attach(lease);
    }
    name_.clear();
    early_end_.reset(kNever);
    limit_.reset(kNever);
    hold_max_ns_ = kNever;
    should_step_down_.store(false, std::memory_order_relaxed);
    is_taken_back_.store(false, std::memory_order_relaxed);
    is_overlong_.store(false, std::memory_order_relaxed);
    end_flags_.store(0, std::memory_order_relaxed);
    was_told_.store(false, std::memory_order_relaxed);
    lost_.store(false, std::memory_order_relaxed);
  }
  // Set once, under the client's mutex.
  void set_name(std::string_view name) {
    if (name_.empty()) name_ = name;
  }
  [[nodiscard]] const std::string& name() const { return name_; }
  // Stops renewals from extending the lock. It keeps its current end, capped at `local_ns`.
  void detach(Nanoseconds local_ns = kNever) {
    auto own = std::make_shared<LeaseView>(lease().resume_ns());
    own->extend(std::min(granted_until_ns(), local_ns), kLongAgo);
    own->set_grace(lease().grace_ns());
    attach(std::move(own));
  }

 private:
  [[nodiscard]] LeaseView& lease() const { return *lease_.load(std::memory_order_acquire); }

  // Earlier leases; used by the session's thread only.
  std::vector<std::shared_ptr<LeaseView>> kept_;
  std::string name_;
  std::string step_down_cause_;
  std::atomic<LeaseView*> lease_;
  std::atomic<bool> lost_{false};
  std::atomic<bool> should_step_down_{false};
  std::atomic<bool> is_taken_back_{false};
  std::atomic<bool> is_overlong_{false};
  std::atomic<std::uint8_t> end_flags_{0};
  std::atomic<bool> was_told_{false};
  FinalDeadline early_end_;
  FinalDeadline limit_;
  Nanoseconds hold_max_ns_ = kNever;
};

}  // namespace driftlock::client
