#include "src/cluster/member/epoch_quorum.hpp"

#include <algorithm>

#include "src/base/text_lists.hpp"

namespace driftlock::cluster {

void EpochQuorum::follow(const Peers& peers, bool serves, const ClockReading& now) {
  for (const auto& [id, peer] : peers) {
    if (peer.mod_revision == 0 || removed_.contains(id)) continue;
    voters_[id] = peer.record.peer_endpoint();
    is_too_old_[id] = peer.record.is_too_old();
    unrecorded_since_ns_.erase(id);
  }
  if (!serves || now.state == ClockState::kLost) return;
  std::erase_if(voters_, [&](const auto& voter) {
    if (peers.contains(voter.first)) return false;
    const auto since = unrecorded_since_ns_.try_emplace(voter.first, now.tai.latest).first;
    return now.tai.earliest > saturating_add(since->second, kVoteLastsNs);
  });
}

void EpochQuorum::remove(NodeId node) {
  voters_.erase(node);
  removed_.insert(node);
}

bool EpochQuorum::has_too_old_voter() const {
  return std::ranges::any_of(is_too_old_, [this](const auto& each) {
    return each.second && voters_.contains(each.first);
  });
}

void EpochQuorum::begin_round() {
  epochs_.clear();
  listens_until_ns_ = kNever;
  has_proposed_ = false;
}

void EpochQuorum::heard(NodeId node, std::uint32_t highest_epoch) {
  removed_.erase(node);
  epochs_[node] = std::max(epochs_[node], highest_epoch);
}

// Of two equal halves, the one with the lowest id is the majority.
bool EpochQuorum::is_known_to_majority(std::uint32_t epoch) const {
  const auto knows = [&](const auto& voter) {
    const auto told = epochs_.find(voter.first);
    return told != epochs_.end() && told->second >= epoch;
  };
  const auto votes = static_cast<std::size_t>(1 + std::ranges::count_if(voters_, knows));
  const std::size_t nodes = 1 + voters_.size();
  if (2 * votes != nodes) return 2 * votes > nodes;
  return self_ < voters_.begin()->first || knows(*voters_.begin());
}

bool EpochQuorum::misses_unrecorded(const Peers& peers) const {
  return std::ranges::any_of(voters_, [&](const auto& voter) {
    return !peers.contains(voter.first) && !epochs_.contains(voter.first);
  });
}

bool EpochQuorum::listens(Nanoseconds span_ns, const ClockReading& now) {
  listens_until_ns_ = std::min(listens_until_ns_, saturating_add(now.tai.latest, span_ns));
  return now.tai.earliest <= listens_until_ns_ && !silent().empty();
}

std::string EpochQuorum::silent() const {
  std::vector<std::string> ids;
  for (const auto& [id, address] : voters_) {
    if (!epochs_.contains(id)) ids.push_back(std::to_string(id));
  }
  return joined(ids, ", ");
}

}  // namespace driftlock::cluster
