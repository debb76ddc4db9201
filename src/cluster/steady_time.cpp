#include "src/cluster/steady_time.hpp"

#include <algorithm>
#include <cstdlib>

#include "src/lock/lease_clock.hpp"

namespace driftlock::cluster {

ClockReading later_by(ClockReading reading, Nanoseconds by_ns) {
  reading.tai = {after_setting(reading.tai.earliest, by_ns),
                 after_setting(reading.tai.latest, by_ns)};
  reading.estimate_ns += by_ns;
  return reading;
}

ClockReading SteadyTime::read(const ClockReading& of_day, Nanoseconds uptime_ns) {
  constexpr Nanoseconds kUptimeSlowBy = 1000;  // one part in this many
  if (of_day.state == ClockState::kLost) {
    const Nanoseconds passed_ns = uptime_ns - last_uptime_ns_;
    arrival_ns_ = saturating_add(last_.tai.latest, passed_ns + passed_ns / kUptimeSlowBy);
    return {};  // a lost bound may cover a step that is not counted yet
  }
  const ClockReading now = later_by(of_day, -of_day.jumped_ahead_ns);
  if (now.jumped_ahead_ns != jumped()) follow_step(now);
  last_ = now;
  lead_.note_own_width(now.tai.latest - now.tai.earliest);
  last_uptime_ns_ = uptime_ns;
  arrival_ns_ = now.tai.latest;
  stepped_at_ns_ = std::min(stepped_at_ns_, now.tai.latest);
  if (now.tai.earliest - kRememberedNs > stepped_at_ns_) slowest_ns_ = fastest_ns_ = jumped();
  return now;
}

// The error is the width of the bounds before and after the step. A wider bound may have come and
// gone between two readings, but none that is wider than both the step and a second.
void SteadyTime::follow_step(const ClockReading& now) {
  const Nanoseconds widths_ns =
      2 * (now.tai.half_width() + (has_begun() ? last_ : now).tai.half_width());
  const Nanoseconds error_ns =
      widths_ns + std::min(std::abs(now.jumped_ahead_ns - jumped()), kSecond);
  error_ns_ += error_ns;
  slowest_ns_ = std::min(slowest_ns_, now.jumped_ahead_ns);
  fastest_ns_ = std::max(fastest_ns_ + error_ns, now.jumped_ahead_ns);
  stepped_at_ns_ = now.tai.latest;
}

Nanoseconds SteadyTime::shift_in(Nanoseconds written_ns, Nanoseconds arrival_ns) const {
  if (written_ns <= 0) return -slowest_ns_;
  return std::min(slowest_shift(), saturating_add(arrival_ns, -written_ns));
}

Nanoseconds SteadyTime::date_anew(Dating& dating) const {
  const bool is_blind = is_distrusted_ && !was_compared() && dating.written_ns > 0;
  const Nanoseconds shift_ns = is_blind ? saturating_add(dating.arrival_ns, -dating.written_ns)
                                        : shift_in(dating.written_ns, dating.arrival_ns);
  return shift_ns > dating.shift_ns ? shift_ns - std::exchange(dating.shift_ns, shift_ns) : 0;
}

void SteadyTime::compare_with(const PeerStamp& stamp) {
  if (!has_begun()) return;
  lead_.measure(stamp, arrival_ns_);
}

}  // namespace driftlock::cluster
