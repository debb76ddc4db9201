// What the node tells of its own clock and its peers', at the admin socket and to Prometheus. Any
// control thread.
#pragma once

#include "src/answers/clock.hpp"
#include "src/base/result.hpp"

namespace driftlock {

class ClockThread;
class MetricWriter;
struct NodeView;

[[nodiscard]] admin::Clock clock_answer(const ClockThread& clock);
// The bound of a clock that the other nodes have outvoted is theirs, and does not show its error.
// This answer tells of that.
[[nodiscard]] admin::Clock judged_clock_answer(const NodeView& view);
[[nodiscard]] Result<admin::Clocks> clocks_answer(const NodeView& view);
[[nodiscard]] admin::ClockRecording clock_recording_answer(const ClockThread& clock);
// The clock's reference, and how long holdover would last.
void write_clock_reference(MetricWriter& out, const ClockThread& clock);

}  // namespace driftlock
