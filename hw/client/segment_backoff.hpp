// SegmentBackoff: whether a path gets datagrams with segmentation offload. A firewall sees such a
// send as one long packet and may drop it, and so may a faulty device. If many such sends in a row
// get no answer while other datagrams do, the offload pauses, each time for longer. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock {

class SegmentBackoff {
 public:
  // Call before each segmented send. `nonce` is that of its first datagram. False: send them
  // singly.
  [[nodiscard]] bool admit(std::uint64_t nonce, Nanoseconds now_ns) {
    if (unanswered_ >= nonces_.size() && has_other_answers_) {
      paused_until_ns_ = now_ns + pause_ns_;
      pause_ns_ = std::min(4 * pause_ns_, kPauseMaxNs);
      unanswered_ = 0;
    }
    if (now_ns < paused_until_ns_) return false;
    if (unanswered_ == 0) has_other_answers_ = false;
    nonces_[unanswered_++ % nonces_.size()] = nonce;
    return true;
  }

  // Whether answered() has anything to learn.
  [[nodiscard]] bool waits() const { return unanswered_ != 0; }
  void answered(std::uint64_t nonce) {
    has_other_answers_ = true;
    if (std::ranges::find(nonces_, nonce) == nonces_.end()) return;
    unanswered_ = 0;
    pause_ns_ = kPauseMinNs;
  }

 private:
  static constexpr Nanoseconds kPauseMinNs = 10 * kSecond;
  static constexpr Nanoseconds kPauseMaxNs = 600 * kSecond;

  std::array<std::uint64_t, 16> nonces_{};  // of the latest sends: more than a pipeline has at once
  std::size_t unanswered_ = 0;
  bool has_other_answers_ = false;
  Nanoseconds paused_until_ns_ = kLongAgo;
  Nanoseconds pause_ns_ = kPauseMinNs;
};

}  // namespace driftlock
