// What Prometheus scrapes. Everything is summed at the scrape, by the thread that serves it, from
// counters that others write; nothing waits for it. Names and units follow Prometheus' conventions
// (`promtool check metrics` finds nothing).
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] std::vector<prometheus::MetricFamily> collect_metrics(const NodeView& view);

class MetricWriter;
// What gossip finds about the clocks of the cluster. gossip_metrics.cpp
void write_gossip(MetricWriter& out, const GossipReport& report);
// What this node owns of the cluster's slots. cluster_metrics.cpp
void write_health(MetricWriter& out, const NodeView& view);
void write_clock(MetricWriter& out, const ClockThread& clock);
void write_cluster(MetricWriter& out, const ClusterThread& cluster);

}  // namespace driftlock
