// `driftlock cluster`: the nodes, slots and clocks of a cluster, asked of any of its nodes.
#include <array>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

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

using nlohmann::json;

std::string describe_nodes(const json& cluster) {
  std::string lines = "node  slots  state     address               name  (map " +
                      text(cluster, "map_version") + ", asked at node " + text(cluster, "self") +
                      ")";
  for (const json& node : member(cluster, "nodes")) {
    const bool alive = text(node, "alive") == "true";
    const char* const idle = text(node, "heard") == "true" ? "waiting" : "silent";
    lines += formatted("\n{:>4}  {:>5}  {:<8}  {:<20}  {}", text(node, "node"), text(node, "slots"),
                       alive ? text(node, "state") : std::string(idle), text(node, "address"),
                       text(node, "name"));
  }
  for (const json& node : member(cluster, "stopped"))
    lines += formatted("\n{:>4}      0  stopped", text(node, "node"));
  lines += describe_problems(cluster);
  if (cluster.contains("settled"))
    return lines + (cluster["settled"] == true ? "\nsettled" : "\nnot settled");
  if (text(cluster, "serving") != "true") lines += "\nthis node serves nothing now";
  if (cluster.contains("trouble")) lines += "\netcd: " + text(cluster, "trouble");
  return lines;
}

std::string describe_slots(const json& cluster) {
  std::string lines;
  for (const json& range : member(cluster, "ranges")) {
    lines += (lines.empty() ? "" : "\n") + text(range, "first") + "-" + text(range, "last") +
             "  node " + text(range, "node") + "  shard " + text(range, "shard") + "  epoch " +
             text(range, "epoch");
  }
  return lines;
}

// Which epochs there are: every change of owner makes new ones.
std::string describe_epochs(const json& cluster) {
  std::map<long, std::pair<std::string, long>> epochs;  // epoch: owner, slots
  for (const json& range : member(cluster, "ranges")) {
    auto& [owner, slots] = epochs[std::strtol(text(range, "epoch").c_str(), nullptr, 10)];
    owner = "node " + text(range, "node") + "  shard " + text(range, "shard");
    slots += std::strtol(text(range, "last").c_str(), nullptr, 10) -
             std::strtol(text(range, "first").c_str(), nullptr, 10) + 1;
  }
  std::string lines = "map " + text(cluster, "map_version");
  for (const auto& [epoch, held] : epochs) {
    lines += "\nepoch " + std::to_string(epoch) + "  " + held.first + "  slots " +
             std::to_string(held.second);
  }
  return lines;
}

std::string describe_owner(const json& node) {
  return "node " + text(node, "node") + "  " + shown(node, "name") + "  " + text(node, "address") +
         "  slot " + text(node, "slot");
}

