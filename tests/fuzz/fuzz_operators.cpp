// Fuzz target: what comes from operators. The input is read as the shared settings, plain and
// sealed, as the file of rotated keys, and as the bytes of a connection to admin.address.
#include <sodium.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>

#include "hw/os/descriptor.hpp"
#include "hw/tls/tls_link.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/settings/tenants.hpp"

using namespace driftlock;

namespace {

constexpr SecretKey kKey{{1, 2, 3, 4}};

// Whatever settings are accepted, an engine can be made from them.
void read_settings(std::string_view text) {
  DRIFTLOCK_ASSERT(!SharedSettings::unseal(text, {kKey}).ok());
  const Result<SharedSettings> settings = SharedSettings::decode(text);
  if (!settings.ok()) return;
  DRIFTLOCK_ASSERT(SharedSettings::unseal(settings->seal(kKey), {kKey}).value() ==
                   settings.value());
  static const Options options = default_options();
  const Tenants tenants = Tenants::resolve(options, {{1, "of the file", kKey}}, settings.value());
  const Keyring keyring(tenants.accepted_keys());
  for (const auto& [id, key] : tenants.keys)
    DRIFTLOCK_ASSERT((keyring.find(id) == nullptr) == key.is_revoked);
  const NamespaceTable rules(tenants.namespace_options(options), 1);
}

void read_rotated_keys(std::string_view text) {
  const Result<RotatedKeys> keys = RotatedKeys::decode(text);
  if (keys.ok()) DRIFTLOCK_ASSERT(RotatedKeys::decode(keys->encode())->keys == keys->keys);
}

// No bytes that were fixed beforehand make a connection, not even those of a genuine one.
void read_connection(std::string_view bytes) {
  std::array<int, 2> ends{};
  DRIFTLOCK_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
  const Descriptor node(ends[0]);
  const Descriptor stranger(ends[1]);
  static_cast<void>(send(stranger.get(), bytes.data(), bytes.size(), 0));
  const auto link = TlsLink::as_node(node.get(), [](const std::string&) { return kKey; });
  std::array<char, TlsLink::kRecordBytesMax> buffer;
  DRIFTLOCK_ASSERT(link->receive(buffer) < 0 && !link->is_established());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  DRIFTLOCK_ASSERT(sodium_init() >= 0);
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  read_settings(input);
  read_rotated_keys(input);
  read_connection(input);
  return 0;
}
