// What nodes say to each other about ownership, in datagrams of kind 6 signed with the cluster's
// key.
//
// A node asks each other one to promise not to take over from it before an instant. Where all of
// them have promised, it serves on although the coordinator does not answer (member.hpp). Repeats,
// losses and late copies do no harm: a promise only ever names a later instant than the one before.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "src/cluster/records/slot_map.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cluster {

enum class PeerOp : std::uint8_t {
  kAsk = 1,      // promise not to take over from me before lease_end
  kPromise = 2,  // promised, what was asked under this sequence
  kYield = 3,    // clients cannot reach you, they say: if you hear nobody, give your slots away
  // 4 to 7 are table_message.hpp's.
  kEnquire = 8,  // I am about to join, and you may not know me: what map and epochs do you know?
  kNews = 9,     // the answer to that
};

struct PeerMessage {
  PeerOp op = PeerOp::kAsk;
  NodeId from = 0;
  NodeId to = 0;
  std::uint32_t incarnation = 0;  // of who asks
  std::uint64_t sequence = 0;
  std::uint64_t map_version = 0;  // the newest that the sender knows
  // Under which the sender knows tokens; 0: it is of a version that tells none.
  std::uint32_t highest_epoch = 0;
  Nanoseconds lease_end_tai_ns = kLongAgo;
  Nanoseconds horizon_tai_ns = kLongAgo;
};

inline constexpr std::size_t kPeerMessageBytes = wire::datagram_bytes(1);

// Of a datagram of kind 6 with so many records: the sender's clock goes into it.
[[nodiscard]] wire::Header peer_header(NodeId from, std::uint32_t incarnation,
                                       std::uint64_t sequence, std::size_t records,
                                       const ClockReading& now);
[[nodiscard]] bool is_between_nodes(std::span<const std::uint8_t> datagram);
// Without its MAC, which is PeerChannel's business. Nothing is read of another kind of message.
[[nodiscard]] std::vector<std::uint8_t> write(const PeerMessage& message, const ClockReading& now);
[[nodiscard]] std::optional<PeerMessage> read_peer_message(std::span<const std::uint8_t> datagram,
                                                           NodeId self);

// Signed and not numbered, as the first release sends it.
[[nodiscard]] std::array<std::uint8_t, kPeerMessageBytes> encode(const PeerMessage& message,
                                                                 const ClockReading& now,
                                                                 const SecretKey& cluster_key);
// Nothing where it is malformed, signed by another key, or for another node.
[[nodiscard]] std::optional<PeerMessage> decode_peer_message(std::span<const std::uint8_t> datagram,
                                                             NodeId self,
                                                             const SecretKey& cluster_key);

}  // namespace driftlock::cluster