std::string describe_busiest(const json& answer) {
  std::string lines;
  for (const json& lock : member(answer, "locks")) {
    lines += (lines.empty() ? "" : "\n") + lock_label(lock) + "  node " + text(lock, "node") +
             "  waiters " + text(lock, "waiters") + "  longest " +
             format_duration(number(lock, "waited_ms") * kMillisecond);
  }
  return lines.empty() ? "nobody waits at any node" : lines;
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
  std::optional<std::int64_t> since;
  while (true) {
    const std::chrono::nanoseconds waited = std::chrono::steady_clock::now() - began;
    const AdminAnswer answer = ask_admin(brief, {{"command", "cluster"}});
    const bool settled = answer.ok() && member(answer.value(), "settled") == true;
    const std::int64_t renewals = settled ? number(answer.value(), "renewals") : 0;
    since = settled ? std::optional(since.value_or(renewals)) : std::nullopt;
    if (since && renewals > *since &&
        number(answer.value(), "longest_silence_ns") < waited.count()) {
      report.result(answer.value(), describe_nodes(answer.value()));
      return kExitOk;
    }
    if (std::chrono::steady_clock::now() - began >= std::chrono::nanoseconds(settings.wait_ns) ||
        answer.is_refusal()) {
      return answer.ok() ? report.fail(kExitRefused, "timeout",
                                       "not settled in time: `driftlock cluster` says why")
                         : answer.fail(report);
    }
    const auto signal = signals.wait(kPauseNs);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
}

int report_rotation(const json& answer, const Report& report) {
  std::vector<std::string> nodes;
  for (const json& node : member(answer, "nodes")) nodes.push_back(node.dump());
  const std::int64_t left = number(answer, "slots_with_old_tickets");
  report.result(answer,
                "nodes " + joined(nodes, ", ") +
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
  json order{{"command", "cluster"}, {"action", "rotate_key"}};
  json rotated;  // the last answer that says so; slots may still move
  for (const auto began = std::chrono::steady_clock::now();
       std::chrono::steady_clock::now() - began < wait;) {
    const AdminAnswer answer = ask_admin(settings, order);
    if (!answer.ok() && !rotated.is_null()) break;
    if (!answer.ok() && !order.contains("serial")) return answer.fail(report);
    if (!answer.ok())
      return report.fail(kExitRefused, "unfinished", answer.error().message + resume);
    if (member(answer.value(), "done") == true) {
      rotated = answer.value();
      if (number(rotated, "slots_with_old_tickets") == 0 || member(rotated, "slots_move") != true)
        break;
    }
    order["serial"] = member(answer.value(), "serial");
    const auto signal = signals.wait(200 * kMillisecond);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
  if (!rotated.is_null()) return report_rotation(rotated, report);
  return report.fail(kExitRefused, "timeout", "the rotation has not ended in time" + resume);
}

std::optional<std::uint16_t> whole_number(std::string_view word) {
  std::uint16_t value = 0;
  const auto [end, trouble] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (trouble != std::errc() || end != word.data() + word.size()) return std::nullopt;
  return value;
}

// Of the readings of `name`, the first that is a lock in use; else the name as it is.
json lock_meant(const Settings& settings, const std::string& name) {
  SearchSettings search;
  static_cast<Settings&>(search) = settings;
  search.key = name;
  std::vector<SearchSettings> readings = readings_of(search);
  const auto used = std::ranges::find_if(readings, [&](SearchSettings reading) {
    if (readings.size() == 1) return true;
    reading.has_namespace = true;
    const AdminAnswer held = ask_admin(settings, question_for("holders", reading));
    return held.ok() && !member(held.value(), "locks").empty();
  });
  const SearchSettings& meant = used != readings.end() ? *used : search;
  return {{"key", meant.key}, {"namespace", meant.namespace_id}};
}

// `word`, unless it is the name of exactly one node: then that node's id.
std::string id_of_node(const Settings& settings, const std::string& word) {
  if (whole_number(word)) return word;
  const AdminAnswer cluster = ask_admin(settings, {{"command", "cluster"}});
  std::vector<std::string> ids;
  for (const json& node : cluster.ok() ? member(cluster.value(), "nodes") : json()) {
    if (member(node, "name") == word) ids.push_back(text(node, "node"));
  }
  return ids.size() == 1 ? ids.front() : word;
}

// Nothing unless every word is understood.
std::optional<json> cluster_question(const ClusterSettings& settings) {
  const std::vector<std::string>& words = settings.words;
  const std::string action = words.empty() ? "nodes" : words[0];
  json question{{"command", "cluster"}};
  const bool drains = action == "drain" || action == "undrain";
  if (action == "nodes" || action == "remove" || drains) question["scope"] = "cluster";
  if (action == "nodes" || action == "slots" || action == "epochs")
    return words.size() <= 1 ? std::optional(question) : std::nullopt;
  question["action"] = action;
  if ((drains || action == "busiest") && words.size() == 1) return question;
  if (action == "where" && words.size() == 2) {
    question.update(lock_meant(settings, words[1]));
    return question;
  }
  if (words.size() < 2 || !(drains || action == "remove" || action == "move")) return std::nullopt;
  const std::uint16_t node = whole_number(id_of_node(settings, words.back())).value_or(0);
  if (node == 0) return std::nullopt;
  question["node"] = node;
  if ((drains || action == "remove") && words.size() == 2) return question;
  if (action != "move" || words.size() != 3) return std::nullopt;
  const std::size_t dash = words[1].find('-');
  const auto first = whole_number(words[1].substr(0, dash));
  const auto last = dash == std::string::npos ? first : whole_number(words[1].substr(dash + 1));
  if (!first || !last) return std::nullopt;
  question.update({{"first", *first}, {"last", *last}});
  return question;
}

// A node refuses to remove a dead peer until its slots are taken over, and for a few seconds more.
// It also needs a moment to learn that a peer has stopped. And etcd removes no member until the
// others have been connected for five seconds.
AdminAnswer ask_when_due(const ClusterSettings& settings, const json& question,
                         const Report& report) {
  const auto began = std::chrono::steady_clock::now();
  AdminAnswer answer = ask_admin(settings, question);
  bool has_noted = false;
  const auto may_pass = [&answer] {
    return answer.ok() ? answer.value().contains("etcd_keeps_member")
                       : answer.reason() == "still_there";
  };
  for (int tries_left = 28; answer.reason() == "too_soon" || (may_pass() && tries_left-- > 0);) {
    if (std::chrono::steady_clock::now() - began >= std::chrono::nanoseconds(settings.wait_ns))
      break;
    if (answer.reason() == "too_soon" && !std::exchange(has_noted, true))
      report.note("waiting until the node can be removed safely");
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    answer = ask_admin(settings, question);
  }
  return answer;
}

int clocks_by_admin(const ClusterSettings& settings, const Report& report) {
  const AdminAnswer answer = ask_admin(settings, {{"command", "clocks"}});
  if (!answer.ok()) return answer.fail(report);
  const json& found = answer.value();
  std::string lines = "this node  " + text(found, "stage") + "  guard " +
                      format_duration(number(found, "guard_ns")) + "  offset from all " +
                      format_duration(number(found, "offset_ns")) + "\nall        half width " +
                      format_duration(number(found, "fused_half_width_ns")) + "  heard " +
                      text(found, "voters") + "  rejected " + text(found, "rejected") +
                      "  may be wrong " + text(found, "faulty_max");
  for (const json& clock : member(found, "clocks")) {
    lines += "\nnode " + text(clock, "node") + "  " + text(clock, "member") + "  " +
             text(clock, "state") + "  stage " + text(clock, "stage") + "  verdict " +
             text(clock, "verdict") + "  offset " + format_duration(number(clock, "offset_ns")) +
             "  half width " + format_duration(number(clock, "half_width_ns"));
    if (clock.contains("weight"))
      lines += formatted("  weight {:.0f}%", 100 * clock.value("weight", 0.0));
    if (clock.contains("round_trip_ns")) {
      lines += "  round trip " + format_duration(number(clock, "round_trip_ns"));
    }
  }
  report.result(found, lines);
  return kExitOk;
}

}  // namespace

int cluster_command(const ClusterSettings& settings, const Report& report) {
  if (settings.clocks && !settings.words.empty())
    return report.fail(kExitUsage, "usage", "cluster --clocks takes no further word");
  if (settings.clocks) return clocks_by_admin(settings, report);
  if (settings.words == std::vector<std::string>{"settled"})
    return wait_until_settled(settings, report);
  if (settings.words == std::vector<std::string>{"rotate-key"})
    return rotate_cluster_key(settings, report);
  const std::optional<json> question = cluster_question(settings);
  if (!question) {
    return report.fail(kExitUsage, "usage",
                       "cluster [init | add | nodes | slots | epochs | where LOCK | busiest | "
                       "settled | drain [NODE] | "
                       "undrain [NODE] | move FIRST[-LAST] NODE | remove NODE | rotate-key | "
                       "compact]");
  }
  const AdminAnswer answer = ask_when_due(settings, *question, report);
  if (!answer.ok()) return answer.fail(report);
  const std::string action = settings.words.empty() ? "nodes" : settings.words[0];
  std::string lines;
  if (action == "nodes") lines = describe_nodes(answer.value());
  if (action == "slots") lines = describe_slots(answer.value());
  if (action == "remove") lines = "node " + text(answer.value(), "removing") + " is being removed";
  const std::string node =
      answer.value().contains("node") ? "node " + text(answer.value(), "node") : "this node";
  if (action == "drain") {
    lines = node +
            " hands its slots over, and takes none until `driftlock cluster undrain`.\n"
            "That needs etcd: stop the node only after `driftlock cluster settled --wait 60s`";
  }
  if (action == "undrain")
    lines =
        node + " takes slots again, unless `driftlock status` names a fault of its clock or disk";
  if (action == "move")
    lines = "moving " + counted(number(answer.value(), "moving"), "slot") + " to node " +
            text(answer.value(), "to");
  if (action == "where") lines = describe_owner(answer.value()) + "  for " + lock_label(*question);
  if (action == "busiest") lines = describe_busiest(answer.value());
  if (action == "epochs") lines = describe_epochs(answer.value());
  if (answer.value().contains("warning")) lines += "\nwarning: " + text(answer.value(), "warning");
  if (action == "remove" && answer.value().contains("incomplete"))
    lines += "\nunless that node is lost too, repeat the command at " +
             text(answer.value(), "incomplete");
  report.result(answer.value(), lines);
  return kExitOk;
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
