// LeftHolds: the holders that a single node leaves to its next incarnation at an orderly end, in
// the file `holds`. It lists every holder of each slot that has a long lease. The next incarnation
// takes them in as after a hand-over, and need not close those slots until the leases end. If the
// file is missing or cannot be used, the slots stay closed. Owned by the main thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock {

using LeftHolds = std::map<std::uint16_t, std::vector<HandedClaim>>;  // by slot

// `next_epoch`: of the only incarnation that may use them.
[[nodiscard]] Status write_left_holds(const std::string& directory, std::uint32_t next_epoch,
                                      const LeftHolds& holds);
// Removes the file. Empty unless the file is whole, and was written for `epoch`.
[[nodiscard]] LeftHolds take_left_holds(const std::string& directory, std::uint32_t epoch);

}  // namespace driftlock
