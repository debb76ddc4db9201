#include "src/node/admin/health.hpp"
#include "src/node/web/metric_writer.hpp"
#include "src/node/web/metrics.hpp"

namespace driftlock {

void write_health(MetricWriter& out, const NodeView& view) {
  const Problems problems = judge_health(view);
  out.gauge("driftlock_ready", "1 if /readyz says that the node is ready to grant locks.",
            why_not_ready(problems) == nullptr ? 1 : 0);
  out.gauge("driftlock_problem",
            "1 for each problem that the node sees, with its cause and remedy.");
  for (const Problem& each : problems) {
    out.value(1, {{"cause", each.cause},
                  {"level", each.level()},
                  {"peer", each.peer == 0 ? "" : std::to_string(each.peer)},
                  {"remedy", each.remedy}});
  }
}

}  // namespace driftlock
