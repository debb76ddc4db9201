// Durations for people: three digits, and the unit that suits them.
#pragma once

#include <cstdint>
#include <string>

namespace driftlock {

// "12.3 us", "2.5 h"; "-" for NaN.
[[nodiscard]] std::string time_text(double ns);
[[nodiscard]] std::string format_duration(std::int64_t duration_ns);

}  // namespace driftlock
