// ClusterCore: the map of slots: when it is fetched, and what follows when it has changed.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"
#include "src/wire/map_runs.hpp"

namespace driftlock::client {
namespace {

constexpr std::uint32_t kMapDoublings =
    4;  // of it while an owner stays silent, and nothing changes
constexpr Nanoseconds kMapPatienceNs = 100 * kMillisecond;
constexpr std::size_t kSpareSessions = 2;  // so that somebody can be asked when an owner is dead

}  // namespace

Endpoint ClusterCore::owner_of(const LockName& name) const {
  return owner_endpoint(name.namespace_id, {name.bytes.data(), name.length});
}

std::vector<Endpoint> ClusterCore::owners() const {
  std::vector<Endpoint> all;
  for (const Endpoint& owner : owners_) {
    if (owner.udp_port != 0 && std::ranges::find(all, owner) == all.end()) all.push_back(owner);
  }
  if (all.empty()) all.emplace_back();  // a node that is alone: whoever answers
  return all;
}

// An owner that has not answered for a while, 0 = none.
std::uint64_t ClusterCore::silent_owner(const LocalTime& now) const {
  for (const auto& link : links_) {
    // One that the map has given up is left alone, unless an operation still waits for it.
    const bool matters = link->was_owner || !link->ours.empty() || link->core().locks_held() != 0;
    if (matters && link->is_mute(now)) return addresses_.word(link->endpoint);
  }
  return 0;
}

bool ClusterCore::lacks_map() const {
  return std::any_of(links_.begin(), links_.end(), [this](const auto& link) {
    return link->core().map_version_seen() > map_version_;
  });
}

void ClusterCore::keep_map(const LocalTime& now) {
  const std::uint64_t silent =
      map_version_ != 0 && links_.size() > 1 ? silent_owner(now) : std::uint64_t{0};
  const bool newer = lacks_map();
  if (silent == 0) silent_asked_ = 0;
  if (map_from_ != nullptr) return;
  const bool due = newer || now.local_ns >= map_due_ns_;
  if (!due && silent == 0) return;
  if (!due && map_due_ns_ != kNever) return;  // asked a moment ago
  // Whoever has seen the newest, else the others in turn, but not the one that is silent.
  Link* from = nullptr;
  for (std::size_t i = 0; i < links_.size(); ++i) {
    Link& link = *links_[(map_turn_ + i) % links_.size()];
    if (!link.core().is_open() || link.is_mute(now)) continue;
    if (from == nullptr || (newer && link.core().map_version_seen() > map_version_ &&
                            from->core().map_version_seen() <= map_version_)) {
      from = &link;
    }
  }
  ++map_turn_;
  map_due_ns_ = kNever;
  if (silent != 0) {
    map_due_ns_ = now.local_ns + (kMapAgainNs << std::min(silent_asked_++, kMapDoublings));
  }
  if (from == nullptr) {
    map_due_ns_ = now.local_ns + kMapAgainNs;
    return;
  }
  map_bytes_.clear();
  ask_map(*from, silent, 0, now);
}

void ClusterCore::ask_map(Link& link, std::uint64_t unreachable, std::uint64_t offset,
                          const LocalTime& now) {
  Operation operation;
  operation.op = wire::Op::kSlotMap;
  operation.page_from = offset;
  operation.unreachable = unreachable;
  operation.patience_ns = kMapPatienceNs << std::min(map_failures_, kMapDoublings);
  map_from_ = &link;
  map_id_ = link.touch().submit(operation, now);
}

void ClusterCore::take_map(Link& link, const Completion& completion, const LocalTime& now) {
  map_from_ = nullptr;
  if (closing_) return;  // or sessions would be opened again
  const wire::Reply& reply = completion.reply;
  const bool told = completion.verdict == Verdict::kAnswered && reply.status == wire::Status::kOk;
  // Said outright: an answer without a map alone proves nothing.
  if (told && reply.map_version == 0 && reply.holders == 1) return take_lone_node(link, now);
  if (!told || reply.map_version == 0) {
    ++map_failures_;
    map_due_ns_ = std::min(map_due_ns_, now.local_ns + kMapAgainNs);
    return;
  }
  map_failures_ = 0;
  if (map_bytes_.empty()) map_fetched_version_ = reply.map_version;
  if (reply.map_version != map_fetched_version_) {  // changed in between: from the beginning
    map_bytes_.clear();
    return ask_map(link, 0, 0, now);
  }
  map_bytes_.insert(map_bytes_.end(), completion.page.begin(), completion.page.end());
  if (map_bytes_.size() < reply.token) return ask_map(link, 0, map_bytes_.size(), now);
  map_bytes_.resize(reply.token);
  if (map_fetched_version_ < map_version_told_) {  // who told it knows less than others do
    map_due_ns_ = std::min(map_due_ns_, now.local_ns + kMapAgainNs);
    return;
  }
  if (map_fetched_version_ >= map_version_ && parse_map()) {
    if (map_fetched_version_ != map_version_) silent_asked_ = 0;
    map_version_ = map_fetched_version_;
    apply_map(now);
  }
}

// A node that had others beside it, or several lcores, and now serves all slots itself, under the
// epoch of its life.
void ClusterCore::take_lone_node(const Link& link, const LocalTime& now) {
  for (std::size_t i = 0; i < kSlotCount; ++i) learn_owner(i, link.endpoint, link.core().epoch());
  apply_map(now);
}

// docs/protocol.md, "Slots".
bool ClusterCore::parse_map() {
  constexpr std::size_t kHead = 4;
  if (!wire::unpack_map(map_bytes_)) return false;
  const std::size_t words = wire::load<std::uint16_t>(map_bytes_.data());
  const auto slots = wire::load<std::uint16_t>(map_bytes_.data() + 2);
  const std::size_t ipv6_at = kHead + 8 * words + std::size_t{6} * kSlotCount;
  const bool with_ipv6 = map_bytes_.size() == ipv6_at + words * sizeof(Ipv6Address);
  if (slots != kSlotCount || (map_bytes_.size() != ipv6_at && !with_ipv6)) return false;
  const std::uint8_t* places = map_bytes_.data() + kHead + 8 * words;
  const std::uint8_t* epochs = places + std::size_t{2} * kSlotCount;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    if (wire::load<std::uint16_t>(places + 2 * i) >= words) return false;
  }
  std::vector<Endpoint> owners;
  for (std::size_t i = 0; i < words; ++i) {
    const auto word = wire::load<std::uint64_t>(map_bytes_.data() + kHead + 8 * i);
    std::optional<Ipv6Address> ipv6;
    if (with_ipv6) ipv6 = wire::load<Ipv6Address>(&map_bytes_[ipv6_at + i * sizeof(Ipv6Address)]);
    addresses_.learn(word, ipv6);
    owners.push_back(addresses_.endpoint(word));
  }
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const std::size_t place = wire::load<std::uint16_t>(places + 2 * i);
    learn_owner(i, owners[place], wire::load<std::uint32_t>(epochs + 4 * i));
  }
  return true;
}

void ClusterCore::learn_owner(std::size_t slot, const Endpoint& owner, std::uint32_t epoch) {
  owners_[slot] = owner;
  if (epochs_[slot] != epoch) reowned_[slot] = true;
  epochs_[slot] = epoch;
}

void ClusterCore::apply_map(const LocalTime& now) {
  find_successors(now);
  move_held(now);
  leave_former_owners(now);
  keep_a_spare(now);
  for (const auto& link : links_) link->touch().know_map(map_version_, now);
}

void ClusterCore::keep_a_spare(const LocalTime& now) {
  for (std::size_t i = 0; i < owners_.size() && links_.size() < kSpareSessions; ++i) {
    if (owners_[i].udp_port != 0) reach(owners_[i], now);
  }
  // Two ports of one host may be two lcores of one node.
  const auto is_apart = [host = links_.front()->endpoint](const Endpoint& other) {
    return other.udp_port != 0 && (other.ipv4 != host.ipv4 || other.ipv6 != host.ipv6);
  };
  if (std::ranges::any_of(links_, is_apart, &Link::endpoint)) return;
  const auto* const spare = std::ranges::find_if(owners_, is_apart);
  if (spare != owners_.end()) reach(*spare, now);
}

}  // namespace driftlock::client
