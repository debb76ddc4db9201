#include "src/cluster/member/told_renewals.hpp"

namespace driftlock::cluster {

void ToldRenewals::heard(const PeerMessage& news) {
  if (!news.confirmed_revision) return;
  Told& told = told_[news.from];
  told.horizon_ns = std::max(told.horizon_ns, news.horizon_tai_ns);
  const Nanoseconds stated_at_ns = saturating_add(news.vouched.stated_at_ns, -news.spread_ns);
  if (stated_at_ns < told.stated_at_ns) return;  // it was overtaken
  told.stated_at_ns = stated_at_ns;
  if (news.vouched.stated_at_ns > 0)  // otherwise the sender's clock is lost
    told.term_ns = saturating_add(news.horizon_tai_ns, -news.vouched.stated_at_ns);
  told.revision = *news.confirmed_revision;
  told.renewed_at_ns = saturating_add(news.renewed_at_ns, -news.spread_ns);
}

void ToldRenewals::heard_as_member(const PeerMessage& news) {
  if (saturating_add(news.renewed_at_ns, -news.spread_ns) > joined_at_ns_) heard(news);
}

std::int64_t ToldRenewals::revision_of(NodeId node) const {
  const auto found = told_.find(node);
  return found == told_.end() ? 0 : found->second.revision;
}

bool ToldRenewals::is_on_record(NodeId node, const PeerState& peer) const {
  const std::int64_t revision = revision_of(node);
  return revision != 0 && peer.mod_revision >= revision &&
         peer.record.lease_end_tai_ns > told_.at(node).renewed_at_ns;
}

std::optional<NodeId> ToldRenewals::find_elsewhere(const Voters& voters, const Peers& peers,
                                                   Nanoseconds since_ns) {
  std::optional<NodeId> found;
  for (auto& [id, told] : told_) {
    if (told.revision == 0 || told.renewed_at_ns <= since_ns) continue;
    const auto peer = peers.find(id);
    const bool is_shown = peer != peers.end() && is_on_record(id, peer->second);
    told.was_elsewhere = !is_shown;
    if (!is_shown && voters.contains(id)) found = id;
  }
  return found;
}

bool ToldRenewals::has_unrecorded_renewal(const Peers& peers) const {
  return std::ranges::any_of(told_, [&](const auto& each) {
    const auto& [id, told] = each;
    const auto peer = peers.find(id);
    return told.renewed_at_ns > joined_at_ns_ && peer != peers.end() && peer->second.lapsed &&
           peer->second.record.lease_end_tai_ns <= told.renewed_at_ns;
  });
}

Nanoseconds ToldRenewals::horizon_elsewhere(Nanoseconds now_ns) const {
  Nanoseconds horizon_ns = kLongAgo;
  for (const auto& [id, told] : told_) {
    if (!told.was_elsewhere) continue;
    horizon_ns = std::max(horizon_ns, told.horizon_ns);
    if (told.revision != 0) horizon_ns = std::max(horizon_ns, saturating_add(now_ns, told.term_ns));
  }
  return horizon_ns;
}

}  // namespace driftlock::cluster
