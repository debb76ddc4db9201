// FalseReports: clients that are overloaded take a healthy node for silent, and report it. To ask
// them all at each report would load them further. So for a second after such a question a report
// counts only once nobody has been heard for a while. Owned by the cluster thread.
#pragma once

#include <cstdint>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock::cluster {

class FalseReports {
 public:
  void note_question(Nanoseconds now_ns) { asked_ns_ = now_ns; }

  // At every turn. `received`: datagrams, ever.
  [[nodiscard]] bool allow(Nanoseconds now_ns, std::uint64_t received) {
    if (std::exchange(received_, received) != received) heard_ns_ = now_ns;
    return !is_within(asked_ns_, kWaryNs, now_ns) || !is_within(heard_ns_, kUnheardNs, now_ns);
  }

 private:
  static constexpr Nanoseconds kWaryNs = kSecond;
  static constexpr Nanoseconds kUnheardNs = 200 * kMillisecond;

  [[nodiscard]] static bool is_within(Nanoseconds since_ns, Nanoseconds span_ns,
                                      Nanoseconds now_ns) {
    return since_ns <= now_ns && now_ns < saturating_add(since_ns, span_ns);
  }

  Nanoseconds asked_ns_ = kLongAgo;
  Nanoseconds heard_ns_ = kLongAgo;
  std::uint64_t received_ = 0;
};

}  // namespace driftlock::cluster
