// When a client holds requests back to fill datagrams, and when it polls for an answer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <thread>

#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

// A pipeline is sent in parts of one system call, so that the node works on some parts while the
// client prepares the next.
struct PipelineShape {
  static constexpr std::size_t kSegmentsMax = 8;
  static constexpr std::size_t kPartMax = (kSegmentsMax - 1) * wire::kOpsSentMax;
  static constexpr std::size_t kOperationsMax = 3 * kPartMax;
  static constexpr std::size_t kOperationsMin = wire::kWaitSlotsMax;

  PipelineShape(std::size_t request_slots, bool takes_segments) {
    const std::size_t operations = std::clamp(request_slots, kOperationsMin, kOperationsMax);
    // Request slot 0 takes no acquire.
    part = takes_segments ? std::min((operations - 1) / 2, kPartMax) : wire::kOpsSentMax;
    parts = operations / part;
  }

  // Datagrams in one system call. The last has room for the request slots that fill no part.
  [[nodiscard]] std::size_t segments() const { return part / wire::kOpsSentMax + 1; }

  std::size_t part = 0;   // operations
  std::size_t parts = 0;  // under way
};

// Nagle's algorithm (RFC 896), for operations that a program begins in a tight loop: while a
// datagram of the loop is unanswered, they wait for its answer or its retry.
class StartBurst {
 public:
  // The smoothed round trip would not do: a burst raises it, and more so without this algorithm.
  [[nodiscard]] bool goes_on(Nanoseconds now_ns, Nanoseconds round_trip_min_ns) {
    if (now_ns - started_ns_ > kGapNs || round_trip_min_ns > kRoundTripMaxNs) unanswered_ = 0;
    return unanswered_ != 0;
  }
  void started(Nanoseconds now_ns) { started_ns_ = now_ns; }
  void sent(std::size_t datagrams) { unanswered_ += datagrams; }
  void received() { unanswered_ -= unanswered_ != 0 ? 1 : 0; }

 private:
  static constexpr Nanoseconds kGapNs = 2 * kMicrosecond;  // less than sending takes
  static constexpr Nanoseconds kRoundTripMaxNs = 500 * kMicrosecond;
  Nanoseconds started_ns_ = 0;
  std::size_t unanswered_ = 0;
};

// Whether a program makes one call after another. Only then does it yield the processor for an
// answer: beside a busy program a yield can cost a time slice, which a rare call would notice.
class CallLoop {
 public:
  // `heard_ns`: when the last answer came.
  [[nodiscard]] bool goes_on(Nanoseconds now_ns, Nanoseconds heard_ns) {
    calls_ = std::clamp(calls_ + (now_ns - heard_ns < kGapNs ? 1 : -kCallsMin), 0, 3 * kCallsMin);
    return is_running();
  }
  [[nodiscard]] bool is_running() const { return calls_ > kCallsMin; }
  void end() { calls_ = 0; }

 private:
  static constexpr Nanoseconds kGapNs = 200 * kMicrosecond;
  static constexpr int kCallsMin = 8;
  int calls_ = 0;  // one preemption does not end a loop
};

// The event loop that receives for a client; see client_loop.cpp.
struct LoopTurn {
  std::thread::id thread;
  bool gathers = false;  // it will send what its thread starts now
};

// A caller that polls for its answer saves the wake-up of an idle processor. This limits polling to
// 2% of the time. Unused time accumulates for up to kSavingNs, so that one late answer does not
// make the next callers sleep. Frequent late answers cause an exponential backoff: the node is
// distant, or the polling itself keeps it from running, as on an overcommitted hypervisor.
class AnswerPolling {
 public:
  static constexpr Nanoseconds kPollNs = 200 * kMicrosecond;  // from the end of sending
  static constexpr Nanoseconds kSavingNs = 200 * kMillisecond;

  [[nodiscard]] bool allows(Nanoseconds now_ns) const { return now_ns >= paid_at_ns_; }
  void spend(Nanoseconds from_ns, Nanoseconds to_ns, bool was_answered) {
    const Nanoseconds polled_ns = std::min(to_ns - from_ns, kPollNs);  // more is a preemption
    paid_at_ns_ =
        std::max(paid_at_ns_, from_ns - kSavingNs) + (was_answered ? 50 * polled_ns : backoff_ns_);
    backoff_ns_ =
        std::clamp(was_answered ? backoff_ns_ / 2 : backoff_ns_ * 4, kBackoffMinNs, kBackoffMaxNs);
  }

 private:
  static constexpr Nanoseconds kBackoffMinNs = 50 * kMillisecond;
  static constexpr Nanoseconds kBackoffMaxNs = kSecond;
  Nanoseconds backoff_ns_ = kBackoffMinNs;  // the cost of the next late answer
  Nanoseconds paid_at_ns_ = kLongAgo;       // when enough time has passed for all polling so far
};

}  // namespace driftlock::client
