#include "src/node/admin/whole_cluster.hpp"

#include <algorithm>
#include <map>
#include "hw/os/socket_address.hpp"
#include "src/node/admin/answer_line.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

// Another node's problem does not stop this one. What both see, such as a silent third node, is
// listed once.
void add_peer_problems(const NodeAnswer& peer, json& problems) {
  for (json problem : peer.answer.value("problems", json::array())) {
    const bool is_common = problem["cause"] == "deadlock" || problem["cause"] == "former_leases" ||
                           problem["cause"] == "no_room" ||
                           problem.value("cause", "").starts_with("etcd");
    const auto is_same = [&](const json& known) {
      return known.at("cause") == problem["cause"] &&
             (is_common || known.at("node") == problem["node"]);
    };
    if (std::any_of(problems.begin(), problems.end(), is_same)) continue;
    if (problem["cause"] == "settings_differ") continue;  // this node compares itself with all
    problem["text"] = "node " + std::to_string(peer.node) + " (" + peer.name +
                      ") says: " + problem.value("text", "");
    problem["level"] = "warning";
    problems.push_back(std::move(problem));
  }
}

auto client_rank(const json& client) {
  return std::tuple(client.value("suspect", false), client.contains("findings"),
                    client.value("score", 0.0), client.value("operations", std::uint64_t{0}));
}

// Counts add up. The judgement is that of the node which thinks worst of the client.
void add_client(json part, json& sum) {
  if (sum.is_null() || client_rank(sum) < client_rank(part)) std::swap(part, sum);
  if (part.is_null()) return;
  for (const char* count : {"sessions", "operations", "holding"})
    sum[count] = sum.value(count, std::uint64_t{0}) + part.value(count, std::uint64_t{0});
  for (const json& finding : part["findings"]) sum["findings"].push_back(finding);
  if (part.contains("silent_ms"))
    sum["silent_ms"] = std::min(part.value("silent_ms", kNever), sum.value("silent_ms", kNever));
}

}  // namespace

std::string NodeAnswer::failure() const {
  return "node " + std::to_string(node) + " (" + name + "): " + answer.value("error", "");
}

bool is_for_cluster(const PeerView& view, const json& question) {
  return !view.is_alone() && question.value("scope", "") == "cluster";
}

NodeAnswers ask_peers(const PeerView& view, json question, cluster::NodeId only) {
  question.erase("scope");
  if (question.contains("key")) question["key"] = key_of_name(question.value("key", ""));
  std::string bytes;
  json::to_msgpack(question, bytes);
  const ClusterReport report = view.cluster.report();
  std::vector<PeerDesk::Errand> errands;
  NodeAnswers answers;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || (only != 0 && node.record.id != only)) continue;
    errands.push_back({node.record.id, node.alive || node.is_unbound, bytes});
    const char* why = node.alive ? "it does not answer in time" : "it is silent";
    if (bytes.size() >= cluster::InquiryPart::kBytesMax)
      why = "the question is longer than 1,127 bytes";
    answers.push_back(
        {node.record.id, node.record.name, {{"error", why}, {"reason", "no_answer"}}});
  }
  const auto heard = view.cluster.desk().ask(PeerTopic::kAdmin, errands);
  for (NodeAnswer& each : answers) {
    if (json answer = unpack_answer(heard.at(each.node)); answer.is_object())
      each.answer = std::move(answer);
  }
  return answers;
}

NodeAnswers gather(const PeerView& view, const json& question, json own) {
  NodeAnswers answers = is_for_cluster(view, question) ? ask_peers(view, question) : NodeAnswers();
  const auto later = std::ranges::upper_bound(answers, view.node_id(), {}, &NodeAnswer::node);
  answers.insert(later, {view.node_id(), view.name, std::move(own)});
  return answers;
}

void note_incomplete(json& answer, const std::string& why) {
  const std::string before = answer.value("incomplete", "");
  answer["incomplete"] = before.empty() ? why : before + "; " + why;
}

ClaimSearch search_of(const HoldsView& view, const json& question) {
  const auto term = [&view](const std::string& text, bool in_part) {
    ClaimSearch::Term made{text, {}, std::nullopt};
    if (text.empty()) return made;
    made.clients = view.names.find(text, in_part);
    if (const auto address = SocketAddress::parse(text)) made.address = address->endpoint();
    return made;
  };
  ClaimSearch search{term(question.value("client", ""), false),
                     term(question.value("host", ""), false),
                     term(question.value("search", ""), true)};
  if (question.contains("client_id")) {
    const auto id = question["client_id"].get<std::uint64_t>();
    search.client = {std::to_string(id), {id}, std::nullopt};
  }
  return search;
}

json problem_answers(const PeerView& view, const Problems& problems, bool has_names) {
  json answers = json::array();
  for (const Problem& each : problems) {
    answers.push_back({{"cause", each.cause},
                       {"level", each.level()},
                       {"stops_locks", each.weight != Problem::Weight::kWarning},
                       {"node", each.peer != 0 ? each.peer : view.node_id()},
                       {"text", each.text},
                       {"remedy", each.remedy}});
    if (has_names && !each.details.empty()) answers.back()["details"] = each.details;
  }
  return answers;
}

json join_status(const PeerView& view, const json& question, json own) {
  if (!is_for_cluster(view, question)) return own;
  const ClusterReport report = view.cluster.report();
  for (const NodeAnswer& each : gather(view, question, own)) {
    json node{{"node", each.node}, {"name", each.name}, {"slots", report.map.count_of(each.node)}};
    if (!each.ok()) node["unknown"] = each.answer["error"];
    for (const char* field : {"version", "epoch", "uptime_s", "ready", "sessions", "locks",
                              "waiters", "totals", "clients", "clock"}) {
      if (each.answer.contains(field)) node[field] = each.answer[field];
    }
    own["nodes"].push_back(std::move(node));
    add_peer_problems(each, own["problems"]);
  }
  return own;
}

json join_clients(const PeerView& view, const json& question, json own) {
  if (!is_for_cluster(view, question)) return own;
  const NodeAnswers answers = gather(view, question, own);
  if (std::ranges::none_of(answers, &NodeAnswer::ok)) return own;
  json joined{{"clients", json::array()}, {"truncated", false}};
  std::map<std::uint64_t, json> by_id;
  for (const NodeAnswer& each : answers) {
    if (!each.ok()) note_incomplete(joined, each.failure());
    if (each.answer.value("truncated", false)) joined["truncated"] = true;
    for (const json& client : each.answer.value("clients", json::array()))
      add_client(client, by_id[client.at("client_id")]);
  }
  std::multimap<decltype(client_rank(own)), const json*, std::greater<>> ranked;
  for (const auto& [id, client] : by_id) ranked.emplace(client_rank(client), &client);
  const std::int64_t limit = std::max<std::int64_t>(question.value("limit", std::int64_t{100}), 1);
  if (std::ssize(ranked) > limit) joined["truncated"] = true;
  for (const auto& [rank, client] : ranked) {
    if (std::ssize(joined["clients"]) < limit) joined["clients"].push_back(*client);
  }
  return joined;
}

}  // namespace driftlock
