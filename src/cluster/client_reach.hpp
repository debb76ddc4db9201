// ClientReach: whether clients reach this node. A report that they do not is no proof: the node
// asks its own, and gives its slots away only where it could ask some and hears none. Owned by the
// cluster thread, or the simulator.
#pragma once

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
    // Nobody is heard by a process that does not run.
    const bool was_away = saturating_add(std::exchange(turned_ns_, facts.now_ns),
                                         kAwayNs + silence_ns_ / 2) <= facts.now_ns;
    if (heard || was_away) questions_ = 0;
    if (heard) return std::exchange(yielded_, false) ? Step::kReturn : Step::kNone;
    const bool due = questions_ == 0 ? facts.reported : facts.now_ns >= due_ns_;
    if (yielded_ || !due) return Step::kNone;
    if (questions_ == 0) pushed_ = facts.pushed;
    if (questions_++ < kQuestions) {
      due_ns_ = saturating_add(facts.now_ns, silence_ns_ / kQuestions);
      return Step::kAskClients;
    }
    questions_ = 0;
    yielded_ = facts.pushed != pushed_;
    return yielded_ ? Step::kYield : Step::kNone;
  }

 private:
  static constexpr int kQuestions = 2;                       // one may be lost
  static constexpr Nanoseconds kAwayNs = 20 * kMillisecond;  // between two turns, as a rule

  Nanoseconds silence_ns_;
  Nanoseconds turned_ns_ = kLongAgo;
  Nanoseconds due_ns_ = kNever;
  std::uint64_t received_ = 0;
  std::uint64_t pushed_ = 0;
  int questions_ = 0;
  bool yielded_ = false;
};

}  // namespace driftlock::cluster
