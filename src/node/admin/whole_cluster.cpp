#include "src/node/admin/whole_cluster.hpp"

#include "hw/os/socket_address.hpp"

namespace driftlock {

NodeAnswers<std::string> ask_peers_for_bytes(const PeerView& view, admin::Value question,
                                             cluster::NodeId only) {
  const std::string bytes = admin::write(question, admin::Encoding::kMessagePack);
  const ClusterReport report = view.cluster.report();
  std::vector<PeerDesk::Errand> errands;
  NodeAnswers<std::string> answers;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || (only != 0 && node.record.id != only)) continue;
    errands.push_back({node.record.id, node.alive || node.is_unbound, bytes});
    const char* why = node.alive ? "it does not answer in time" : "it is silent";
    if (bytes.size() >= cluster::InquiryPart::kBytesMax)
      why = "the question is longer than 1,127 bytes";
    answers.push_back({node.record.id, node.record.name, Error{why, ErrorCode::kNoAnswer}});
  }
  auto heard = view.cluster.desk().ask(PeerTopic::kAdmin, errands);
  for (NodeAnswer<std::string>& each : answers) {
    if (!heard.at(each.node).empty()) each.answer = std::move(heard.at(each.node));
  }
  return answers;
}

ClaimSearch search_of(const HoldsView& view, const admin::Search& question) {
  const auto term = [&view](const std::string& text, bool in_part) {
    ClaimSearch::Term made{text, {}, std::nullopt};
    if (text.empty()) return made;
    made.clients = view.names.find(text, in_part);
    if (const auto address = SocketAddress::parse(text)) made.address = address->endpoint();
    return made;
  };
  ClaimSearch search{term(question.client, false), term(question.host, false),
                     term(question.search, true)};
  if (question.client_id)
    search.client = {std::to_string(*question.client_id), {*question.client_id}, std::nullopt};
  return search;
}

}  // namespace driftlock
