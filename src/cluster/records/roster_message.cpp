#include "src/cluster/records/roster_message.hpp"

#include <algorithm>

#include "src/cluster/records/bytes.hpp"
#include "src/cluster/records/peer_message.hpp"
#include "src/cluster/records/slot_bits.hpp"
#include "src/wire/generated/peer_records.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint8_t kUpdateOp = 11;
constexpr std::uint8_t kReceiptOp = 12;
constexpr std::uint16_t kAnyLock = 0xFFFF;  // in place of a count
constexpr std::size_t kBodyBytesMax = wire::kOpsSentMax * wire::kRecordBytes;
constexpr std::size_t kTrailerBytes =
    sizeof(RosterUpdate::map_version) + sizeof(RosterUpdate::awaited_from);
static_assert(sizeof(wire::RosterHead) + sizeof(wire::RosterEntryHead) +
                  kListedLocksMax * sizeof(LockPrint) + kTrailerBytes <=
              kBodyBytesMax);

std::size_t bytes_of(const RosterEntry& entry) {
  const std::size_t scope_words = entry.lease.any_lock ? 1 + entry.namespaces.size() : 0;
  return sizeof(wire::RosterEntryHead) + entry.locks.size() * sizeof(LockPrint) +
         scope_words * sizeof(std::uint16_t);
}

std::size_t bytes_of(const RosterUpdate& update) {
  std::size_t bytes = sizeof(wire::RosterHead) + kTrailerBytes;
  for (const auto& each : update.entries) bytes += bytes_of(each.second);
  return bytes;
}

template <typename Record>
std::vector<std::uint8_t> datagram_of(const Record& head, std::size_t bytes,
                                      const ClockReading& now) {
  const std::size_t records = (bytes + wire::kRecordBytes - 1) / wire::kRecordBytes;
  std::vector<std::uint8_t> datagram(wire::datagram_bytes(records));
  wire::store(datagram.data(), peer_header(head.from, 0, 0, records, now));
  wire::store(wire::record(datagram.data(), 0), head);
  return datagram;
}

// Empty if the datagram has another operation or receiver.
std::span<const std::uint8_t> body_of(std::span<const std::uint8_t> datagram, std::uint8_t op,
                                      NodeId self) {
  if (!is_between_nodes(datagram)) return {};
  const std::uint8_t* const body = wire::record(datagram.data(), 0);
  const auto head = wire::load<wire::PeerHead>(body);
  if (head.op != op || head.to != self) return {};
  return {body, datagram.size() - wire::datagram_bytes(0)};
}

// False if too few bytes are left.
template <typename Record>
bool take_record(std::span<const std::uint8_t>& body, Record& record) {
  if (body.size() < sizeof(Record)) return false;
  record = wire::load<Record>(body.data());
  body = body.subspan(sizeof(Record));
  return true;
}

bool take_entry(std::span<const std::uint8_t>& body, RosterUpdate& update) {
  wire::RosterEntryHead head;
  if (!take_record(body, head)) return false;
  RosterEntry& entry = update.entries.emplace_back(RosterPlace{head.place}, RosterEntry()).second;
  entry.lease.client_id = head.client_id;
  entry.lease.client_life = head.client_life;
  entry.lease.until_ns = head.until_ns;
  entry.lease.term_ns = head.term_ns;
  entry.lease.any_lock = head.locks == kAnyLock;
  for (std::size_t i = 0; !entry.lease.any_lock && i < head.locks; ++i) {
    if (!take_record(body, entry.locks.emplace_back())) return false;
  }
  return true;
}

// A count of 0 means all namespaces.
bool take_namespaces(std::span<const std::uint8_t>& body, RosterEntry& entry) {
  std::uint16_t count = 0;
  if (entry.lease.any_lock && !take_record(body, count)) return false;
  for (; count != 0; --count) {
    if (!take_record(body, entry.namespaces.emplace_back())) return false;
  }
  return true;
}

}  // namespace

bool RosterUpdate::has_room_for(const RosterEntry& entry) const {
  return bytes_of(*this) + bytes_of(entry) <= kBodyBytesMax;
}

