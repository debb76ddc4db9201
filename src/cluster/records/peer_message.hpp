// What nodes say to each other about ownership, in datagrams of kind 6 signed with the cluster's
// key.
//
// A node asks each other one to promise not to take over from it before an instant. If all of them
// have promised, it serves on although the coordinator does not answer (member.hpp). Repeats,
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
  kPromise = 2,  // grants the request with this sequence number
  kYield = 3,    // clients report you unreachable; yield your slots if you hear none
  // 4 to 7 are table_message.hpp's.
  kEnquire = 8,  // I am about to join, and you may not know me: what map and epochs do you know?
  kNews = 9,     // the answer to kEnquire
};

// When a node last vouched, or was vouched for (vouching.hpp). All 0: its release does not vouch.
struct VouchStatement {
  Nanoseconds stated_at_ns = 0;   // the sender's `earliest`
  Nanoseconds vouched_at_ns = 0;  // the sender's `latest`
  Nanoseconds horizon_ns = 0;     // the latest that it has vouched for
};

struct PeerMessage {
  PeerOp op = PeerOp::kAsk;
  NodeId from = 0;
  NodeId to = 0;
  std::uint32_t incarnation = 0;  // of the requesting node
  std::uint64_t sequence = 0;     // kYield: the client's Reporter::word, or 0
  std::uint64_t map_version = 0;  // the newest that the sender knows
  // The highest epoch in which the sender knows of tokens; 0 if its version does not send it.
  std::uint32_t highest_epoch = 0;
  Nanoseconds lease_end_tai_ns = kLongAgo;
  Nanoseconds horizon_tai_ns = kLongAgo;
  bool vouches = false;  // kAsk: the peer is asked to vouch, too. kPromise: it does
  VouchStatement vouched{};
  // When the sender asked for its last confirmed renewal; 0: its release does not say.
  Nanoseconds renewed_at_ns = 0;
  // Only in kNews: the coordinator's revision of that renewal; 0: the sender is no member, or its
  // release does not say.
  std::optional<std::int64_t> confirmed_revision{};
  bool retires = false;      // kPromise: this incarnation will never take slots over
  bool brings_kept = false;  // the sender has kept locks that the coordinator lacks
  std::uint8_t quiet = 0;    // QuietKinds; see src/cluster/quiet.hpp
  // See MessageTimes. A mark of 0: the sender's release has none.
  bool clock_was_set = false;
  std::uint64_t mark = 0;
  std::uint64_t repeated_mark = 0;
  Nanoseconds spread_ns = 0;  // not sent: the receiver's times above may be late by this much
  bool was_question = false;  // not sent: a kAsk that may be a replay, and so counts as kNews
};

inline constexpr std::size_t kPeerMessageBytes = wire::datagram_bytes(1);

// The header of a datagram of kind 6, with the sender's clock reading.
[[nodiscard]] wire::Header peer_header(NodeId from, std::uint32_t incarnation,
                                       std::uint64_t sequence, std::size_t records,
                                       const ClockReading& now);
[[nodiscard]] bool is_between_nodes(std::span<const std::uint8_t> datagram);
// Serializes without the MAC, which PeerChannel adds. Reading another kind of message yields
// nothing.
[[nodiscard]] std::vector<std::uint8_t> write(const PeerMessage& message, const ClockReading& now);
[[nodiscard]] std::optional<PeerMessage> read_peer_message(std::span<const std::uint8_t> datagram,
                                                           NodeId self);

}  // namespace driftlock::cluster
