#include "src/cluster/records/roster_message.hpp"

#include <algorithm>
#include <string>

#include "src/cluster/records/bytes.hpp"
#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint8_t kUpdateOp = 11;
constexpr std::uint8_t kReceiptOp = 12;
constexpr std::uint16_t kAnyLock = 0xFFFF;  // in place of a count
constexpr std::size_t kWordBits = 64;
constexpr std::size_t kHeadBytes = 44 + kSlotCount / 8;
constexpr std::size_t kEntryBytes = 42;
constexpr std::size_t kBodyBytesMax = wire::kOpsSentMax * wire::kRecordBytes;
static_assert(kHeadBytes + kEntryBytes + kListedLocksMax * sizeof(LockPrint) <= kBodyBytesMax);

std::size_t bytes_of(const RosterEntry& entry) {
  return kEntryBytes + entry.locks.size() * sizeof(LockPrint);
}

std::vector<std::uint8_t> datagram_of(const std::string& body, NodeId from,
                                      const ClockReading& now) {
  const std::size_t records = (body.size() + wire::kRecordBytes - 1) / wire::kRecordBytes;
  std::vector<std::uint8_t> datagram(wire::datagram_bytes(records));
  wire::store(datagram.data(), peer_header(from, 0, 0, records, now));
  std::ranges::copy(body, wire::record(datagram.data(), 0));
  return datagram;
}

// Null if it has another operation.
std::optional<Reader> body_of(std::span<const std::uint8_t> datagram, std::uint8_t op) {
  if (!is_between_nodes(datagram)) return std::nullopt;
  Reader body({reinterpret_cast<const char*>(wire::record(datagram.data(), 0)),
               datagram.size() - wire::datagram_bytes(0)});
  if (body.get<std::uint8_t>() != op) return std::nullopt;
  return body;
}

void write_slots(const ListedSlots& listed, Writer& out) {
  out.put(listed.highest_epoch);
  const SlotSet low_word(~std::uint64_t{0});
  for (std::size_t at = 0; at < kSlotCount; at += kWordBits) {
    out.put<std::uint64_t>(((listed.slots >> at) & low_word).to_ullong());
  }
}

ListedSlots read_slots(Reader& in) {
  ListedSlots listed;
  listed.highest_epoch = in.get<std::uint32_t>();
  for (std::size_t at = 0; at < kSlotCount; at += kWordBits) {
    listed.slots |= SlotSet(in.get<std::uint64_t>()) << at;
  }
  return listed;
}

void write_entry(const RosterEntry& entry, Writer& out) {
  const ListedLease& lease = entry.lease;
  out.put(lease.client_id).put(lease.client_life).put(lease.until_ns).put(lease.term_ns);
  out.put(lease.any_lock ? kAnyLock : static_cast<std::uint16_t>(entry.locks.size()));
  for (const LockPrint lock : entry.locks) out.put(lock);
}

RosterEntry read_entry(Reader& in) {
  RosterEntry entry;
  entry.lease.client_id = in.get<std::uint64_t>();
  entry.lease.client_life = in.get<std::uint64_t>();
  entry.lease.until_ns = in.get<Nanoseconds>();
  entry.lease.term_ns = in.get<Nanoseconds>();
  const auto count = in.get<std::uint16_t>();
  entry.lease.any_lock = count == kAnyLock;
  for (std::size_t i = 0; !entry.lease.any_lock && i < count && !in.failed(); ++i) {
    entry.locks.push_back(in.get<LockPrint>());
  }
  return entry;
}

}  // namespace

bool RosterUpdate::has_room_for(const RosterEntry& entry) const {
  std::size_t bytes = kHeadBytes + bytes_of(entry);
  for (const auto& each : entries) bytes += bytes_of(each.second);
  return bytes <= kBodyBytesMax;
}

std::vector<std::uint8_t> write(const RosterUpdate& update, const ClockReading& now) {
  Writer out;
  out.put(kUpdateOp).put<std::uint8_t>(0).put(update.from).put(update.to);
  out.put(static_cast<std::uint16_t>(update.entries.size()));
  out.put(update.after).put(update.through).put(update.newest).put(update.record_end_ns);
  write_slots(update.slots, out);
  for (const auto& [place, entry] : update.entries) write_entry(entry, out.put(place));
  return datagram_of(out.take(), update.from, now);
}

std::vector<std::uint8_t> write(const RosterReceipt& receipt, const ClockReading& now) {
  Writer out;
  out.put(kReceiptOp).put<std::uint8_t>(0).put(receipt.from).put(receipt.to).put<std::uint16_t>(0);
  out.put(receipt.received).put(receipt.kept).put(receipt.record_end_ns);
  return datagram_of(out.take(), receipt.from, now);
}

std::optional<RosterUpdate> read_roster_update(std::span<const std::uint8_t> datagram,
                                               NodeId self) {
  std::optional<Reader> in = body_of(datagram, kUpdateOp);
  if (!in) return std::nullopt;
  RosterUpdate update;
  static_cast<void>(in->get<std::uint8_t>());
  update.from = in->get<NodeId>();
  update.to = in->get<NodeId>();
  const auto count = in->get<std::uint16_t>();
  update.after = in->get<std::uint64_t>();
  update.through = in->get<std::uint64_t>();
  update.newest = in->get<std::uint64_t>();
  update.record_end_ns = in->get<Nanoseconds>();
  update.slots = read_slots(*in);
  for (std::size_t i = 0; i < count && !in->failed(); ++i) {
    const auto place = in->get<RosterPlace>();
    update.entries.emplace_back(place, read_entry(*in));
  }
  const bool is_ordered = update.after <= update.through && update.through <= update.newest;
  if (in->failed() || update.to != self || !is_ordered) return std::nullopt;
  return update;
}

std::optional<RosterReceipt> read_roster_receipt(std::span<const std::uint8_t> datagram,
                                                 NodeId self) {
  std::optional<Reader> in = body_of(datagram, kReceiptOp);
  if (!in) return std::nullopt;
  RosterReceipt receipt;
  static_cast<void>(in->get<std::uint8_t>());
  receipt.from = in->get<NodeId>();
  receipt.to = in->get<NodeId>();
  static_cast<void>(in->get<std::uint16_t>());
  receipt.received = in->get<std::uint64_t>();
  receipt.kept = in->get<std::uint64_t>();
  receipt.record_end_ns = in->get<Nanoseconds>();
  if (receipt.to != self) return std::nullopt;
  return receipt;
}

}  // namespace driftlock::cluster
