#include "src/wire/witness.hpp"

#include <algorithm>
#include <bit>

#include "src/wire/generated/layout_checks.hpp"

namespace driftlock {
namespace {

using wire::WillHead;
using wire::WillNode;

constexpr std::size_t kMappedAt = 12;

Endpoint endpoint_in(const WillNode& node) {
  const auto ipv4 = std::byteswap(wire::load<std::uint32_t>(&node.address[kMappedAt]));
  const Endpoint mapped{ipv4, node.udp_port};
  return as_ipv6(mapped) == node.address ? mapped : Endpoint{0, node.udp_port, {}, node.address};
}

}  // namespace

Ipv6Address as_ipv6(const Endpoint& endpoint) {
  if (endpoint.is_ipv6()) return endpoint.ipv6;
  Ipv6Address mapped{};
  mapped[kMappedAt - 2] = mapped[kMappedAt - 1] = 0xFF;
  wire::store(&mapped[kMappedAt], std::byteswap(endpoint.ipv4));
  return mapped;
}

SecretKey derive_witness_key(const SecretKey& client_key, std::uint64_t client_life) {
  return derive_key(client_key, "driftlock v1 witness",
                    std::bit_cast<std::array<std::uint8_t, sizeof(client_life)>>(client_life));
}

Usage wire::usage_in_report(const std::uint8_t* datagram) {
  constexpr std::size_t kAt = offsetof(UsageRecord, bytes);
  const std::size_t records = load<Header>(datagram).op_count;
  Usage usage;
  if (records > 1) usage.kernel = load<ProcessUsage>(record(datagram, 1) + kAt);
  if (records > 2) usage.own = load<OwnUsage>(record(datagram, 2) + kAt);
  return usage;
}

// The nonce is the node's index. An answer that is replayed says nothing false: fates are final.
std::vector<std::uint8_t> Will::report_to(std::size_t node, wire::WitnessRecord record,
                                          const Usage& usage) const {
  std::uint8_t records = usage.kernel.process == 0 ? 1 : 2;
  if (records == 2 && !usage.own.names[0].view().empty()) records = 3;
  std::vector<std::uint8_t> datagram(wire::datagram_bytes(records));
  wire::store(datagram.data(), wire::Header{.length = static_cast<std::uint16_t>(datagram.size()),
                                            .session_id = client_id,
                                            .nonce = node,
                                            .op_count = records});
  record.client_life = client_life;
  wire::store(wire::record(datagram.data(), 0), record);
  const auto add = [&](std::size_t index, const auto& part) {
    wire::UsageRecord further;
    wire::store(further.bytes.data(), part);
    if (index < records) wire::store(wire::record(datagram.data(), index), further);
  };
  add(1, usage.kernel);
  add(2, usage.own);
  sign_datagram(key, datagram);
  return datagram;
}

std::vector<std::uint8_t> Will::encode() const {
  const std::size_t count = std::min(nodes.size(), kNodesMax);
  std::vector<std::uint8_t> bytes(sizeof(WillHead) + count * sizeof(WillNode));
  WillHead head{.lock_delay_ms = lock_delay_ms, .client_id = client_id, .client_life = client_life};
  wire::store(head.key.data(), key);
  wire::store(bytes.data(), head);
  for (std::size_t i = 0; i < count; ++i) {
    wire::store(&bytes[sizeof(head) + i * sizeof(WillNode)],
                WillNode{as_ipv6(nodes[i]), nodes[i].udp_port});
  }
  return bytes;
}

std::optional<Will> Will::decode(std::span<const std::uint8_t> bytes) {
  if (bytes.size() < sizeof(WillHead) || bytes.size() > kBytesMax) return std::nullopt;
  const auto head = wire::load<WillHead>(bytes.data());
  bytes = bytes.subspan(sizeof(head));
  if (head.magic != wire::kWillMagic || bytes.size() % sizeof(WillNode) != 0) return std::nullopt;
  Will will{wire::load<SecretKey>(head.key.data()),
            head.client_id,
            head.client_life,
            std::min(std::uint32_t{head.lock_delay_ms}, wire::kLockDelayMsMax),
            {}};
  for (; !bytes.empty(); bytes = bytes.subspan(sizeof(WillNode)))
    will.nodes.push_back(endpoint_in(wire::load<WillNode>(bytes.data())));
  return will;
}

}  // namespace driftlock
