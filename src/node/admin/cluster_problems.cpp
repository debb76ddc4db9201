#include "src/node/admin/cluster_problems.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr Nanoseconds kRememberedNs = 60 * kSecond;
constexpr Nanoseconds kSlowEtcdNs = 500 * kMillisecond;

std::string seconds(Nanoseconds duration_ns) {
  return std::to_string(duration_ns / kSecond + 1) + " s";
}

std::string problem_of(const ClusterReport::NodeLine& node, const ClusterReport& report) {
  const std::string id = std::to_string(node.record.id);
  const std::string who = "node " + id + " (" + node.record.name + ")";
  if (!node.alive)
    return who + " is silent; if it is gone for good: driftlock cluster remove " + id;
  if (!node.record.shares_keys_with(report.nodes.front().record))
    return who + " has another key in its cluster.key_file";
  if (node.answers) return "";
  return who + " does not answer at UDP " + address_text(node.record.peer_endpoint()) +
         ": any pause of etcd stops this node";
}

std::vector<ClusterProblem> present_problems(const ClusterReport& report, const ClockReading& now) {
  if (!report.trouble.empty()) return {{true, report.trouble}};
  if (!report.serving) return {{true, "this node serves nothing now"}};
  std::vector<ClusterProblem> problems;
  if (report.disk_is_behind) problems.push_back({true, cluster::kDiskIsBehindText});
  if (report.has_yielded)
    problems.push_back(
        {false, "clients do not reach this node, or do not hear it: it takes no slots"});
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (std::string text = problem_of(node, report); !text.empty())
      problems.push_back({!node.alive && node.slots != 0, std::move(text)});
  }
  const auto waits = [&now](const cluster::SlotEntry& slot) {
    return slot.fresh_after_tai_ns() >= now.tai.earliest;
  };
  if (const auto count = std::ranges::count_if(report.map.slots, waits); count != 0) {
    const Nanoseconds last_ns =
        std::ranges::max(report.map.slots, {}, &cluster::SlotEntry::fresh_after_tai_ns)
            .leases_until_tai_ns;
    problems.push_back({false, std::to_string(count) +
                                   " slots wait for leases of their former owners, for " +
                                   seconds(last_ns - now.tai.earliest) + " at most"});
  }
  return problems;
}

}  // namespace

std::vector<ClusterProblem> problems_of(const ClusterReport& report, const ClockReading& now) {
  if (now.state == ClockState::kLost) return {{true, "this node does not know what time it is"}};
  std::vector<ClusterProblem> problems = present_problems(report, now);
  if (report.trouble.empty() && report.etcd_round_trip_ns > kSlowEtcdNs) {
    problems.push_back({false, "etcd took " +
                                   std::to_string(report.etcd_round_trip_ns / kMillisecond) +
                                   " ms to answer: failovers and hand-overs are slow"});
  }
  if (!report.etcd_warning.empty()) problems.push_back({false, report.etcd_warning});
  if (report.trouble.empty() &&
      now.tai.middle() < saturating_add(report.put_back_at_ns, kRememberedNs)) {
    problems.push_back({false, "the cluster's keys in etcd were deleted or restored " +
                                   seconds(now.tai.middle() - report.put_back_at_ns) +
                                   " ago; the nodes have written them again"});
  }
  return problems;
}

bool is_settled(const ClusterReport& report, const ClockReading& now, bool rebalances) {
  if (now.state == ClockState::kLost || !present_problems(report, now).empty()) return false;
  const auto lcores_of = [](const ClusterReport::NodeLine& node) -> std::uint32_t {
    return node.record.state == cluster::NodeState::kUp ? node.record.shards : 0;
  };
  std::uint32_t lcores = 0;
  for (const ClusterReport::NodeLine& node : report.nodes) lcores += lcores_of(node);
  const std::size_t share = kSlotCount / std::max(lcores, 1U);
  return std::ranges::all_of(report.nodes, [&](const ClusterReport::NodeLine& node) {
    if (lcores_of(node) == 0) return node.slots == 0;
    return !rebalances || node.slots >= share * lcores_of(node);
  });
}

}  // namespace driftlock
