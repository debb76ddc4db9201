#include "src/cluster/records/table_message.hpp"

#include <algorithm>
#include <array>

#include "src/cluster/records/peer_message.hpp"
#include "src/cluster/records/slot_bits.hpp"
#include "src/wire/generated/peer_records.hpp"

namespace driftlock::cluster {
namespace {

using Head = wire::HandOverHead;
using Holder = wire::HandedHolder;

constexpr std::size_t kEndBytes = sizeof(HandedClaim::end_s);
constexpr std::size_t kEndsMax = sizeof(Head::ends_s) / kEndBytes;
static_assert(kHoldersPerDatagram <= kEndsMax);

constexpr std::size_t kSlotBytes = kSlotCount / 8;
constexpr std::size_t kSlotRecords = (kSlotBytes + wire::kRecordBytes - 1) / wire::kRecordBytes;

std::size_t records_of(const TableMessage& message) {
  if (message.op == TableOp::kBegin) return 1 + kSlotRecords;
  return 1 + message.holders.size();
}

Holder record_of(const HandedClaim& claim) {
  Holder record;
  record.key_length = claim.key_length;
  record.namespace_id = claim.namespace_id;
  record.permits = claim.permits;
  record.permits_max = claim.permits_max;
  record.client_id = claim.client_id;
  record.token = claim.token;
  record.former_token = claim.former_token;
  record.key = claim.key;
  return record;
}

std::optional<HandedClaim> claim_of(const Holder& record) {
  const bool sound = record.key_length > 0 && record.key_length <= wire::kKeyBytesMax &&
                     record.permits > 0 && record.permits <= record.permits_max;
  if (!sound) return std::nullopt;
  return HandedClaim{record.client_id,   record.token,        record.former_token, record.permits,
                     record.permits_max, record.namespace_id, record.key_length,   record.key};
}

}  // namespace

std::vector<std::uint8_t> write(const TableMessage& message, const ClockReading& now) {
  const std::size_t records = records_of(message);
  DRIFTLOCK_ASSERT(records <= wire::kOpsMax);
  std::vector<std::uint8_t> out(wire::datagram_bytes(records));
  wire::store(out.data(),
              peer_header(message.from, message.incarnation, message.sequence, records, now));
  Head head;
  head.op = static_cast<std::uint8_t>(message.op);
  head.from = message.from;
  head.to = message.to;
  head.to_shard = message.to_shard;
  head.incarnation = message.incarnation;
  head.sequence = message.sequence;
  head.map_version = message.map_version;
  head.hand_over = message.hand_over;
  head.datagrams = is_from_giver(message.op) ? message.datagrams : message.reclaims;
  for (std::size_t i = 0; i < std::min(message.holders.size(), kEndsMax); ++i) {
    wire::store(&head.ends_s[i * kEndBytes], message.holders[i].end_s);
  }
  wire::store(wire::record(out.data(), 0), head);
  if (message.op == TableOp::kBegin) store_slots(wire::record(out.data(), 1), message.slots);
  for (std::size_t i = 0; i < message.holders.size(); ++i) {
    wire::store(wire::record(out.data(), 1 + i), record_of(message.holders[i]));
  }
  return out;
}

std::optional<TableMessage> read_table_message(std::span<const std::uint8_t> datagram,
                                               NodeId self) {
  const auto header = wire::load<wire::Header>(datagram.data());
  const auto head = wire::load<Head>(wire::record(datagram.data(), 0));
  TableMessage message;
  message.op = static_cast<TableOp>(head.op);
  const bool known = message.op >= TableOp::kBegin && message.op <= TableOp::kRefused;
  if (!known || head.to != self || head.from == 0 || head.from == self) return std::nullopt;
  message.from = head.from;
  message.to = head.to;
  message.to_shard = head.to_shard;
  message.incarnation = head.incarnation;
  message.sequence = head.sequence;
  message.map_version = head.map_version;
  message.hand_over = head.hand_over;
  (is_from_giver(message.op) ? message.datagrams : message.reclaims) = head.datagrams;
  const std::size_t more = std::size_t{header.op_count} - 1;
  if (message.op == TableOp::kBegin) {
    if (more != kSlotRecords) return std::nullopt;
    message.slots = load_slots(wire::record(datagram.data(), 1));
    return message;
  }
  if (message.op != TableOp::kHolders) return more == 0 ? std::optional(message) : std::nullopt;
  for (std::size_t i = 0; i < more; ++i) {
    const auto claim = claim_of(wire::load<Holder>(wire::record(datagram.data(), 1 + i)));
    if (!claim) return std::nullopt;
    message.holders.push_back(*claim);
    if (i < kEndsMax)
      message.holders.back().end_s = wire::load<std::uint32_t>(&head.ends_s[i * kEndBytes]);
  }
  return message;
}

}  // namespace driftlock::cluster
