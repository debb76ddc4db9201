// The duties of an engine: which slots to serve, under which epoch, and who owns the
// others. Built by the cluster thread, handed to the lcore by a task between two bursts, and
// immutable until replaced.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "src/base/time.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

enum class DutyState : std::uint8_t {
  kForeign,  // another's: answered kWrongOwner
  kServed,   // while `latest` is before Engine::serve_until()
  kMoving,   // being handed over: answered kMoving
};

struct SlotDuty {
  DutyState state = DutyState::kForeign;
  // The owner before gave its table: its holders are known. Else nothing fresh is granted until
  // `earliest` is past leases_until.
  bool handed_over = false;
  std::uint32_t epoch = 0;
  // Leases of the owners before end here at the latest; reclaims are taken until then.
  Nanoseconds leases_until_tai_ns = kLongAgo;
  std::uint64_t owner = 0;  // wire::endpoint_word() of the owner; 0 = unknown
  // Earlier owners may have stored kept locks. Nothing fresh is granted until they are loaded.
  bool awaits_kept = false;
  // If not 0, the slot's tokens come from lanes, and no former owner has given this one.
  std::uint64_t first_token = 0;

  // False for the tokens of former owners.
  [[nodiscard]] bool may_have_given(std::uint64_t token) const {
    return token >= (first_token != 0 ? first_token : first_token_of(epoch));
  }
  friend bool operator==(const SlotDuty&, const SlotDuty&) = default;
};

struct Duties {
  std::uint32_t version = 0;   // of the map, its low 32 bits; 0: there is none
  std::uint64_t own_word = 0;  // this lcore as the map names owners; 0: unknown
  std::array<SlotDuty, kSlotCount> slots;
  TokenPace pace;
  std::vector<std::uint8_t> map_bytes;  // what clients fetch: docs/protocol.md, "Slots"
  std::size_t ipv6_bytes = 0;           // at their end, for clients that ask with kWithIpv6
};

// A holder's claim on its way from one owner to the next.
struct HandedClaim {
  std::uint64_t client_id = 0;
  std::uint64_t token = 0;
  std::uint64_t former_token = 0;  // its client may know the hold by this one; 0: there is none
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint16_t namespace_id = 0;
  std::uint8_t key_length = 0;
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
  std::uint32_t end_s = 0;  // TAI, at which its lease is over at the latest; 0: not told

  [[nodiscard]] LockKey name() const { return {namespace_id, {key.data(), key_length}}; }
};

// Maps former tokens of imported holds to current ones: a client may have missed the answer to a
// conversion when its lock moved. Only the latest are kept; any other such client loses its lock.
class FormerTokens {
 public:
  void note(std::uint64_t former, std::uint64_t token) {
    if (former != 0) names_[next_++ % names_.size()] = {former, token};
  }
  // The token that replaced `token`, or `token` itself.
  [[nodiscard]] std::uint64_t newest(std::uint64_t token) const {
    const auto found = std::find_if(names_.begin(), names_.end(),
                                    [token](const Name& name) { return name.former == token; });
    return found == names_.end() ? token : found->token;
  }

 private:
  struct Name {
    std::uint64_t former = 0;
    std::uint64_t token = 0;
  };
  std::array<Name, 64> names_{};
  std::size_t next_ = 0;
};

}  // namespace driftlock
