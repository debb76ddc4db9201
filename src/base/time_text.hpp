// Durations for people: three digits, and the unit that suits them.
#pragma once

#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <string>

namespace driftlock {

// "12.3 us", "2.5 h"; "-" for NaN.
[[nodiscard]] inline std::string time_text(double ns) {
  struct Scale {
    const char* name;
    double ns;
    double up_to;
  };
  constexpr Scale kScales[] = {{"ps", 1e-3, 999.5}, {"ns", 1, 999.5},  {"us", 1e3, 999.5},
                               {"ms", 1e6, 999.5},  {"s", 1e9, 599.5}, {"min", 60e9, 120},
                               {"h", 3600e9, 72}};
  if (std::isnan(ns)) return "-";
  if (ns == 0.0) return "0";
  const auto in = [ns](const char* unit, double unit_ns) {
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "%.3g %s", ns / unit_ns, unit);
    return std::string(text.data());
  };
  for (const Scale& scale : kScales) {
    if (std::fabs(ns) < scale.ns * scale.up_to) return in(scale.name, scale.ns);
  }
  return in("days", 86'400e9);
}

[[nodiscard]] inline std::string format_duration(std::int64_t duration_ns) {
  return duration_ns == 0 ? "0 ms" : time_text(static_cast<double>(duration_ns));
}

}  // namespace driftlock
