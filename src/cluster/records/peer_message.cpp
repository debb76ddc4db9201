#include "src/cluster/records/peer_message.hpp"

#include <algorithm>

#include "src/wire/generated/peer_records.hpp"

namespace driftlock::cluster {
namespace {

enum PeerFlag : std::uint8_t { kClockWasSet = 1, kRetires = 2, kBringsKept = 4 };
constexpr unsigned kQuietShift = 3;  // the bits above those flags

using wire::PeerRecord;

}  // namespace

wire::Header peer_header(NodeId from, std::uint32_t incarnation, std::uint64_t sequence,
                         std::size_t records, const ClockReading& now) {
  wire::Header header;
  header.kind = wire::Kind::kTransfer;
  header.length = static_cast<std::uint16_t>(wire::datagram_bytes(records));
  header.session_id = from;
  header.nonce = sequence;
  header.time_ns = now.tai.middle();
  header.error_ns =
      static_cast<std::uint32_t>(std::min<Nanoseconds>(now.tai.half_width(), wire::kUnknownError));
  header.clock_state = static_cast<std::uint8_t>(now.state);
  header.op_count = static_cast<std::uint8_t>(records);
  header.epoch = incarnation;
  return header;
}

std::vector<std::uint8_t> write(const PeerMessage& message, const ClockReading& now) {
  std::vector<std::uint8_t> out(kPeerMessageBytes);
  wire::store(out.data(), peer_header(message.from, message.incarnation, message.sequence, 1, now));
  PeerRecord record;
  record.op = static_cast<std::uint8_t>(message.op);
  record.from = message.from;
  record.to = message.to;
  record.incarnation = message.incarnation;
  record.sequence =
      message.op == PeerOp::kNews ? message.confirmed_revision.value_or(0) : message.sequence;
  record.map_version = message.map_version;
  record.highest_epoch = message.highest_epoch;
  record.lease_end_ns = message.lease_end_tai_ns;
  record.horizon_ns = message.horizon_tai_ns;
  record.vouches = message.vouches ? 1 : 0;
  record.stated_at_ns = message.vouched.stated_at_ns;
  record.vouched_at_ns = message.vouched.vouched_at_ns;
  record.vouched_horizon_ns = message.vouched.horizon_ns;
  record.renewed_at_ns = message.renewed_at_ns;
  record.flags = static_cast<std::uint8_t>(
      (message.clock_was_set ? kClockWasSet : 0) | (message.retires ? kRetires : 0) |
      (message.brings_kept ? kBringsKept : 0) | message.quiet << kQuietShift);
  record.mark = message.mark;
  record.repeated_mark = message.repeated_mark;
  wire::store(wire::record(out.data(), 0), record);
  return out;
}

bool is_between_nodes(std::span<const std::uint8_t> datagram) {
  if (datagram.size() < wire::kDatagramBytesMin || datagram.size() > wire::kDatagramBytesMax)
    return false;
  const auto header = wire::load<wire::Header>(datagram.data());
  return header.magic == wire::kMagic && header.version == wire::kVersion &&
         header.kind == wire::Kind::kTransfer && header.length == datagram.size() &&
         datagram.size() == wire::datagram_bytes(header.op_count);
}

std::optional<PeerMessage> read_peer_message(std::span<const std::uint8_t> datagram, NodeId self) {
  if (datagram.size() != kPeerMessageBytes) return std::nullopt;
  const auto record = wire::load<PeerRecord>(wire::record(datagram.data(), 0));
  const auto op = static_cast<PeerOp>(record.op);
  const bool known =
      (op >= PeerOp::kAsk && op <= PeerOp::kYield) || op == PeerOp::kEnquire || op == PeerOp::kNews;
  if (!known || record.to != self || record.from == 0 || record.from == self) return std::nullopt;
  PeerMessage message;
  message.op = op;
  message.from = record.from;
  message.to = record.to;
  message.incarnation = record.incarnation;
  if (op == PeerOp::kNews) {
    message.confirmed_revision = static_cast<std::int64_t>(record.sequence);
  } else {
    message.sequence = record.sequence;
  }
  message.map_version = record.map_version;
  message.highest_epoch = record.highest_epoch;
  message.lease_end_tai_ns = record.lease_end_ns;
  message.horizon_tai_ns = record.horizon_ns;
  message.vouches = record.vouches != 0;
  message.vouched = {record.stated_at_ns, record.vouched_at_ns, record.vouched_horizon_ns};
  message.renewed_at_ns = record.renewed_at_ns;
  message.clock_was_set = (record.flags & kClockWasSet) != 0;
  message.retires = (record.flags & kRetires) != 0;
  message.brings_kept = (record.flags & kBringsKept) != 0;
  message.quiet = record.flags >> kQuietShift;
  message.mark = record.mark;
  message.repeated_mark = record.repeated_mark;
  return message;
}

}  // namespace driftlock::cluster
