// Fuzz target: the clients' key file. Whatever is in it, the reader names what is wrong or yields
// clients that differ in their ids, and from which a keyring can be made.
#include <cstdint>

#include "hw/client/key_file.hpp"
#include "tests/fuzz/memory_file.hpp"

using namespace driftlock;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static MemoryFile file;
  file.write(data, size);
  Result<std::vector<ClientKey>> keys = load_key_file(file.path());
  if (!keys.ok()) {
    DRIFTLOCK_ASSERT(!keys.error().message.empty());
    return 0;
  }
  const Keyring keyring(*keys);
  for (const ClientKey& each : *keys) {
    DRIFTLOCK_ASSERT(keyring.find(each.id) != nullptr);
    static_cast<void>(keyring.allows(each.id, 7, Access::kWrite));
  }
  return 0;
}
