#include "src/node/state/left_holds.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "src/base/text_hash.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/node/state/state_file.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {
namespace {

// The file has the magic, the epoch, the slots, and a hash of all that. A slot is its number, the
// number of its holders, and the holders.
constexpr std::uint32_t kHoldsMagic = 0x314C4C44;  // "DLL1"
constexpr const char* kHoldsFile = "holds";

void put_claim(const HandedClaim& claim, cluster::Writer& writer) {
  writer.put(claim.client_id).put(claim.token).put(claim.former_token).put(claim.end_s);
  writer.put(claim.permits).put(claim.permits_max).put(claim.namespace_id);
  writer.text({reinterpret_cast<const char*>(claim.key.data()), claim.key_length});
}

bool get_claim(cluster::Reader& reader, HandedClaim& claim) {
  claim.client_id = reader.get<std::uint64_t>();
  claim.token = reader.get<std::uint64_t>();
  claim.former_token = reader.get<std::uint64_t>();
  claim.end_s = reader.get<std::uint32_t>();
  claim.permits = reader.get<std::uint16_t>();
  claim.permits_max = reader.get<std::uint16_t>();
  claim.namespace_id = reader.get<std::uint16_t>();
  const std::string key = reader.text();
  if (key.empty() || key.size() > claim.key.size()) return false;
  claim.key_length = static_cast<std::uint8_t>(key.size());
  std::ranges::copy(key, claim.key.begin());
  return claim.permits != 0 && claim.permits <= claim.permits_max;
}

LeftHolds decode_left_holds(std::string_view bytes, std::uint32_t epoch) {
  if (bytes.size() < sizeof(std::uint64_t)) return {};
  const std::string_view body = bytes.substr(0, bytes.size() - sizeof(std::uint64_t));
  cluster::Reader reader(body);
  if (cluster::Reader(bytes.substr(body.size())).get<std::uint64_t>() !=
          TextHash().add(body).value() ||
      reader.get<std::uint32_t>() != kHoldsMagic || reader.get<std::uint32_t>() != epoch) {
    return {};
  }
  LeftHolds holds;
  while (reader.left() != 0) {
    const auto slot = reader.get<std::uint16_t>();
    std::vector<HandedClaim>& holders = holds[slot];
    for (auto count = reader.get<std::uint32_t>(); count != 0; --count) {
      if (!get_claim(reader, holders.emplace_back())) return {};
    }
    if (reader.failed() || slot >= kSlotCount) return {};
  }
  return holds;
}

}  // namespace

Status write_left_holds(const std::string& directory, std::uint32_t next_epoch,
                        const LeftHolds& holds) {
  cluster::Writer writer;
  writer.put(kHoldsMagic).put(next_epoch);
  for (const auto& [slot, holders] : holds) {
    writer.put(slot).put(static_cast<std::uint32_t>(holders.size()));
    for (const HandedClaim& claim : holders) put_claim(claim, writer);
  }
  const std::string body = writer.take();
  const std::string hash = cluster::Writer().put(TextHash().add(body).value()).take();
  return replace_file(directory, kHoldsFile, body + hash, 0600);
}

LeftHolds take_left_holds(const std::string& directory, std::uint32_t epoch) {
  const std::string path = directory + "/" + kHoldsFile;
  std::ifstream file(path, std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  unlink(path.c_str());
  unlink((path + ".new").c_str());
  return decode_left_holds(bytes, epoch);
}

}  // namespace driftlock