std::vector<std::uint8_t> write(const RosterUpdate& update, const ClockReading& now) {
  wire::RosterHead head{.op = kUpdateOp,
                        .from = update.from,
                        .to = update.to,
                        .count = static_cast<std::uint16_t>(update.entries.size()),
                        .after = update.after,
                        .through = update.through,
                        .newest = update.newest,
                        .record_end_ns = update.record_end_ns,
                        .highest_epoch = update.slots.highest_epoch};
  store_slots(head.slots.data(), update.slots.slots);
  std::vector<std::uint8_t> datagram = datagram_of(head, bytes_of(update), now);
  std::uint8_t* next = wire::record(datagram.data(), 0) + sizeof(head);
  const auto put = [&next](const auto& record) {
    wire::store(next, record);
    next += sizeof(record);
  };
  for (const auto& [place, entry] : update.entries) {
    const ListedLease& lease = entry.lease;
    put(wire::RosterEntryHead{
        place, lease.client_id, lease.client_life, lease.until_ns, lease.term_ns,
        lease.any_lock ? kAnyLock : static_cast<std::uint16_t>(entry.locks.size())});
    std::ranges::for_each(entry.locks, put);
  }
  for (const auto& [place, entry] : update.entries) {
    if (!entry.lease.any_lock) continue;
    put(static_cast<std::uint16_t>(entry.namespaces.size()));
    std::ranges::for_each(entry.namespaces, put);
  }
  put(update.map_version);
  put(update.awaited_from);
  return datagram;
}

std::vector<std::uint8_t> write(const RosterReceipt& receipt, const ClockReading& now) {
  const wire::RosterAnswer answer{.op = kReceiptOp,
                                  .from = receipt.from,
                                  .to = receipt.to,
                                  .received = receipt.received,
                                  .kept = receipt.kept,
                                  .record_end_ns = receipt.record_end_ns};
  return datagram_of(answer, sizeof(answer), now);
}

std::optional<RosterUpdate> read_roster_update(std::span<const std::uint8_t> datagram,
                                               NodeId self) {
  std::span body = body_of(datagram, kUpdateOp, self);
  wire::RosterHead head;
  if (!take_record(body, head) || head.after > head.through || head.through > head.newest)
    return std::nullopt;
  RosterUpdate update;
  update.from = head.from;
  update.to = head.to;
  update.after = head.after;
  update.through = head.through;
  update.newest = head.newest;
  update.record_end_ns = head.record_end_ns;
  update.slots.highest_epoch = head.highest_epoch;
  update.slots.slots = load_slots(head.slots.data());
  for (std::size_t i = 0; i < head.count; ++i) {
    if (!take_entry(body, update)) return std::nullopt;
  }
  for (auto& [place, entry] : update.entries) {
    if (!take_namespaces(body, entry)) return std::nullopt;
  }
  if (!take_record(body, update.map_version) || !take_record(body, update.awaited_from))
    return std::nullopt;
  return update;
}

std::string encode_roster(std::span<const RosterUpdate> updates) {
  Writer writer;
  for (const RosterUpdate& update : updates) {
    const std::vector<std::uint8_t> datagram = write(update, {});
    writer.text(std::string(datagram.begin(), datagram.end()));
  }
  std::string bytes = writer.take();
  return bytes.size() <= kRecordedRosterBytesMax ? bytes : std::string();
}

std::vector<RosterUpdate> decode_roster(std::string_view bytes) {
  std::vector<RosterUpdate> updates;
  for (Reader reader(bytes); reader.left() != 0;) {
    const std::string piece = reader.text();
    const std::vector<std::uint8_t> datagram(piece.begin(), piece.end());
    std::optional<RosterUpdate> update = read_roster_update(datagram, 0);
    if (!update) return {};
    updates.push_back(*std::move(update));
  }
  return updates;
}

std::optional<RosterReceipt> read_roster_receipt(std::span<const std::uint8_t> datagram,
                                                 NodeId self) {
  std::span body = body_of(datagram, kReceiptOp, self);
  wire::RosterAnswer answer;
  if (!take_record(body, answer)) return std::nullopt;
  return RosterReceipt{.from = answer.from,
                       .to = answer.to,
                       .received = answer.received,
                       .kept = answer.kept,
                       .record_end_ns = answer.record_end_ns};
}

}  // namespace driftlock::cluster
