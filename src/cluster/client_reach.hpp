// ClientReach: whether clients reach this node. A report that they do not is no proof: the node
// asks its own, and gives its slots away only where it could ask some and hears none. Owned by the
// cluster thread, or the simulator.
//
// Clients that are overloaded take a healthy node for silent, and to ask them all at each report
// would load them further. So for a second after a question a report counts only once nobody has
// been heard for a while.
//
// No client has a reason to ask a node without slots. So it takes some again on trial, ever more
// seldom; until it hears a client it has none to ask, and believes a report.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock::cluster {

class ClientReach {
 public:
  enum class Step : std::uint8_t { kNone, kAskClients, kYield, kReturn };
  struct Facts {
    Nanoseconds now_ns = 0;
    std::uint64_t received = 0;  // datagrams, ever
    std::uint64_t pushed = 0;
    bool reported = false;  // since the last turn
  };

  explicit ClientReach(Nanoseconds silence_ns) : silence_ns_(silence_ns) {}

  [[nodiscard]] Step turn(const Facts& facts) {
    const bool heard = std::exchange(received_, facts.received) != facts.received;
    const Nanoseconds before_ns = std::exchange(turned_ns_, facts.now_ns);
    // Nobody is heard by a process that does not run.
    const bool was_away = saturating_add(before_ns, kAwayNs + silence_ns_ / 2) <= facts.now_ns;
    if (heard || was_away) questions_ = 0;
    if (heard) {
      heard_ns_ = facts.now_ns;
      pause_ns_ = 0;
    }
    if (yielded_) {
      // Turn by turn, so that no step of the clock prolongs it.
      left_ns_ -= is_within(before_ns, kSecond, facts.now_ns) ? facts.now_ns - before_ns : kAwayNs;
      yielded_ = !heard && left_ns_ > 0;
      return yielded_ ? Step::kNone : Step::kReturn;
    }
    if (heard) return Step::kNone;
    const bool is_wary = is_within(asked_ns_, kWaryNs, facts.now_ns) &&
                         is_within(heard_ns_, kUnheardNs, facts.now_ns);
    const bool due = questions_ == 0 ? facts.reported && !is_wary : facts.now_ns >= due_ns_;
    if (!due) return Step::kNone;
    if (questions_ == 0) pushed_ = facts.pushed;
    if (questions_++ < kQuestions) {
      due_ns_ = saturating_add(facts.now_ns, silence_ns_ / kQuestions);
      asked_ns_ = facts.now_ns;
      return Step::kAskClients;
    }
    questions_ = 0;
    if (facts.pushed == pushed_ && pause_ns_ == 0) return Step::kNone;
    yielded_ = true;
    left_ns_ = pause_ns_ = std::clamp(4 * pause_ns_, kPauseMinNs, kPauseMaxNs);
    return Step::kYield;
  }
  [[nodiscard]] bool has_yielded() const { return yielded_; }

 private:
  static constexpr int kQuestions = 2;                       // one may be lost
  static constexpr Nanoseconds kAwayNs = 20 * kMillisecond;  // between two turns, as a rule
  static constexpr Nanoseconds kWaryNs = kSecond;
  static constexpr Nanoseconds kUnheardNs = 200 * kMillisecond;
  static constexpr Nanoseconds kPauseMinNs = 20 * kSecond;
  static constexpr Nanoseconds kPauseMaxNs = 3600 * kSecond;

  // A clock that was set back silences nothing.
  [[nodiscard]] static bool is_within(Nanoseconds since_ns, Nanoseconds span_ns,
                                      Nanoseconds now_ns) {
    return since_ns <= now_ns && now_ns < saturating_add(since_ns, span_ns);
  }

  Nanoseconds silence_ns_;
  Nanoseconds asked_ns_ = kLongAgo;
  Nanoseconds heard_ns_ = kLongAgo;
  Nanoseconds turned_ns_ = kLongAgo;
  Nanoseconds due_ns_ = kNever;
  Nanoseconds pause_ns_ = 0;  // before the last trial; 0: a client was heard since
  Nanoseconds left_ns_ = 0;   // of that pause
  std::uint64_t received_ = 0;
  std::uint64_t pushed_ = 0;
  int questions_ = 0;
  bool yielded_ = false;
};

}  // namespace driftlock::cluster
