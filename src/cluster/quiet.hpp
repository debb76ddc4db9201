// Quiet: lets nodes stop asking each other for records that do not change. Nodes copy each other's
// history, records of runs and settings by asking at intervals. A node states in its messages about
// ownership which of these are quiet, and its peers then ask no more. No lock depends on this.
//
// A message that is sent at S with a kind's bit states that those records did not change between
// S - kQuietAfter and S - kQuietLag. If such messages are at most kQuietGap apart, their intervals
// overlap, and form one *period*. Invariant: a copy that was complete during a period stays
// complete for as long as that period lasts. A lost message can only end a period.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "src/base/instants.hpp"

namespace driftlock::cluster {

// The kinds of copied records. A kind's number is its bit in QuietKinds.
enum class Copied : std::uint8_t { kHistory, kRuns, kSettings };
inline constexpr std::size_t kCopiedKinds = 3;
using QuietKinds = std::uint8_t;

inline constexpr Duration kQuietAfter{3 * kSecond};
inline constexpr Duration kQuietLag{200 * kMillisecond};
inline constexpr Duration kQuietGap{2 * kSecond};
static_assert(kQuietGap + kQuietLag < kQuietAfter);

// The sender's side, for one kind.
class OwnQuiet {
 public:
  // `version` changes with the records, and was read after `now`. Returns until when messages may
  // state that the records are quiet.
  [[nodiscard]] UpInstant look(std::uint64_t version, UpInstant now) {
    // A change may have come after `now`, so the quiet counts from the next look.
    const bool has_changed = std::exchange(version_, version) != version;
    since_ = has_changed ? UpInstant::never() : std::min(since_, now);
    return now >= since_ + kQuietAfter ? now + kQuietLag : UpInstant::long_ago();
  }

 private:
  std::optional<std::uint64_t> version_;
  UpInstant since_ = UpInstant::never();
};

struct QuietPeriod {
  std::uint64_t number = 0;  // differs for each period of a peer; 0: the records may be changing
  TaiInstant through;        // the records have not changed until then
};
using QuietPeriods = std::array<QuietPeriod, kCopiedKinds>;

// The receiver's side, for one peer.
class PeerQuiet {
 public:
  // `sent`: a lower bound on when the peer sent its statement.
  void heard(QuietKinds kinds, TaiInstant sent) {
    const bool follows = sent >= sent_ && sent <= sent_ + kQuietGap;
    sent_ = sent;
    for (std::size_t kind = 0; kind < kCopiedKinds; ++kind) {
      QuietPeriod& period = periods_[kind];
      const bool is_quiet = (kinds >> kind & 1U) != 0;
      if (!is_quiet || !follows) period = {};
      if (is_quiet) period = {period.number != 0 ? period.number : ++numbered_, sent - kQuietLag};
    }
  }
  // A peer that has fallen silent is not known to be quiet.
  [[nodiscard]] QuietPeriods at(TaiInstant now) const {
    return now >= sent_ - kQuietGap && now <= sent_ + kQuietGap ? periods_ : QuietPeriods{};
  }

 private:
  TaiInstant sent_;
  QuietPeriods periods_{};
  std::uint64_t numbered_ = 0;
};

// Whether the copy of one peer's records of one kind needs a question.
class CopyPace {
 public:
  [[nodiscard]] bool is_complete(const QuietPeriod& period) const {
    return period.number != 0 && period.number == complete_in_;
  }
  // The next answer may be to any question since the last answer, so the first of them counts.
  void asked(const QuietPeriod& period) { asked_in_ = asked_in_.value_or(period.number); }
  // `last_change`: the number of the last change that the copy has now. An answer that brings
  // changes may be one part of many.
  void answered(std::uint64_t last_change) {
    const bool has_news = std::exchange(last_change_, last_change) != last_change;
    const std::uint64_t asked_in = std::exchange(asked_in_, std::nullopt).value_or(0);
    complete_in_ = has_news ? 0 : asked_in;
  }

 private:
  std::optional<std::uint64_t> asked_in_;
  std::uint64_t complete_in_ = 0;
  std::uint64_t last_change_ = 0;
};

}  // namespace driftlock::cluster
