#include "src/node/admin/cluster_problems.hpp"

#include <algorithm>
#include "src/base/time_text.hpp"
#include "src/node/admin/etcd_answers.hpp"

namespace driftlock {
namespace {

constexpr Nanoseconds kRememberedNs = 60 * kSecond;
constexpr Nanoseconds kSlowEtcdNs = 500 * kMillisecond;

std::string whole_seconds(Nanoseconds duration_ns) {
  return std::to_string(duration_ns / kSecond + 1) + " s";
}

using Weight = Problem::Weight;

constexpr const char* kCheckEtcd = "check etcd and the way to it: `driftlock doctor --only etcd`";

Problem silence_of(const ClusterReport::NodeLine& node) {
  const std::string id = std::to_string(node.record.id);
  return {"node_silent", node.slots != 0 ? Weight::kStopsLocks : Weight::kWarning,
          "node " + id + " (" + node.record.name + ") is silent",
          "start it, or check its clock and network; if it is gone for good: driftlock cluster "
          "remove " +
              id,
          node.record.id};
}

Problems why_not_serving(const ClusterReport& report, const ClockReading& now) {
  Problems problems{
      {"not_serving", Weight::kNotReady,
       "this node of the cluster serves no locks now" +
           (report.trouble.empty() ? "" : ": " + report.trouble),
       report.has_ended
           ? "give each machine its own cluster.node_id"
           : "if this lasts, check that etcd and the other nodes run: `driftlock doctor`. If "
             "machines are lost, see docs/recover.md"}};
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.alive || is_heard(node, now)) continue;
    problems.push_back(silence_of(node));
    problems.back().remedy =
        "start it, or check its clock and network; if it is gone for good, see \"The majority is "
        "lost\" in docs/recover.md";
  }
  return problems;
}

void judge_peer(const ClusterReport::NodeLine& node, const ClusterReport& report,
                Problems& problems) {
  const cluster::NodeId id = node.record.id;
  const std::string who = "node " + std::to_string(id) + " (" + node.record.name + ")";
  if (!node.alive) {
    problems.push_back(silence_of(node));
  } else if (node.record.is_too_old()) {
    problems.push_back({"node_too_old", Weight::kWarning,
                        "node " + std::to_string(id) + " is too old: " + node.record.name +
                            " runs a release before 0.2.0. It gets no slots, and any pause of "
                            "etcd stops the cluster",
                        "upgrade that node, or stop and remove it", id});
  } else if (!node.record.shares_keys_with(report.nodes.front().record)) {
    problems.push_back({"cluster_key", Weight::kWarning,
                        who + " has another key in its cluster.key_file",
                        "give all nodes the same file", id});
  } else if (!node.answers) {
    problems.push_back({"peer_port", Weight::kWarning,
                        who + " does not answer at UDP " +
                            address_text(node.record.peer_endpoint()) +
                            ": any pause of etcd stops this node",
                        "open cluster.peer_port between the nodes", id});
  }
}

Problems problems_without_etcd(const ClusterReport& report) {
  Problems problems{
      {"etcd", Weight::kStopsLocks,
       report.trouble.starts_with("http") ? "etcd at " + report.trouble : report.trouble,
       std::string(kCheckEtcd) +
           "; the nodes serve on while they reach each other, so stop none of them"}};
  for (const ClusterReport::NodeLine& node : report.nodes) {
    const std::size_t slots = report.map.count_of(node.record.id);
    if (node.alive || slots == 0) continue;
    problems.push_back({"node_silent", Weight::kStopsLocks,
                        "node " + std::to_string(node.record.id) + " is silent, and its " +
                            std::to_string(slots) + " slots grant nothing until etcd is back",
                        kCheckEtcd, node.record.id});
  }
  return problems;
}

// What keeps the cluster from being settled.
Problems present_problems(const ClusterReport& report, const ClockReading& now) {
  if (!report.serving) return why_not_serving(report, now);
  if (!report.trouble.empty()) return problems_without_etcd(report);
  Problems problems;
  judge_etcd_members(report, problems);
  if (!report.awaited.empty()) {
    problems.push_back(
        {"take_over_waits", Weight::kStopsLocks,
         "this node takes no slots over: " + cluster::describe_awaited(report.awaited, report.self),
         "start the silent nodes, or remove them"});
  }
  if (report.lacks_room_for_kept) {
    problems.push_back(
        {"kept_room", Weight::kStopsLocks,
         "kept locks do not fit this node's tables, so no lock in their slots is granted",
         "raise limits.kept_max, limits.locks_max and limits.claims_max"});
  }
  if (report.disk_is_behind)
    problems.push_back({"disk_slow", Weight::kNotReady, cluster::kDiskIsBehindText,
                        "mend or relieve the disk of node.state_directory"});
  // It stays ready: a load balancer that avoided it would keep it unreachable.
  if (report.has_yielded) {
    problems.push_back({"unreachable", Weight::kWarning,
                        "clients do not reach this node, or do not hear it: it takes no slots",
                        "check routes and firewalls between the clients and port.address"});
  }
  for (const ClusterReport::NodeLine& node : report.nodes) judge_peer(node, report, problems);
  const auto waits = [&now](const cluster::SlotEntry& slot) {
    return slot.fresh_after_tai_ns() >= now.tai.earliest;
  };
  if (const auto count = std::ranges::count_if(report.map.slots, waits); count != 0) {
    const Nanoseconds last_ns =
        std::ranges::max(report.map.slots, {}, &cluster::SlotEntry::fresh_after_tai_ns)
            .leases_until_tai_ns;
    problems.push_back({"former_leases", Weight::kWarning,
                        std::to_string(count) +
                            " slots wait for leases of their former owners, for " +
                            whole_seconds(last_ns - now.tai.earliest) + " at most",
                        "wait"});
  }
  return problems;
}

