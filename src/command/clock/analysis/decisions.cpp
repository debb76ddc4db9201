#include "src/command/clock/analysis/decisions.hpp"

#include "src/command/clock/read/recording_reader.hpp"

namespace driftlock::cli {
namespace {

// The estimate is rounded from doubles whose last bits depend on the processor and on libm.
bool is_same(ClockDecision replayed, const ClockDecision& recorded) {
  const bool near = replayed.estimate_ns <= saturating_add(recorded.estimate_ns, 1) &&
                    recorded.estimate_ns <= saturating_add(replayed.estimate_ns, 1);
  replayed.estimate_ns = recorded.estimate_ns;
  return near && replayed == recorded;
}

// The first model gates other samples, so its estimates, counters and SUSPECT states differ.
bool is_compatible(const ClockDecision& replayed, const ClockDecision& recorded) {
  return replayed.hard.overlaps(recorded.hard);
}

}  // namespace

DecisionReplay replay_decisions(std::string_view recording) {
  DecisionReplay replay;
  RecordingReader reader(recording);
  std::optional<ClockModel> model;
  ClockDecision before;
  std::uint64_t expected = 0;
  bool differed = false;
  for (ClockTurn turn; reader.next(turn); ++replay.turns) {
    const ClockDecision recorded = turn.decision;
    const auto note = [&](const std::string& what) {
      const double utc_ns = static_cast<double>(recorded.estimate_ns) -
                            static_cast<double>(reader.header().tai_offset_ns);
      replay.changes.push_back({replay.turns, std::max(utc_ns * 1e-9, 0.0),
                                static_cast<double>(recorded.hard.half_width()), what});
    };
    if (reader.begins_run()) {
      model.emplace(reader.header().model);
      expected = 0;
      differed = false;
      note("run " + std::to_string(++replay.runs) + ", " + to_string(recorded.state));
    } else if (const std::string change = describe_change(before, recorded); !change.empty()) {
      note(change);
    }
    before = recorded;
    if (reader.number() != expected++) model.reset();
    if (!model) {
      ++replay.unchecked;
      continue;
    }
    take_turn(*model, turn);
    const bool same = turn.by_first_model ? is_compatible(turn.decision, recorded)
                                          : is_same(turn.decision, recorded);
    replay.by_first_model += turn.by_first_model ? 1 : 0;
    ++(same ? replay.same : replay.different);
    if (!same && !std::exchange(differed, true)) note("the replay decides otherwise");
  }
  replay.damaged_bytes = reader.damaged_bytes();
  return replay;
}

}  // namespace driftlock::cli
