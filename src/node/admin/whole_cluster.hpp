// Puts a question of the admin socket to the other nodes, and joins their answers with this node's.
// Invariant: what a silent node may know is reported as unknown.
#pragma once

#include <nlohmann/json.hpp>
#include "src/node/admin/health.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

struct NodeAnswer {
  cluster::NodeId node = 0;
  std::string name;
  nlohmann::json answer;  // has "error" if the node is silent or refuses

  [[nodiscard]] bool ok() const { return !answer.contains("error"); }
  // "node 3 (n3): it does not answer"
  [[nodiscard]] std::string failure() const;
};
using NodeAnswers = std::vector<NodeAnswer>;

// Whether the question has "scope": "cluster", and there is one.
[[nodiscard]] bool is_for_cluster(const PeerView& view, const nlohmann::json& question);
// Asks the other nodes, or only one of them.
[[nodiscard]] NodeAnswers ask_peers(const PeerView& view, nlohmann::json question,
                                    cluster::NodeId only = 0);
// `own` and, if the question is for the cluster, the answers of the other nodes; by node id.
[[nodiscard]] NodeAnswers gather(const PeerView& view, const nlohmann::json& question,
                                 nlohmann::json own);
// Adds a reason to the answer's "incomplete".
void note_incomplete(nlohmann::json& answer, const std::string& why);
// By the question's "client", "client_id", "host" and "search".
[[nodiscard]] ClaimSearch search_of(const HoldsView& view, const nlohmann::json& question);
[[nodiscard]] nlohmann::json problem_answers(const PeerView& view, const Problems& problems,
                                             bool has_names = false);

// Each completes this node's answer to the command of its name.
[[nodiscard]] nlohmann::json join_status(const PeerView& view, const nlohmann::json& question,
                                         nlohmann::json own);
[[nodiscard]] nlohmann::json join_clients(const PeerView& view, const nlohmann::json& question,
                                          nlohmann::json own);

}  // namespace driftlock
