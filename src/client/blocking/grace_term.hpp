// GraceTerm: the lease term that a client needs so that its work gets its whole grace. A third of
// the plain term, which the client had at first, is available for a grace. If a grace is longer,
// the client adds the difference to its term. The client's mutex guards it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock::client {

class GraceTerm {
 public:
  struct Session {
    Nanoseconds term_ns = 0;
    Nanoseconds renewed_ns = kLongAgo;  // when its last successful renewal was sent
    bool is_in_cluster = false;
  };
  enum class Fit : std::uint8_t { kFits, kUnknown, kTooLong };

  // Afterwards the client must ask for term_ns(), if take_change() is true.
  [[nodiscard]] Fit fit(Nanoseconds grace_ns, const Session& session, Nanoseconds now_ns) {
    // In a cluster a node answers with the former term until its standbys know the new one.
    constexpr Nanoseconds kStandbysNs = 10 * kSecond;
    if (asked_at_ns_ == kLongAgo) plain_ns_ = session.term_ns;
    const Nanoseconds needed_ns = needed_for(grace_ns);
    if (needed_ns <= granted_ns_) return Fit::kFits;
    if (needed_ns > asked_ns_) {
      before_ns_ = std::exchange(asked_ns_, needed_ns);
      asked_at_ns_ = now_ns;
      has_changed_ = true;
    }
    if (session.term_ns - plain_ns_ >= needed_ns) {
      granted_ns_ = needed_ns;
      return Fit::kFits;
    }
    const bool may_lag = session.is_in_cluster && session.term_ns - plain_ns_ <= before_ns_;
    if (session.renewed_ns <= asked_at_ns_ + (may_lag ? kStandbysNs : 0)) return Fit::kUnknown;
    longest_grace_ns_ = (session.term_ns - plain_ns_ + plain_ns_ / 3) / kMillisecond * kMillisecond;
    asked_ns_ = granted_ns_;
    has_changed_ = true;
    return Fit::kTooLong;
  }
  // Work with this grace has begun, so its term stays, whatever else is refused.
  void keep_for(Nanoseconds grace_ns) {
    granted_ns_ = std::max(granted_ns_, std::min(asked_ns_, needed_for(grace_ns)));
  }
  [[nodiscard]] bool take_change() { return std::exchange(has_changed_, false); }
  [[nodiscard]] Nanoseconds term_ns() const { return plain_ns_ + asked_ns_; }
  [[nodiscard]] Nanoseconds added_ns() const { return asked_ns_; }
  [[nodiscard]] bool is_added_for(Nanoseconds grace_ns) const { return needed_for(grace_ns) != 0; }
  // After kTooLong: the longest grace that would fit.
  [[nodiscard]] Nanoseconds longest_grace_ns() const { return longest_grace_ns_; }

 private:
  // In whole milliseconds, because a node rounds the term.
  [[nodiscard]] Nanoseconds needed_for(Nanoseconds grace_ns) const {
    const Nanoseconds lack_ns = std::clamp<Nanoseconds>(grace_ns - plain_ns_ / 3, 0, kNever / 4);
    return (lack_ns + kMillisecond - 1) / kMillisecond * kMillisecond;
  }

  Nanoseconds plain_ns_ = 0;
  Nanoseconds asked_ns_ = 0;  // added to the plain term, like the next two
  Nanoseconds before_ns_ = 0;
  Nanoseconds granted_ns_ = 0;
  Nanoseconds asked_at_ns_ = kLongAgo;
  Nanoseconds longest_grace_ns_ = 0;
  bool has_changed_ = false;
};

}  // namespace driftlock::client
