// Changes a Backup before it is restored: to other addresses, or into a copy for a drill. Every
// machine computes the same result from the same backup and words, so the machines need not talk.
#pragma once

#include <string>
#include <vector>

#include "src/node/config/options.hpp"
#include "src/node/settings/backup.hpp"

namespace driftlock {

// The options that differ from their defaults, in TOML, and the reverse.
[[nodiscard]] std::string configuration_of(const Options& options);
[[nodiscard]] Result<Options> options_in(const std::string& configuration);

// Replaces addresses in the options of all nodes. Each move is OLD=NEW.
[[nodiscard]] Result<Backup> relocated(Backup backup, const std::vector<std::string>& moves);
// Sets options, each section.key=value, at all nodes.
[[nodiscard]] Result<Backup> reconfigured(Backup backup,
                                          const std::vector<std::string>& assignments);

// Gives `moved` another cluster name and other secrets, so that neither the original's nodes nor
// its own etcd accept the copy. An Error if `moved` still names a machine of the original, or if
// this machine is one.
[[nodiscard]] Result<Backup> copy_for_drill(Backup moved, const Backup& original);

}  // namespace driftlock
