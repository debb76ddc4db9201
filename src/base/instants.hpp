// Instants of the node's clocks, as types that cannot be mixed with each other or with a Duration.
#pragma once

#include <compare>

#include "src/base/time.hpp"

namespace driftlock {

// The pure modules may not include <chrono>, which has the system's clocks. Its durations convert.
class Duration {
 public:
  constexpr Duration() = default;
  explicit constexpr Duration(Nanoseconds ns) : ns_(ns) {}
  template <typename Standard, typename Period = typename Standard::period>
  constexpr Duration(Standard time) : ns_(time.count() * (kSecond * Period::num / Period::den)) {}

  [[nodiscard]] static constexpr Duration zero() { return {}; }
  [[nodiscard]] constexpr Nanoseconds count() const { return ns_; }

  friend constexpr Duration operator-(Duration time) { return Duration(-time.ns_); }
  friend constexpr Duration operator+(Duration a, Duration b) { return Duration(a.ns_ + b.ns_); }
  friend constexpr Duration operator-(Duration a, Duration b) { return a + -b; }
  friend constexpr Duration operator*(Duration time, int by) { return Duration(time.ns_ * by); }
  friend constexpr Duration operator/(Duration time, int by) { return Duration(time.ns_ / by); }
  friend constexpr auto operator<=>(Duration, Duration) = default;

 private:
  Nanoseconds ns_ = 0;
};

// Its sums saturate, and never() and long_ago() stay what they are.
template <typename Clock>
struct Instant {
  Nanoseconds ns = kLongAgo;

  [[nodiscard]] static constexpr Instant never() { return {kNever}; }
  [[nodiscard]] static constexpr Instant long_ago() { return {kLongAgo}; }

  friend constexpr Instant operator+(Instant instant, Duration by) {
    const bool is_finite = instant.ns != kNever && instant.ns != kLongAgo;
    return is_finite ? Instant{saturating_add(instant.ns, by.count())} : instant;
  }
  friend constexpr Instant operator-(Instant instant, Duration by) { return instant + -by; }
  // Both must be finite.
  friend constexpr Duration operator-(Instant later, Instant earlier) {
    return Duration(later.ns - earlier.ns);
  }
  friend constexpr auto operator<=>(Instant, Instant) = default;
};

using TaiInstant = Instant<struct TaiClock>;        // the time of day, which may step
using SteadyInstant = Instant<struct SteadyClock>;  // TAI less the steps since the node's start
using UpInstant = Instant<struct UpClock>;          // the machine's uptime

// A reading of the node's clock that is not lost. It converts between TAI and the steady time.
class ClockNow {
 public:
  explicit constexpr ClockNow(const ClockReading& of_day)
      : tai_(of_day.tai), steps_(of_day.jumped_ahead_ns) {}

  [[nodiscard]] constexpr SteadyInstant earliest() const { return steady({tai_.earliest}); }
  [[nodiscard]] constexpr SteadyInstant latest() const { return steady({tai_.latest}); }
  [[nodiscard]] constexpr SteadyInstant steady(TaiInstant tai) const { return {(tai - steps_).ns}; }
  [[nodiscard]] constexpr TaiInstant tai(SteadyInstant steady) const {
    return {(steady + steps_).ns};
  }
  // The sum of the clock's steps; those back count negative.
  [[nodiscard]] constexpr Duration steps() const { return steps_; }

 private:
  Interval tai_;
  Duration steps_;
};

}  // namespace driftlock
