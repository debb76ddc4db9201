#include "src/base/time_text.hpp"

#include <array>
#include <cmath>

#include "src/base/formatted.hpp"

namespace driftlock {

std::string time_text(double ns) {
  struct Scale {
    const char* name;
    double ns;
    double up_to;
  };
  constexpr std::array<Scale, 7> kScales{{{"ps", 1e-3, 999.5},
                                          {"ns", 1, 999.5},
                                          {"us", 1e3, 999.5},
                                          {"ms", 1e6, 999.5},
                                          {"s", 1e9, 599.5},
                                          {"min", 60e9, 120},
                                          {"h", 3600e9, 72}}};
  if (std::isnan(ns)) return "-";
  if (ns == 0.0) return "0";
  for (const Scale& scale : kScales) {
    if (std::fabs(ns) < scale.ns * scale.up_to)
      return formatted("{:.3g} {}", ns / scale.ns, scale.name);
  }
  return formatted("{:.3g} days", ns / 86'400e9);
}

std::string format_duration(std::int64_t duration_ns) {
  return duration_ns == 0 ? "0 ms" : time_text(static_cast<double>(duration_ns));
}

}  // namespace driftlock
