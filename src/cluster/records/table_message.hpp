// What nodes say to each other while one hands its holders to another: datagrams of kind 6, like
// those of peer_message.hpp, with more records. docs/protocol.md, "Handing over".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "src/cluster/records/slot_map.hpp"
#include "src/lock/failover/ownership.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cluster {

enum class TableOp : std::uint8_t {
  kBegin = 4,    // the first datagram: which slots
  kHolders = 5,  // some holders
  kTaken = 6,    // `sequence` is the next one wanted; at the end, all holders are stored
  kRefused = 7,  // the receiver has given the hand-over up
};

// Two nodes that hand over to each other may use the same incarnation and number. The direction
// of a message says whose hand-over it belongs to.
[[nodiscard]] constexpr bool is_from_giver(TableOp op) {
  return op == TableOp::kBegin || op == TableOp::kHolders;
}

struct TableMessage {
  TableOp op = TableOp::kBegin;
  NodeId from = 0;
  NodeId to = 0;
  std::uint16_t to_shard = 0;     // the receiving lcore
  std::uint32_t incarnation = 0;  // of the giver
  std::uint64_t hand_over = 0;    // its number, rising within that incarnation
  std::uint64_t sequence = 0;     // of the datagram, from 0
  std::uint64_t datagrams = 0;    // kHolders: the total number; kBegin: 0
  std::uint64_t reclaims = 0;     // kTaken: the receiver's count so far
  std::uint64_t map_version = 0;  // as known to the giver
  SlotSet slots;                  // kBegin only
  std::vector<HandedClaim> holders;
};

inline constexpr std::size_t kHoldersPerDatagram = wire::kOpsSentMax - 1;

// Serializes without the MAC, which PeerChannel adds. Reading requires is_between_nodes().
[[nodiscard]] std::vector<std::uint8_t> write(const TableMessage& message, const ClockReading& now);
[[nodiscard]] std::optional<TableMessage> read_table_message(std::span<const std::uint8_t> datagram,
                                                             NodeId self);

}  // namespace driftlock::cluster
