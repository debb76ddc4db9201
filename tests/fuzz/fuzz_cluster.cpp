// Fuzz target: what nodes of a cluster read from each other and from etcd. The first byte chooses
// the decoder, and whether the rest is given a header that passes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "src/base/assert.hpp"
#include "src/cluster/inquiries.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/records/identity.hpp"
#include "src/cluster/records/node_record.hpp"
#include "src/cluster/records/peer_message.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/cluster/records/slot_map.hpp"
#include "src/cluster/records/table_message.hpp"
#include "src/cluster/records/wait_list.hpp"

using namespace driftlock;

namespace {

std::vector<std::uint8_t> authentic(std::span<const std::uint8_t> records) {
  const std::size_t count = 1 + std::min(records.size() / wire::kRecordBytes, wire::kOpsMax - 1);
  std::vector<std::uint8_t> bytes(wire::datagram_bytes(count));
  wire::Header header;
  header.kind = wire::Kind::kTransfer;
  header.length = static_cast<std::uint16_t>(bytes.size());
  header.op_count = static_cast<std::uint8_t>(count);
  wire::store(bytes.data(), header);
  std::copy_n(records.begin(), std::min(records.size(), count * wire::kRecordBytes),
              bytes.begin() + sizeof(wire::Header));
  return bytes;
}

void read_datagram(std::span<const std::uint8_t> bytes) {
  if (!cluster::is_between_nodes(bytes)) return;
  static_cast<void>(cluster::read_peer_message(bytes, 1));
  static_cast<void>(cluster::read_roster_receipt(bytes, 1));
  if (const auto update = cluster::read_roster_update(bytes, 1)) {
    const auto again = cluster::read_roster_update(cluster::write(*update, {}), 1);
    DRIFTLOCK_ASSERT(again && again->slots == update->slots &&
                     again->entries.size() == update->entries.size());
  }
  if (const auto part = cluster::read_inquiry_part(bytes, 1)) {
    cluster::Inquiries inquiries(part->id - 1);
    inquiries.ask(part->peer, "question", true, 0);
    inquiries.received(*part, 0);
    if (const auto question = inquiries.next_question()) inquiries.answer(*question, part->bytes);
    for (const auto& out : inquiries.turn(0))
      DRIFTLOCK_ASSERT(cluster::is_between_nodes(cluster::write(out, 1, {})));
  }
  const auto table = cluster::read_table_message(bytes, 1);
  if (!table) return;
  for (const HandedClaim& holder : table->holders) {
    DRIFTLOCK_ASSERT(holder.key_length <= wire::kKeyBytesMax && holder.permits > 0);
  }
  // What was understood is written as it was read.
  const auto again = cluster::read_table_message(cluster::write(*table, {}), 1);
  DRIFTLOCK_ASSERT(again && again->slots == table->slots &&
                   again->holders.size() == table->holders.size());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::span<const std::uint8_t> rest{data + 1, size - 1};
  const std::string text{rest.begin(), rest.end()};
  switch (data[0] % 4) {
    case 0:
      read_datagram(rest);
      break;
    case 1:
      read_datagram(authentic(rest));
      break;
    case 2:
      if (const auto map = cluster::decode_slot_map(text); map.ok()) {
        const auto again = cluster::decode_slot_map(cluster::encode(map.value()));
        DRIFTLOCK_ASSERT(again.ok() && again.value() == map.value());
      }
      break;
    default:
      if (const auto identity = cluster::decode_identity(text); identity.ok()) {
        DRIFTLOCK_ASSERT(cluster::encode(identity.value()) == text);
      }
      for (const std::string& bytes : {text, "DLS1" + text}) {
        if (const auto hold = cluster::decode_stored_hold(bytes); hold.ok())
          DRIFTLOCK_ASSERT(cluster::decode_stored_hold(cluster::encode(hold.value())).ok());
      }
      if (const auto record = cluster::decode_node_record(text); record.ok()) {
        DRIFTLOCK_ASSERT(cluster::decode_node_record(cluster::encode(record.value())).ok());
      }
      break;
  }
  if (cluster::is_between_nodes({data, size})) {
    cluster::PeerWaits waits;
    waits.take({data, size}, 0);
    DRIFTLOCK_ASSERT(cluster::lasting_deadlocks(waits.all(0)).size() < wire::kOpsMax);
  }
  return 0;
}