void judge_etcd(const ClusterReport& report, const ClockReading& now, Problems& problems) {
  if (!report.etcd_warning.empty())
    problems.push_back({"etcd_space", Weight::kWarning, report.etcd_warning,
                        "compact and defragment etcd, or raise its quota"});
  if (!report.trouble.empty()) return;
  if (report.etcd_round_trip_ns > kSlowEtcdNs) {
    problems.push_back({"etcd_slow", Weight::kWarning,
                        "etcd took " + format_duration(report.etcd_round_trip_ns) +
                            " to answer: failovers and hand-overs are slow",
                        kCheckEtcd});
  }
  if (now.tai.middle() < saturating_add(report.put_back_at_ns, kRememberedNs)) {
    problems.push_back({"etcd_reset", Weight::kWarning,
                        "the cluster's keys in etcd were deleted or restored " +
                            whole_seconds(now.tai.middle() - report.put_back_at_ns) +
                            " ago; the nodes have written them again",
                        "find out who did that"});
  }
}

}  // namespace

void judge_cluster(const ClusterReport& report, const ClockReading& now, Problems& problems) {
  std::ranges::move(present_problems(report, now), std::back_inserter(problems));
  if (report.is_drained) {
    problems.push_back({"drained", Weight::kWarning,
                        "an operator has drained this node: it takes no slots",
                        "`driftlock cluster undrain " + std::to_string(report.self) + "`"});
  }
  for (const cluster::NodeId id : stopped_voters(report)) {
    if (report.answering.contains(id)) continue;
    problems.push_back(
        {"node_stopped", Weight::kWarning,
         "node " + std::to_string(id) + " is stopped, and still counts when a majority is needed",
         "start it, or check its clock and network; if it is gone for good: driftlock cluster "
         "remove " +
             std::to_string(id),
         id});
  }
  judge_etcd(report, now, problems);
}

// A record of an old format has no date, so a time that was ahead must be waited out.
void judge_waits(const ClusterReport& report, const ClockReading& now, Nanoseconds term_max_ns,
                 Problems& problems) {
  constexpr const char* kRemedy =
      "stop no node until then, and find out why the time source was ahead";
  Nanoseconds grace_ns = kSecond;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    grace_ns = std::max(grace_ns, node.record.grace_ns);
    const Nanoseconds left_ns = saturating_add(node.record.lease_end_tai_ns, -now.tai.latest);
    if (node.slots == 0 || left_ns <= grace_ns + kOwnershipMaxNs) continue;
    const bool is_silent = !is_heard(node, now);
    problems.push_back({"leases_ahead", is_silent ? Weight::kStopsLocks : Weight::kWarning,
                        "node " + std::to_string(node.record.id) +
                            (is_silent ? " is silent, and" : "") +
                            " has an ownership lease from a time when its clock was ahead: its " +
                            std::to_string(node.slots) + " slots cannot be taken over for " +
                            whole_seconds(left_ns),
                        kRemedy, node.record.id});
  }
  const Nanoseconds left_ns =
      saturating_add(std::ranges::max(report.map.slots, {}, &cluster::SlotEntry::fresh_after_tai_ns)
                         .fresh_after_tai_ns(),
                     -now.tai.latest);
  if (left_ns <= 2 * grace_ns + term_max_ns + wire::kLockDelayMsMax * kMillisecond) return;
  problems.push_back({"leases_ahead", Weight::kStopsLocks,
                      "slots wait for " + whole_seconds(left_ns) +
                          ", which is longer than any lease: their former owner's clock was ahead",
                      kRemedy});
}

bool is_heard(const ClusterReport::NodeLine& node, const ClockReading& now) {
  constexpr Nanoseconds kRecentNs = 2 * kSecond;
  return now.tai.earliest < saturating_add(node.heard_at_ns, kRecentNs);
}

std::vector<cluster::NodeId> stopped_voters(const ClusterReport& report) {
  std::vector<cluster::NodeId> stopped;
  for (const auto& [id, address] : report.voters) stopped.push_back(id);
  for (const ClusterReport::NodeLine& node : report.nodes) std::erase(stopped, node.record.id);
  return stopped;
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
