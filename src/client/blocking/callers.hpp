// Callers: the threads that are blocked in a call of one client. One of them receives for all; the
// others sleep until their answers have come, or it is their turn to receive. Guarded by the
// client's mutex.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <list>
#include <mutex>
#include <span>
#include <thread>
#include <utility>

#include "src/client/blocking/brief_mutex.hpp"
#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"

namespace driftlock::client {

// Up to 32 callers sleep on one bell, and are woken together. No condition variable: a signal
// handler may end the program while its thread waits here.
struct Bell {
  std::atomic<std::uint32_t> rung = 0;  // one bit per caller
  std::uint32_t to_be_rung = 0;
};

struct Caller {
  enum class State : std::uint8_t {
    kRunning,
    kReceiving,  // in the transport, which wakes it
    kAsleep,
    kWoken,  // woken, but has not run yet
  };
  State state = State::kRunning;
  OperationId first = 0;  // its operations are numbered from here
  std::span<Completion> answers;
  std::size_t missing = 0;
  std::thread::id thread;
  Bell* bell = nullptr;
  std::uint32_t bit = 0;
};

class Callers {
 public:
  using Place = std::list<Caller>::iterator;

  explicit Callers(Transport& transport) : transport_(transport) {}

  [[nodiscard]] Place enter(OperationId first, std::span<Completion> answers) {
    if (spare_.empty()) add_spare();
    const auto caller = spare_.begin();
    present_.splice(present_.end(), spare_, caller);
    caller->thread = std::this_thread::get_id();
    caller->first = first;
    caller->answers = answers;
    caller->missing = answers.size();
    return caller;
  }
  void leave(Place caller) { spare_.splice(spare_.begin(), present_, caller); }
  [[nodiscard]] std::size_t count() const { return present_.size(); }
  [[nodiscard]] std::size_t asleep() const { return asleep_; }
  // Whether the only caller is a thread with several parts of a pipeline under way.
  [[nodiscard]] bool is_one_pipeline() const {
    const auto is_same = [this](const Caller& each) {
      return each.thread == present_.front().thread;
    };
    return count() > 1 && asleep_ == 0 && std::ranges::all_of(present_, is_same);
  }
  [[nodiscard]] bool any_of_another_thread() const {
    return std::ranges::any_of(
        present_, [](const Caller& each) { return each.thread != std::this_thread::get_id(); });
  }

  // The caller that waits for this operation, or null.
  [[nodiscard]] Caller* of(OperationId id) {
    const auto found = std::ranges::find_if(
        present_, [id](const Caller& each) { return id - each.first < each.answers.size(); });
    return found == present_.end() ? nullptr : &*found;
  }

  void sleep(Caller& caller, std::unique_lock<BriefMutex>& held) {
    caller.state = Caller::State::kAsleep;
    ++asleep_;
    caller.bell->rung &= ~caller.bit;
    held.unlock();
    transport_.wait_for_bit(caller.bell->rung, caller.bit);
    held.lock();
    caller.state = Caller::State::kRunning;
    --waking_;
  }
  // Takes effect at notify(). False if the caller is not asleep.
  bool wake(Caller& caller) {
    if (caller.state != Caller::State::kAsleep) return false;
    caller.state = Caller::State::kWoken;
    caller.bell->to_be_rung |= caller.bit;
    any_to_be_rung_ = true;
    --asleep_;
    ++waking_;
    return true;
  }
  void wake_all() {
    for (Caller& each : present_) wake(each);
  }
  // The newest is the least likely to wait in a queue for long.
  [[nodiscard]] bool wake_newest() {
    return std::any_of(present_.rbegin(), present_.rend(),
                       [this](Caller& each) { return wake(each); });
  }
  // Whether a woken caller is about to run.
  [[nodiscard]] bool any_waking() const { return waking_ != 0; }

  // Unlocks the mutex during the wake-up, because the woken threads need it first.
  void notify(std::unique_lock<BriefMutex>& held) {
    if (!std::exchange(any_to_be_rung_, false)) return;
    for (std::size_t i = 0; i < bells_.size(); ++i) {
      Bell& bell = bells_[i];
      const std::uint32_t bits = std::exchange(bell.to_be_rung, 0);
      if (bits == 0) continue;
      held.unlock();
      transport_.set_bits(bell.rung, bits);
      held.lock();
    }
  }

 private:
  void add_spare() {
    constexpr std::size_t kPerBell = 32;
    const std::size_t place = present_.size() % kPerBell;
    if (place == 0) bells_.emplace_back();
    Caller& added = spare_.emplace_back();
    added.bell = &bells_.back();
    added.bit = std::uint32_t{1} << place;
  }

  Transport& transport_;
  std::list<Caller> present_;
  std::list<Caller> spare_;
  std::deque<Bell> bells_;  // addresses are stable
  bool any_to_be_rung_ = false;
  std::size_t asleep_ = 0;
  std::size_t waking_ = 0;  // woken, and have not run yet
};

}  // namespace driftlock::client
