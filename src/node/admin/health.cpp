#include "src/node/admin/health.hpp"

#include <algorithm>
#include "src/base/time_text.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/etcd_answers.hpp"

namespace driftlock {
namespace {

using Weight = Problem::Weight;

constexpr const char* kMendClock =
    "mend that machine's time daemon or its reference (`driftlock clock` there); the node takes "
    "slots again by itself";

void judge_tokens(std::uint64_t tokens_end, const ClockReading& now, Problems& problems) {
  const std::uint64_t clock = token_at({now.tai.latest});
  if (clock == 0 || tokens_end <= clock + kTokensAheadMax) return;
  const auto minutes = (tokens_end - clock) / (60 * kSecond);
  problems.push_back({"tokens_ahead", Weight::kWarning,
                      "the fencing tokens are " + std::to_string(minutes) +
                          " minutes ahead of the clock: until it has caught up, only the stored "
                          "state keeps them rising",
                      "make a backup, and restore it if the state is lost"});
}

void judge_clock(const NodeView& view, const ClockReading& now, Problems& problems) {
  constexpr const char* kRemedy =
      "start or mend the time daemon; `driftlock clock` shows the source";
  const ClockReport report = view.clock.report();
  const std::string trouble = report.trouble.empty() ? "" : ": " + report.trouble;
  if (now.state == ClockState::kLost) {
    problems.push_back({"clock_lost", Weight::kNotReady,
                        "the node does not know what time it is (its clock is LOST)" + trouble,
                        kRemedy});
  } else if (now.state != ClockState::kSync &&
             std::ranges::count(problems, 0, &Problem::peer) == 0) {
    problems.push_back({"clock_degraded", Weight::kWarning,
                        "the node's clock is " + std::string(to_string(now.state)) + trouble,
                        kRemedy});
  } else if (trouble.empty() && !report.choices.empty() && !report.choices[0].trouble.empty()) {
    problems.push_back(
        {"clock_degraded", Weight::kWarning,
         "the node has fallen back to the kernel's clock: " + report.choices[0].trouble, kRemedy});
  }
  if (!report.evidence.contradiction.empty()) {
    problems.push_back({"clock_contradicted", Weight::kWarning,
                        "two clocks of this machine disagree: " + report.evidence.contradiction,
                        kRemedy});
  }
}

std::string clock_off_text(const GossipReport::Clock& clock) {
  const std::string whose =
      clock.self ? "this node's clock" : "the clock of node " + std::to_string(clock.id);
  if (clock.stage == gossip::Stage::kReturning)
    return whose + " was off and agrees again; the node takes slots in a few seconds";
  const bool is_measured =
      clock.verdict == SourceVerdict::kFalse || clock.verdict == SourceVerdict::kImprobable;
  const std::string how = !is_measured ? " disagrees with"
                                       : " is " + format_duration(std::abs(clock.offset_ns)) +
                                             (clock.offset_ns > 0 ? " ahead of" : " behind");
  return whose + how + " the other clocks, so " +
         (clock.stage == gossip::Stage::kSuspect ? "its leases get a wider margin"
                                                 : "the node gives up its slots");
}

void judge_gossip(const NodeView& view, Problems& problems) {
  for (const GossipReport::Clock& clock : view.gossip->report().clocks) {
    if (clock.stage == gossip::Stage::kNormal ||
        (!clock.self && clock.member == gossip::MemberState::kDead))
      continue;
    const bool is_out = clock.self && !view.is_alone() && clock.stage != gossip::Stage::kSuspect;
    problems.push_back({"clock_off", is_out ? Weight::kNotReady : Weight::kWarning,
                        clock_off_text(clock), kMendClock,
                        static_cast<cluster::NodeId>(clock.self ? 0 : clock.id)});
  }
}

// At the lcore that has most.
std::int64_t most_of(const Lcores& lcores, Counter EngineGauges::*gauge) {
  std::int64_t most = 0;
  for (const auto& lcore : lcores)
    most = std::max(most, static_cast<std::int64_t>((lcore->engine->gauges().*gauge).read()));
  return most;
}

void judge_tables(const NodeView& view, Problems& problems) {
  const auto judge = [&](const char* cause, const std::string& what, Counter EngineGauges::*gauge,
                         const std::string& option, std::int64_t limit,
                         const char* otherwise = "find the client with `driftlock clients`") {
    const std::int64_t most = most_of(view.lcores, gauge);
    if (most * 10 <= limit * 9) return;
    problems.push_back({cause, most >= limit ? Weight::kStopsLocks : Weight::kWarning,
                        "the table of " + what + " has " + std::to_string(most) + " of " +
                            std::to_string(limit) + " entries in use" +
                            (most > limit ? ", with its reserve" : ""),
                        "raise " + option + ", or " + otherwise});
  };
  const Options::Limits& limits = view.options.limits;
  judge("sessions_full", "sessions", &EngineGauges::sessions_active, "limits.sessions_max",
        limits.sessions_max);
  judge("locks_full", "locks", &EngineGauges::locks_in_use, "limits.locks_max", limits.locks_max);
  judge("waiters_full", "waiters and shared holders", &EngineGauges::pooled_claims,
        "limits.claims_max", limits.claims_max);
  const ClusterReport report = view.cluster.report();
  const std::int64_t slots = report.nodes.empty() ? 0 : report.nodes.front().slots;
  const std::int64_t owners = view.is_alone() ? 1 : std::ssize(view.lcores);
  if (const std::int64_t share = limits.kept_max * slots / kSlotCount / owners; share != 0)
    judge("kept_full", "kept locks", &EngineGauges::kept, "limits.kept_max", share,
          "find the namespace with `driftlock holders`, and set its total_kept_max");
}

void judge_agreement(const NodeView& view, Problems& problems) {
  if (std::string trouble = view.spread.trouble();
      !trouble.empty() && view.spread.has_caught_up()) {
    problems.push_back({"settings_differ", Weight::kWarning, std::move(trouble),
                        "start the other nodes, which have them too"});
  }
  for (const auto& [node, options] : view.agreement.differences()) {
    std::string what;
    for (const std::string& option : options) {
      what += what.empty() ? "" : ", ";
      what += option == "auth.keys_file" ? "the clients' keys (" + option + ")" : option;
    }
    problems.push_back({"settings_differ", Weight::kWarning,
                        "node " + std::to_string(view.node_id()) + " differs from node " +
                            std::to_string(node) + " in " + what,
                        "give all nodes the same; then run `driftlock reload-keys` at each, or "
                        "restart it for an option",
                        node});
  }
}

Problem earlier_leases(const NodeView& view) {
  const std::string& why = view.why_past_unknown;
  return {"earlier_leases", Weight::kNotReady,
          (why.empty() ? "" : why + ", so ") +
              "leases that were granted before its start may still run, for " +
              std::to_string(ready_in(view) / kSecond + 1) + " s at most" +
              (why.empty() ? "; their holders go on" : ""),
          "wait"};
}

}  // namespace

Nanoseconds ready_in(const NodeView& view) {
  if (is_ready(view.lcores)) return 0;
  const auto after_ns =
      static_cast<Nanoseconds>(view.lcores.front()->engine->gauges().ready_after_tai_ns.read());
  return std::max<Nanoseconds>(0, saturating_add(after_ns, -view.clock.now().tai.earliest));
}

// Locks spread evenly over the slots, and the other nodes are taken to have this one's limits.
std::optional<Problem> lack_of_room(const PeerView& view) {
  const std::int64_t owners = std::ranges::count_if(
      view.cluster.report().nodes, [](const auto& node) { return node.alive && node.slots != 0; });
  if (owners < 2) return std::nullopt;
  const std::int64_t needed =
      most_of(view.lcores, &EngineGauges::locks_in_use) * owners / (owners - 1);
  const std::int64_t limit = view.options.limits.locks_max;
  if (needed * 10 <= limit * 9) return std::nullopt;
  return Problem{"no_room", Weight::kWarning,
                 "if a node stops or fails, locks may be lost: the others would each need room for "
                 "about " +
                     std::to_string(needed) + " locks, and limits.locks_max is " +
                     std::to_string(limit),
                 "add a node before you stop one; then raise limits.locks_max at each node"};
}

Problems judge_health(const NodeView& view) {
  const ClockReading now = view.clock.now();
  Problems problems;
  if (view.gossip != nullptr) judge_gossip(view, problems);
  judge_clock(view, now, problems);
  if (!view.port.link_is_up())
    problems.push_back({"link_down", Weight::kNotReady, "the link of its port is down",
                        "check the cable, the switch and `ip link`"});
  if (std::string disk = view.disk_trouble(); !disk.empty())
    problems.push_back({"disk", Weight::kNotReady, std::move(disk),
                        "make room in node.state_directory, or mend its disk"});
  if (now.state != ClockState::kLost && !view.is_alone()) {
    ClusterReport report = view.cluster.report();
    report.serving = now.tai.latest < report.serve_until_ns;  // also if the cluster thread hangs
    judge_cluster(report, now, problems);
    judge_etcd_certificate(view.options, problems);
    judge_waits(report, now, view.options.lease.term_max_ms * kMillisecond, problems);
  } else if (now.state != ClockState::kLost && !is_ready(view.lcores)) {
    problems.push_back(earlier_leases(view));
  }
  if (now.state != ClockState::kLost) judge_tokens(view.tokens_end(), now, problems);
  judge_tables(view, problems);
  judge_agreement(view, problems);
  if (std::optional<Problem> lack = lack_of_room(view.for_peers()))
    problems.push_back(*std::move(lack));
  if (!cluster::lasting_deadlocks(view.cluster.waits()).empty()) {
    problems.push_back({"deadlock", Weight::kWarning, "clients wait for each other's locks",
                        "`driftlock holders --waiting` names them; end one"});
  }
  std::ranges::stable_sort(problems, std::greater(), &Problem::weight);
  return problems;
}

}  // namespace driftlock
