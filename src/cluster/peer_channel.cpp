#include "src/cluster/peer_channel.hpp"

#include <algorithm>
#include <utility>

#include "src/wire/generated/peer_records.hpp"
#include "src/wire/seal.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint8_t kSigned = 1;  // in the header's stamp_source
constexpr std::uint8_t kEncrypted = 2;
// Age limit by the sender's clock, if no sequence number applies.
constexpr Nanoseconds kOldNs = 60 * kSecond;

wire::PeerHead route_of(std::span<const std::uint8_t> datagram) {
  return wire::load<wire::PeerHead>(wire::record(datagram.data(), 0));
}

// Each series of sequence numbers has its own key.
SecretKey sealing_key(const SecretKey& key, std::span<const std::uint8_t> datagram) {
  std::array<std::uint8_t, sizeof(std::uint64_t) + sizeof(NodeId)> series{};
  wire::store(series.data(), wire::load<wire::Header>(datagram.data()).session_id);
  wire::store(&series[sizeof(std::uint64_t)], route_of(datagram).to);
  return derive_key(key, "driftlock v1 between nodes", series);
}

bool open_under(const SecretKey& key, std::span<std::uint8_t> datagram) {
  if (wire::view<wire::Header>(datagram.data()).stamp_source != kEncrypted)
    return verify_datagram(key, datagram);
  std::vector<std::uint8_t> plain(datagram.begin(), datagram.end());
  if (!unseal_datagram(sealing_key(key, datagram), plain)) return false;
  std::ranges::copy(plain, datagram.begin());
  return true;
}

}  // namespace

bool ReplayWindow::take(std::uint64_t number) {
  if (number > highest_) seen_ <<= number - std::exchange(highest_, number);
  const std::uint64_t age = highest_ - number;
  if (age >= seen_.size() || seen_[age]) return false;
  seen_.set(age);
  return true;
}

PeerChannel::PeerChannel(const Member& member, std::vector<SecretKey> keys, bool encrypts)
    : member_(member), keys_(std::move(keys)), encrypts_(encrypts) {}

const NodeRecord* PeerChannel::record_of(NodeId node) const {
  const auto peer = member_.peers().find(node);
  return peer == member_.peers().end() || peer->second.record.id == 0 ? nullptr
                                                                      : &peer->second.record;
}

std::vector<std::uint8_t> PeerChannel::protect(std::vector<std::uint8_t> datagram) {
  const NodeId to = route_of(datagram).to;
  const NodeRecord* receiver = record_of(to);
  auto& header = wire::overlay<wire::Header>(datagram.data());
  header.session_id = member_.self().start;
  header.residence_ns = receiver == nullptr ? 0 : static_cast<std::uint32_t>(receiver->start);
  header.nonce = ++sent_[to];
  header.stamp_source = encrypts_ ? kEncrypted : kSigned;
  if (encrypts_) {
    seal_datagram(sealing_key(keys_.front(), datagram), header.nonce, datagram);
  } else {
    sign_datagram(keys_.front(), datagram);
  }
  return datagram;
}

Arrival PeerChannel::admit(std::span<std::uint8_t> datagram, const ClockReading& now) {
  const auto opens = [datagram](const SecretKey& key) { return open_under(key, datagram); };
  if (!is_between_nodes(datagram) || std::ranges::none_of(keys_, opens)) return Arrival::kForged;
  const auto header = wire::load<wire::Header>(datagram.data());
  const NodeRecord* sender = record_of(route_of(datagram).from);
  const bool bound = sender != nullptr && header.session_id == sender->start &&
                     header.residence_ns == static_cast<std::uint32_t>(member_.self().start);
  if (bound)
    return windows_[sender->start].take(header.nonce) ? Arrival::kFresh : Arrival::kRepeated;
  const bool dated = header.error_ns != wire::kUnknownError;
  if (dated && saturating_add(header.time_ns, kOldNs) < now.tai.earliest) return Arrival::kRepeated;
  return Arrival::kUnbound;
}

std::optional<PeerMessage> message_for(const Member& member, std::span<const std::uint8_t> datagram,
                                       Arrival arrival) {
  if (arrival != Arrival::kFresh && arrival != Arrival::kUnbound) return std::nullopt;
  std::optional<PeerMessage> message = read_peer_message(datagram, member.self().id);
  if (message && arrival == Arrival::kUnbound && message->op != PeerOp::kEnquire)
    message->was_question = std::exchange(message->op, PeerOp::kNews) == PeerOp::kAsk;
  return message;
}

}  // namespace driftlock::cluster
