// What the node tells of its own clock, at the admin socket and to Prometheus. Any control thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

namespace driftlock {

class ClockThread;
class MetricWriter;

// {"command": "clock"}
[[nodiscard]] nlohmann::json clock_answer(const ClockThread& clock);
// {"command": "clock_recording"}: the turns that are in memory, in base64.
[[nodiscard]] nlohmann::json clock_recording_answer(const ClockThread& clock);
// The clock's reference, and how long holdover would last.
void write_clock_reference(MetricWriter& out, const ClockThread& clock);

}  // namespace driftlock
