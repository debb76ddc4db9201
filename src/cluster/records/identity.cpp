#include "src/cluster/records/identity.hpp"

#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint32_t kIdentityMagic = 0x31494C44;  // "DLI1"

}  // namespace

std::string encode(const Identity& identity) {
  Writer writer;
  writer.put(kIdentityMagic).put(identity.home).put(identity.start);
  return writer.take();
}

Result<Identity> decode_identity(std::string_view bytes) {
  Reader reader(bytes);
  const bool known = reader.get<std::uint32_t>() == kIdentityMagic;
  Identity identity;
  identity.home = reader.get<std::uint64_t>();
  identity.start = reader.get<std::uint64_t>();
  if (!known || !reader.complete()) return Error{"this is not the identity of a driftlock node"};
  return identity;
}

}  // namespace driftlock::cluster
