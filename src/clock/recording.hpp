// The compact recording of a clock, format 2 (docs/clock-tools.md): all that the model was given
// and what it decided, in blocks that can each be read alone. Pure. Invariant: nothing is rounded,
// so the turns of a run, from its first, bring a new model to the same decisions.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "src/clock/clock_model.hpp"

namespace driftlock {

struct ClockDecision {
  ClockState state = ClockState::kLost;
  Interval hard{0, 0};
  Nanoseconds estimate_ns = 0;
  std::uint64_t suspicious = 0;  // since the run began
  std::uint64_t steps = 0;

  bool operator==(const ClockDecision&) const = default;
};

// One attempt to sample the source.
struct ClockTurn {
  ClockSample sample;      // if not `synchronized`, the attempt at ticks_after failed
  bool disrupted = false;  // the counter was disrupted before this turn
  bool measured = false;   // the clock's keeper has a new offset from its reference
  Nanoseconds offset_ns = 0;
  Nanoseconds path_delay_ns = 0;
  ClockDecision decision;
  bool by_first_model = false;  // decided by an earlier version, whose filters differ
};

[[nodiscard]] inline ClockSample missed_sample(std::uint64_t ticks) {
  return {.ticks_before = ticks, .ticks_after = ticks};
}

// Gives the turn to the model, and writes down its decision.
ClockSnapshot take_turn(ClockModel& model, ClockTurn& turn);

// What the turns of a block have in common.
struct RecordingHeader {
  std::uint64_t run = 0;         // tells one model's turns from those after a restart
  std::uint64_t first_turn = 0;  // of this block, counted in its run
  ClockModelOptions model;
  Nanoseconds tai_offset_ns = 0;  // TAI - UTC
  std::string source;
  std::string reference;  // grandmaster or server
};

// The last byte is the format's version.
inline constexpr std::string_view kRecordingMagic = "\211DLCLK\n\2";

// Calls `visit` with each field, in the order of the format; for writer and reader alike.
template <typename Header, typename Visit>
void visit_fields(Header& header, Visit visit) {
  auto& model = header.model;
  [&](auto&... field) { (visit(field), ...); }(
      header.run, header.first_turn, model.ns_per_tick, model.tolerance_ppb,
      model.worst_case_drift_ppb, model.asymmetry_ns, model.lost_half_width_ns,
      model.holdover_after_ns, model.estimator.bank.interval_s, header.tai_offset_ns, header.source,
      header.reference);
}

// A turn is 16 words, stored as differences from a prediction by the earlier turns.
class TurnForecast {
 public:
  enum Word : std::size_t {
    kTicks,
    kSandwich,
    kTai,
    kEarliest,
    kLatest,
    kEstimate,
    kMaxError,
    kFlags,
    kOffset,
    kPathDelay,
    kSteering,
    kEstimatedError,
    kNoise,
    kState,
    kSuspicious,
    kSteps,
    kWords
  };
  enum Flag : std::uint64_t {
    kSynchronized = 1,
    kDisrupted = 2,
    kMeasured = 4,
    kSecondModel = 8,
    kDisputed = 16
  };
  using Words = std::array<std::uint64_t, kWords>;

  // Of `words`, only those before `word` are used.
  [[nodiscard]] std::uint64_t expected(std::size_t word, const Words& words) const;
  void advance(const Words& words) { before_ = std::exchange(last_, words); }

 private:
  Words last_{};
  Words before_{};
};

class RecordingBlock {
 public:
  explicit RecordingBlock(const RecordingHeader& header);

  void add(const ClockTurn& turn);
  // Magic, length, checksum, header and turns.
  [[nodiscard]] std::string bytes() const;

 private:
  TurnForecast forecast_;
  std::string payload_;
};

[[nodiscard]] std::uint64_t recording_checksum(std::string_view payload);

}  // namespace driftlock
