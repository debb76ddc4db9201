#include "src/wire/slots.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace driftlock {

LockPrint print_of(const LockKey& name) {
  const SlotInput input(name);
  return static_cast<LockPrint>(XXH3_64bits(input.bytes.data(), input.size));
}

[[gnu::flatten]] std::uint16_t slot_of(const LockKey& name) {
  return slot_of(print_of(name));
}

}  // namespace driftlock
