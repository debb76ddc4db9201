// Identity: tells one incarnation of a node from every other, whatever was copied, restored or
// lost. Two random numbers: `home` lies in the state directory and is drawn anew if that is found
// in another place, `start` is drawn at every start. A plain value. Written to the coordinator when
// a node joins; every later write is conditional on it being unchanged.
//
// Invariant: if two identities have one home, the incarnation of the older one has ended: no two
// processes live in one state directory at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "src/base/result.hpp"

namespace driftlock::cluster {

struct Identity {
  std::uint64_t home = 0;  // both 0: written by a version without identities
  std::uint64_t start = 0;
  [[nodiscard]] bool known() const { return home != 0 || start != 0; }
  friend bool operator==(const Identity&, const Identity&) = default;
};

[[nodiscard]] std::string encode(const Identity& identity);
[[nodiscard]] Result<Identity> decode_identity(std::string_view bytes);

}  // namespace driftlock::cluster
