// `driftlock cluster`: the nodes, slots and clocks of a cluster, asked of any of its nodes.
#include <charconv>
#include <chrono>
#include <map>
#include <optional>
#include <thread>

#include "src/answers/cluster.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/setup/cluster_plan.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct ClusterSettings : Settings {
  std::vector<std::string> words;  // the action and its arguments
  Nanoseconds wait_ns = kNever;
  bool clocks = false;
};

std::string describe_nodes(const admin::Cluster& cluster) {
  std::string lines =
      formatted("node  slots  state     address               name  (map {}, asked at node {})",
                cluster.map_version, cluster.self);
  for (const admin::ListedNode& node : cluster.nodes) {
    const char* const idle = node.heard == true ? "waiting" : "silent";
    lines += formatted("\n{:>4}  {:>5}  {:<8}  {:<20}  {}", node.node, node.slots,
                       node.alive ? node.state : idle, node.address, node.name);
  }
  for (const admin::StoppedMember& node : cluster.stopped)
    lines += formatted("\n{:>4}      0  stopped", node.node);
  return lines + describe_problems(cluster.problems) +
         (cluster.settled ? "\nsettled" : "\nnot settled");
}

std::string describe_slots(const admin::Cluster& cluster) {
  std::string lines;
  for (const admin::SlotRange& range : cluster.ranges) {
    lines += formatted("{}{}-{}  node {}  shard {}  epoch {}", lines.empty() ? "" : "\n",
                       range.first, range.last, range.node, range.shard, range.epoch);
  }
  return lines;
}

// Which epochs there are: every change of owner makes new ones.
std::string describe_epochs(const admin::Cluster& cluster) {
  std::map<std::uint32_t, std::pair<admin::SlotRange, std::uint32_t>> epochs;  // an owner, slots
  for (const admin::SlotRange& range : cluster.ranges) {
    auto& [owner, slots] = epochs[range.epoch];
    owner = range;
    slots += range.last - range.first + 1;
  }
  std::string lines = "map " + std::to_string(cluster.map_version);
  for (const auto& [epoch, held] : epochs) {
    lines += formatted("\nepoch {}  node {}  shard {}  slots {}", epoch, held.first.node,
                       held.first.shard, held.second);
  }
  return lines;
}

std::string describe_busiest(const admin::Busiest& answer) {
  std::string lines;
  for (const admin::Wait& lock : answer.locks) {
    lines += formatted("{}{}  node {}  waiters {}  longest {}", lines.empty() ? "" : "\n",
                       lock_label(lock), lock.node, lock.waiters,
                       format_duration(lock.waited_ms * kMillisecond));
  }
  return with_unknown(answer, lines, "nobody waits at any node");
}

std::string with_warning(const std::string& lines, const admin::Ordered& answer) {
  return answer.warning.empty() ? lines : lines + "\nwarning: " + answer.warning;
}

std::string describe_draining(const admin::Draining& answer) {
  const char* const words =
      answer.draining
          ? " hands its slots over, and takes none until `driftlock cluster undrain`.\nThat needs "
            "etcd: stop the node only after `driftlock cluster settled --wait 60s`"
          : " takes slots again, unless `driftlock status` names a fault of its clock or disk";
  return with_warning("node " + std::to_string(answer.node) + words, answer);
}

std::string describe_clocks(const admin::Clocks& all) {
  std::string lines = formatted(
      "this node  {}  guard {}  offset from all {}\nall        half width {}  heard {}  rejected "
      "{}  "
      "may be wrong {}",
      all.stage, format_duration(all.guard_ns), format_duration(all.offset_ns),
      format_duration(all.fused_half_width_ns), all.voters, all.rejected, all.faulty_max);
  for (const admin::PeerClock& clock : all.clocks) {
    lines += formatted(
        "\nnode {}  {}  {}  stage {}  verdict {}  offset {}  half width {}  weight {:.0f}%",
        clock.node, clock.member, clock.state, clock.stage, clock.verdict,
        format_duration(clock.offset_ns), format_duration(clock.half_width_ns), 100 * clock.weight);
    if (clock.round_trip_ns) lines += "  round trip " + format_duration(*clock.round_trip_ns);
  }
  return lines;
}

