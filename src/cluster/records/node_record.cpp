#include "src/cluster/records/node_record.hpp"

#include <algorithm>

#include "src/cluster/records/bytes.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint32_t kRecordMagic = 0x324E4C44;  // "DLN2"
constexpr std::uint8_t kPlainKept = 1;
constexpr std::uint8_t kSealsKept = 2;

// Release 0.2.0 refuses a longer record. So further fields follow the name, which has no blanks, in
// hexadecimal digits.
constexpr std::string_view kMoreMark = " more=";
constexpr std::string_view kIpv6Mark = " ipv6=";
constexpr std::array kIpv6Fields{&NodeRecord::ipv6, &NodeRecord::peer_ipv6,
                                 &NodeRecord::gossip_ipv6};

// Nothing where all of them are 0.
std::string appendix(std::string_view mark, const std::string& bytes) {
  if (bytes.find_first_not_of('\0') == std::string::npos) return "";
  return std::string(mark) + to_hex(bytes);
}

// Takes the last one off the name and has it read. False where it is damaged.
template <typename Read>
bool take_appendix(std::string& name, std::string_view mark, const Read& read) {
  const std::size_t found = name.find(mark);
  if (found == std::string::npos) return true;
  const std::optional<std::string> bytes = from_hex(name.substr(found + mark.size()));
  if (!bytes) return false;
  name.resize(found);
  Reader reader(*bytes);
  return read(reader);
}

std::string long_name(const NodeRecord& record) {
  Writer more;
  more.put(record.standing_ns).put(record.start).put(static_cast<std::uint8_t>(record.keys.size()));
  for (const std::uint32_t key : record.keys) more.put(key);
  more.put(record.majority).put(record.seals_kept ? kSealsKept : kPlainKept);
  more.put(record.written_ns).put(record.shift_ns).put(record.spread_ns).put(record.tokens_end);
  if (!record.roster.empty()) more.text(record.roster);
  Writer ipv6;
  for (const auto field : kIpv6Fields) {
    for (const std::uint8_t byte : record.*field) ipv6.put(byte);
  }
  return record.name + appendix(kMoreMark, more.take()) + appendix(kIpv6Mark, ipv6.take());
}

bool shorten_name(NodeRecord& record) {
  const auto read_ipv6 = [&record](Reader& reader) {
    for (const auto field : kIpv6Fields) {
      for (std::uint8_t& byte : record.*field) byte = reader.get<std::uint8_t>();
    }
    return reader.complete();
  };
  const auto read_more = [&record](Reader& reader) {
    record.standing_ns = reader.get<Nanoseconds>();
    record.start = reader.get<std::uint64_t>();
    record.keys.resize(reader.get<std::uint8_t>());
    for (std::uint32_t& key : record.keys) key = reader.get<std::uint32_t>();
    if (reader.left() != 0) record.majority = reader.get<std::uint16_t>();
    if (reader.left() != 0) record.seals_kept = reader.get<std::uint8_t>() >= kSealsKept;
    for (Nanoseconds* const field : {&record.written_ns, &record.shift_ns, &record.spread_ns}) {
      if (reader.left() != 0) *field = reader.get<Nanoseconds>();
    }
    if (reader.left() != 0) record.tokens_end = reader.get<std::uint64_t>();
    if (reader.left() != 0) record.roster = reader.text();
    // A later version may add fields.
    return !reader.failed() && record.standing_ns >= 0 && record.spread_ns >= 0 &&
           record.shift_ns != kLongAgo;
  };
  return take_appendix(record.name, kIpv6Mark, read_ipv6) &&
         take_appendix(record.name, kMoreMark, read_more);
}

}  // namespace

bool NodeRecord::shares_keys_with(const NodeRecord& other) const {
  if (keys.empty() || other.keys.empty()) return true;
  return std::ranges::count(keys, other.keys.front()) != 0 &&
         std::ranges::count(other.keys, keys.front()) != 0;
}

// The stored end is that of the standing, which is the later one.
std::string encode(const NodeRecord& record) {
  Writer writer;
  writer.put(kRecordMagic).put(record.id).text(long_name(record));
  writer.put(record.ipv4).put(record.udp_port);
  writer.put(record.shards).put(record.peer_ipv4).put(record.peer_port);
  writer.put(record.gossip_ipv4).put(record.gossip_port);
  writer.put(static_cast<std::uint8_t>(record.state)).put(record.incarnation);
  writer.put(record.stands_until()).put(record.horizon_tai_ns).put(record.grace_ns);
  writer.put(record.confirmed_revision);
  return writer.take();
}

Result<NodeRecord> decode_node_record(std::string_view bytes) {
  Reader reader(bytes);
  if (reader.get<std::uint32_t>() != kRecordMagic)
    return Error{"this is no node record of driftlock's"};
  NodeRecord record;
  record.id = reader.get<NodeId>();
  record.name = reader.text();
  record.ipv4 = reader.get<std::uint32_t>();
  record.udp_port = reader.get<std::uint16_t>();
  record.shards = reader.get<std::uint16_t>();
  record.peer_ipv4 = reader.get<std::uint32_t>();
  record.peer_port = reader.get<std::uint16_t>();
  record.gossip_ipv4 = reader.get<std::uint32_t>();
  record.gossip_port = reader.get<std::uint16_t>();
  record.state = static_cast<NodeState>(reader.get<std::uint8_t>());
  record.incarnation = reader.get<std::uint32_t>();
  record.lease_end_tai_ns = reader.get<Nanoseconds>();
  record.horizon_tai_ns = reader.get<Nanoseconds>();
  record.grace_ns = reader.get<Nanoseconds>();
  record.confirmed_revision = reader.get<std::int64_t>();
  const bool sound = shorten_name(record) && record.id != 0 && record.shards != 0 &&
                     (record.state == NodeState::kUp || record.state == NodeState::kDraining);
  if (!reader.complete() || !sound) return Error{"the node record is damaged"};
  record.lease_end_tai_ns = saturating_add(record.lease_end_tai_ns, -record.standing_ns);
  return record;
}

}  // namespace driftlock::cluster
