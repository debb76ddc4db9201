#include "src/node/admin/readiness.hpp"

#include <algorithm>

namespace driftlock {

Nanoseconds ready_in(const NodeView& view) {
  if (is_ready(view.lcores)) return 0;
  const auto after_ns =
      static_cast<Nanoseconds>(view.lcores.front()->engine->gauges().ready_after_tai_ns.read());
  return std::max<Nanoseconds>(0, saturating_add(after_ns, -view.clock.now().tai.earliest));
}

std::string why_not_ready(const NodeView& view) {
  const ClockReading now = view.clock.now();
  if (now.state == ClockState::kLost) {
    const std::string trouble = view.clock.report().trouble;
    return "the node does not know what time it is" + (trouble.empty() ? "" : ": " + trouble);
  }
  if (!view.port.link_is_up()) return "the link of its port is down";
  std::string disk = view.disk_trouble ? view.disk_trouble() : "";
  if (!disk.empty()) return disk;
  if (is_ready(view.lcores)) return "";
  if (view.cluster != nullptr) {
    const std::string trouble = view.cluster->report().trouble;
    return "this node of the cluster serves no locks now" + (trouble.empty() ? "" : ": " + trouble);
  }
  return (view.why_past_unknown.empty() ? "" : view.why_past_unknown + ", so ") +
         "leases that were granted before its start may still run, for " +
         std::to_string(ready_in(view) / kSecond + 1) + " s at most" +
         (view.why_past_unknown.empty() ? "; their holders go on" : "");
}

}  // namespace driftlock
