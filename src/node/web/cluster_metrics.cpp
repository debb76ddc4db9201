#include <algorithm>

#include "src/node/web/metric_writer.hpp"
#include "src/node/web/metrics.hpp"

namespace driftlock {

void write_cluster(MetricWriter& out, const ClusterThread& cluster) {
  const ClusterReport report = cluster.report();
  out.gauge("driftlock_cluster_deadlocks",
            "Cycles of clients that wait for each other, at any nodes.",
            cluster::lasting_deadlocks(cluster.waits()).size());
  out.gauge("driftlock_cluster_etcd_size_bytes",
            "Size of etcd's database; 0 if etcd does not report it.", report.etcd_space.size_bytes);
  out.gauge("driftlock_cluster_etcd_quota_bytes", "Size at which etcd refuses all writes.",
            report.etcd_space.quota_bytes);
  out.counter("driftlock_cluster_etcd_resets_total",
              "Times that etcd was found emptied or restored.", report.counters.put_backs);
  out.counter("driftlock_cluster_datagrams_total",
              "Datagrams at the port for other nodes, by result.");
  constexpr std::array kArrivals{"forged", "repeated", "other_incarnation", "ok"};
  for (std::size_t i = 0; i < kArrivals.size(); ++i)
    out.value(report.arrivals[i], {{"result", kArrivals[i]}});
  out.gauge("driftlock_cluster_slots", "Slots that this node owns, of 1024.",
            report.map.count_of(report.self));
  out.gauge("driftlock_cluster_serving", "1 while this node's ownership lease runs.",
            report.serving ? 1 : 0);
  out.gauge("driftlock_cluster_unreachable",
            "1 while this node takes no slots because clients did not reach it.",
            report.has_yielded ? 1 : 0);
  out.gauge("driftlock_cluster_standbys", "Nodes that know all sessions of this one.",
            report.standbys);
  out.gauge("driftlock_cluster_busy_sessions",
            "Sessions that, as far as the standbys know, may hold any lock in their namespaces.",
            report.busy_sessions);
  out.counter("driftlock_cluster_reclaim_windows_total",
              "Times that an lcore has waited only for the listed sessions of a failed node.",
              report.windows);
  out.gauge("driftlock_cluster_map_version", "Rises whenever slots change their owners.",
            report.map.version);
  out.gauge("driftlock_cluster_coordinator_up", "0 if etcd did not answer the last request.",
            report.trouble.empty() ? 1 : 0);
  out.gauge("driftlock_cluster_etcd_round_trip_seconds",
            "Time that etcd took for its last answer, up to cluster.grace_ms. Not updated while "
            "the node's clock is LOST.",
            static_cast<double>(report.etcd_round_trip_ns) / 1e9);
  out.gauge("driftlock_cluster_nodes", "Nodes on record, by whether their ownership leases run.");
  const auto alive = std::count_if(report.nodes.begin(), report.nodes.end(),
                                   [](const auto& node) { return node.alive; });
  out.value(alive, {{"state", "alive"}});
  out.value(static_cast<std::int64_t>(report.nodes.size()) - alive, {{"state", "silent"}});
  const cluster::Member::Counters& counters = report.counters;
  out.counter("driftlock_cluster_renewals_total", "Renewals of the ownership lease, by result.");
  out.value(counters.renewals, {{"result", "ok"}});
  out.value(counters.renewals_failed, {{"result", "failed"}});
  out.counter("driftlock_cluster_lapses_total",
              "Times that the ownership lease ended: nothing was served until it was renewed.",
              counters.lapses);
  out.counter("driftlock_cluster_slots_taken_over_total",
              "Slots that this node took over from one whose lease had ended.",
              counters.take_overs);
  out.counter("driftlock_cluster_slots_moved_total", "Slots that this node handed over.",
              counters.moves);
}

}  // namespace driftlock