// A silent node may be starting. The cluster must stay settled across a renewal, which proves that
// etcd has answered since the wait began. Every peer must have been heard since then too, because a
// dead node counts as alive until its lease ends.
int wait_until_settled(const ClusterSettings& settings, const Report& report) {
  constexpr Nanoseconds kPauseNs = 100 * kMillisecond;
  Signals signals;
  ClusterSettings brief = settings;
  brief.timeout_ns = std::min(settings.timeout_ns, kSecond);
  const auto began = std::chrono::steady_clock::now();
  std::optional<std::uint64_t> since;
  while (true) {
    const std::chrono::nanoseconds waited = std::chrono::steady_clock::now() - began;
    const Result<admin::Cluster> answer = ask_admin(brief, admin::ClusterQuestion());
    const bool settled = answer.ok() && answer->settled;
    const std::uint64_t renewals = settled ? answer->renewals : 0;
    since = settled ? std::optional(since.value_or(renewals)) : std::nullopt;
    if (since && renewals > *since && answer->longest_silence_ns.value_or(0) < waited.count()) {
      report.answer(answer.value(), describe_nodes(answer.value()));
      return kExitOk;
    }
    if (std::chrono::steady_clock::now() - began >= std::chrono::nanoseconds(settings.wait_ns) ||
        is_refusal(answer)) {
      return answer.ok() ? report.fail(kExitRefused, "timeout",
                                       "not settled in time: `driftlock cluster` says why")
                         : report.fail(answer.error());
    }
    const auto signal = signals.wait(kPauseNs);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
}

int report_rotation(const admin::Rotation& answer, const Report& report) {
  const std::size_t left = answer.slots_with_old_tickets;
  report.answer(answer,
                "nodes " + list_nodes(answer.nodes) +
                    " use a new key, and no longer accept the old one\n" +
                    (left == 0 ? "they refuse its tickets once the current leases have ended"
                               : "its tickets are good until " + counted(left, "slot") +
                                     " have moved, or their nodes have restarted") +
                    "\nearlier backups have the old key: run `driftlock backup FILE`");
  return kExitOk;
}

// Each step needs a renewal of every node's record in etcd. An unfinished rotation harms nothing.
int rotate_cluster_key(const ClusterSettings& settings, const Report& report) {
  const std::string resume = "; the nodes go on serving, and the same command resumes the rotation";
  const std::chrono::nanoseconds wait(settings.wait_ns == kNever ? 60 * kSecond : settings.wait_ns);
  Signals signals;
  admin::RotateOrder order;
  std::optional<admin::Rotation> rotated;  // the last answer that says so; slots may still move
  for (const auto began = std::chrono::steady_clock::now();
       std::chrono::steady_clock::now() - began < wait;) {
    const Result<admin::Rotation> answer = ask_admin(settings, order);
    if (!answer.ok() && rotated) break;
    if (!answer.ok() && !order.serial) return report.fail(answer.error());
    if (!answer.ok())
      return report.fail(kExitRefused, "unfinished", answer.error().message + resume);
    if (answer->done) {
      rotated = answer.value();
      if (rotated->slots_with_old_tickets == 0 || !rotated->slots_move) break;
    }
    order.serial = answer->serial;
    const auto signal = signals.wait(200 * kMillisecond);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
  if (rotated) return report_rotation(*rotated, report);
  return report.fail(kExitRefused, "timeout", "the rotation has not ended in time" + resume);
}

std::optional<std::uint16_t> whole_number(std::string_view word) {
  std::uint16_t value = 0;
  const auto [end, trouble] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (trouble != std::errc() || end != word.data() + word.size()) return std::nullopt;
  return value;
}

// Of the readings of `name`, it asks for the first that is a lock in use; else for the name as it
// is.
int tell_owner(const Settings& settings, const std::string& name, const Report& report) {
  SearchSettings search;
  static_cast<Settings&>(search) = settings;
  search.key = name;
  std::vector<SearchSettings> readings = readings_of(search);
  const auto used = std::ranges::find_if(readings, [&](SearchSettings reading) {
    if (readings.size() == 1) return true;
    reading.has_namespace = true;
    const auto held = ask_admin(settings, admin::HoldersQuestion{search_of(reading)});
    return held.ok() && !held->locks.empty();
  });
  const SearchSettings& meant = used != readings.end() ? *used : search;
  return tell(settings, report, admin::WhereQuestion{{}, meant.namespace_id, meant.key},
              [&](const admin::Owner& owner) {
                return formatted("node {}  {}  {}  slot {}  for {}", owner.node,
                                 printable(owner.name), owner.address, owner.slot,
                                 lock_label({{meant.namespace_id}, meant.key}));
              });
}

// `word` is an id, or the name of exactly one node. 0 if it is neither.
std::uint16_t id_of_node(const Settings& settings, const std::string& word) {
  if (const auto id = whole_number(word)) return *id;
  const Result<admin::Cluster> cluster = ask_admin(settings, admin::ClusterQuestion());
  if (!cluster.ok() || std::ranges::count(cluster->nodes, word, &admin::ListedNode::name) != 1)
    return 0;
  return std::ranges::find(cluster->nodes, word, &admin::ListedNode::name)->node;
}

// A node refuses to remove a dead peer until its slots are taken over, and for a few seconds more.
// It also needs a moment to learn that a peer has stopped. And etcd removes no member until the
// others have been connected for five seconds.
int remove_when_due(const ClusterSettings& settings, std::uint16_t node, const Report& report) {
  const auto began = std::chrono::steady_clock::now();
  const auto order = for_cluster(admin::RemoveOrder{{}, node});
  Result<admin::Removing> answer = ask_admin(settings, order);
  bool has_noted = false;
  const auto is_too_soon = [&answer] { return fails_with(answer, ErrorCode::kTooSoon); };
  const auto may_pass = [&answer] {
    return answer.ok() ? answer->etcd_keeps_member : fails_with(answer, ErrorCode::kStillThere);
  };
  for (int tries_left = 28; is_too_soon() || (may_pass() && tries_left-- > 0);) {
    if (std::chrono::steady_clock::now() - began >= std::chrono::nanoseconds(settings.wait_ns))
      break;
    if (is_too_soon() && !std::exchange(has_noted, true))
      report.note("waiting until the node can be removed safely");
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    answer = ask_admin(settings, order);
  }
  if (!answer.ok()) return report.fail(answer.error());
  std::string lines = with_warning(formatted("node {} is being removed", node), answer.value());
  if (!answer->incomplete.empty())
    lines += "\nunless that node is lost too, repeat the command at " + answer->incomplete;
  report.answer(answer.value(), lines);
  return kExitOk;
}

int order_drain(const ClusterSettings& settings, std::optional<std::int64_t> node,
                const Report& report) {
  const auto order = for_cluster(admin::DrainOrder{{}, node});
  if (settings.words[0] == "drain") return tell(settings, report, order, describe_draining);
  return tell(settings, report, admin::UndrainOrder{order}, describe_draining);
}

// These end with a node. Nothing unless every word is understood.
std::optional<int> order_for_node(const ClusterSettings& settings, const Report& report) {
  const std::vector<std::string>& words = settings.words;
  const std::string& action = words[0];
  const bool drains = action == "drain" || action == "undrain";
  const std::size_t count = drains || action == "remove" ? 2 : (action == "move" ? 3 : 0);
  if (drains && words.size() == 1) return order_drain(settings, std::nullopt, report);
  const std::uint16_t node = words.size() == count ? id_of_node(settings, words.back()) : 0;
  if (node == 0) return std::nullopt;
  if (drains) return order_drain(settings, node, report);
  if (action == "remove") return remove_when_due(settings, node, report);
  const std::size_t dash = words[1].find('-');
  const auto first = whole_number(words[1].substr(0, dash));
  const auto last = dash == std::string::npos ? first : whole_number(words[1].substr(dash + 1));
  if (!first || !last) return std::nullopt;
  return tell(settings, report, admin::MoveSlotsOrder{{}, *first, *last, node},
              [](const admin::Moving& answer) {
                return formatted("moving {} to node {}", counted(answer.moving, "slot"), answer.to);
              });
}

}  // namespace

int cluster_command(const ClusterSettings& settings, const Report& report) {
  const std::vector<std::string>& words = settings.words;
  if (settings.clocks && !words.empty())
    return report.fail(kExitUsage, "usage", "cluster --clocks takes no further word");
  if (settings.clocks) return tell(settings, report, admin::ClocksQuestion(), describe_clocks);
  const std::string only = words.empty() ? "nodes" : (words.size() == 1 ? words[0] : "");
  if (only == "nodes")
    return tell(settings, report, for_cluster<admin::ClusterQuestion>(), describe_nodes);
  if (only == "slots") return tell(settings, report, admin::ClusterQuestion(), describe_slots);
  if (only == "epochs") return tell(settings, report, admin::ClusterQuestion(), describe_epochs);
  if (only == "busiest") return tell(settings, report, admin::BusiestQuestion(), describe_busiest);
  if (only == "settled") return wait_until_settled(settings, report);
  if (only == "rotate-key") return rotate_cluster_key(settings, report);
  if (words.size() == 2 && words[0] == "where") return tell_owner(settings, words[1], report);
  if (const std::optional<int> code = order_for_node(settings, report)) return *code;
  return report.fail(
      kExitUsage, "usage",
      "cluster [init | add | nodes | slots | epochs | where LOCK | busiest | settled "
      "| drain [NODE] | undrain [NODE] | move FIRST[-LAST] NODE | remove NODE | "
      "rotate-key | compact]");
}

void add_cluster_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("cluster", "the cluster's nodes and slots; init, add, drain, rotate-key");
  auto& own = line.runs_with(cluster_command);
  line.option("action", own.words,
              "nodes: list the nodes (the default)\n"
              "slots: list the owners of the slots\n"
              "epochs: list the epochs of the slots\n"
              "where LOCK: name the node that serves a lock\n"
              "busiest: list the locks with the most waiters\n"
              "settled: wait until all nodes serve their shares\n"
              "drain [NODE]: give the slots of this node away, or of the one with that id or name\n"
              "undrain [NODE]: let the node take slots again\n"
              "move FIRST[-LAST] NODE: give slots to the node with that id\n"
              "remove NODE: forget the stopped or dead node with that id\n"
              "rotate-key: give all nodes a new key for their traffic, without a restart");
  line.suggest({"nodes", "slots", "epochs", "where", "busiest", "settled", "drain", "undrain",
                "move", "remove", "rotate-key"});
  line.duration("--wait", own.wait_ns,
                "the longest wait of settled and remove [forever], and of rotate-key [60s]");
  line.flag("--clocks", own.clocks, "everyone's clocks instead");
  add_init_command(line);
  add_node_command(line);
  add_etcd_commands(line);
}

}  // namespace driftlock::cli
