// Puts a question of the admin socket to the other nodes, and joins their answers with this node's.
// Invariant: what a silent node may know is reported as unknown.
#pragma once

#include <algorithm>

#include "src/answers/clients.hpp"
#include "src/answers/codec.hpp"
#include "src/node/admin/health.hpp"
#include "src/node/node_view.hpp"
#include "src/wire/long_name.hpp"

namespace driftlock {

template <typename Part>
struct NodeAnswer {
  cluster::NodeId node = 0;
  std::string name;
  Result<Part> answer;  // ErrorCode::kNoAnswer if the node is silent

  [[nodiscard]] bool ok() const { return answer.ok(); }
  // "node 3 (n3): it does not answer"
  [[nodiscard]] std::string failure() const {
    return "node " + std::to_string(node) + " (" + name + "): " + answer.error().message;
  }
};
template <typename Part>
using NodeAnswers = std::vector<NodeAnswer<Part>>;

// Whether the question is for the whole cluster, and there is one.
[[nodiscard]] inline bool is_for_cluster(const PeerView& view, const admin::Question& question) {
  return !view.is_alone() && question.is_for_cluster();
}

[[nodiscard]] NodeAnswers<std::string> ask_peers_for_bytes(const PeerView& view,
                                                           admin::Value question,
                                                           cluster::NodeId only);

// Asks the other nodes, or only one of them.
template <typename Part, typename Asked>
[[nodiscard]] NodeAnswers<Part> ask_peers(const PeerView& view, Asked question,
                                          cluster::NodeId only = 0) {
  question = admin::named(std::move(question));
  question.scope.clear();
  if constexpr (requires { question.key; }) question.key = key_of_name(question.key);
  NodeAnswers<Part> answers;
  for (auto& [node, name, bytes] : ask_peers_for_bytes(view, admin::value_of(question), only)) {
    answers.push_back({node, name,
                       bytes.ok() ? admin::read_answer<Part>(*bytes, admin::Encoding::kMessagePack)
                                  : bytes.error()});
  }
  return answers;
}

// `own` and, if the question is for the cluster, the answers of the other nodes; by node id.
template <typename Part, typename Asked>
[[nodiscard]] NodeAnswers<Part> gather(const PeerView& view, const Asked& question,
                                       Result<Part> own) {
  NodeAnswers<Part> answers;
  if (is_for_cluster(view, question)) answers = ask_peers<Part>(view, question);
  const auto later = std::ranges::upper_bound(answers, view.node_id(), {}, &NodeAnswer<Part>::node);
  answers.insert(later, {view.node_id(), view.name, std::move(own)});
  return answers;
}

[[nodiscard]] ClaimSearch search_of(const HoldsView& view, const admin::Search& question);

}  // namespace driftlock
