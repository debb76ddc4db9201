// SegmentBackoff: whether a path gets datagrams with segmentation offload. A firewall sees such a
// send as one long packet and may drop it, and so may a faulty device. If many such sends
// get no answer while other datagrams do, the offload pauses, each time for longer. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock {

class SegmentBackoff {
 public:
  // Call before each segmented send. `nonce` is that of its first datagram. False: send them
  // singly.
  [[nodiscard]] bool admit(std::uint64_t nonce, std::size_t bytes, Nanoseconds now_ns) {
    if (unanswered_.size() == kSendsMax && has_other_answers_) {
      paused_until_ns_ = now_ns + pause_ns_;
      pause_ns_ = std::min(4 * pause_ns_, kPauseMaxNs);
      unanswered_.clear();
    }
    if (now_ns < paused_until_ns_) return false;
    if (unanswered_.empty()) has_other_answers_ = false;
    if (unanswered_.size() == kSendsMax) unanswered_.erase(unanswered_.begin());
    unanswered_.push_back({nonce, bytes});
    return true;
  }

  // Whether answered() has anything to learn.
  [[nodiscard]] bool waits() const { return !unanswered_.empty(); }
  void answered(std::uint64_t nonce) {
    has_other_answers_ = true;
    const auto passed = std::ranges::find(unanswered_, nonce, &Send::nonce);
    if (passed == unanswered_.end()) return;
    // A firewall that lets this send pass may still drop longer ones.
    const std::size_t bytes = passed->bytes;
    std::erase_if(unanswered_, [bytes](const Send& send) { return send.bytes <= bytes; });
    if (unanswered_.empty()) pause_ns_ = kPauseMinNs;
  }

 private:
  struct Send {
    std::uint64_t nonce;
    std::size_t bytes;
  };

  static constexpr std::size_t kSendsMax = 16;  // more than a pipeline has at once
  static constexpr Nanoseconds kPauseMinNs = 10 * kSecond;
  static constexpr Nanoseconds kPauseMaxNs = 600 * kSecond;

  std::vector<Send> unanswered_;  // oldest first
  bool has_other_answers_ = false;
  Nanoseconds paused_until_ns_ = kLongAgo;
  Nanoseconds pause_ns_ = kPauseMinNs;
};

}  // namespace driftlock
