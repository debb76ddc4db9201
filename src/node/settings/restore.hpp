// `driftlockd --restore`: writes a Backup into the files of a node that does not run.
//
// Invariant: what the node still has is not lost. Settings, kept locks and epochs are merged, and a
// file that is replaced keeps a copy. So a restore may be repeated.
#pragma once

#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/node/config/options.hpp"

namespace driftlock {

struct RestoreOrder {
  std::string backup;  // paths
  std::string configuration;
  std::vector<std::string> assignments;  // of --set
  std::uint16_t as_node = 0;             // whose configuration to write; 0: the file stays
  std::vector<std::string> moves;        // of --address
  bool is_copy = false;
  Nanoseconds unix_ns = 0;
  // Returns a message for each address in the options that this machine lacks.
  std::vector<std::string> (*check_addresses)(const Options&) = nullptr;
};

// Returns what was done, as lines for the operator.
[[nodiscard]] Result<std::string> restore_node(const RestoreOrder& order);

}  // namespace driftlock
