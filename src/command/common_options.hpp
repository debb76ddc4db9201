// What each command makes of the options that all commands accept. Invariant: an option on the
// command line is used or refused, unless it cannot change what the command does.
#pragma once

#include <string>
#include <vector>

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

struct TypedLine {
  std::string command;
  std::string action;                // its subcommand or first argument; may be empty
  std::vector<std::string> options;  // the long names of the common options and the command's
};

// Whether the command asks `server` about locks of one namespace.
[[nodiscard]] bool names_locks_at_server(const TypedLine& line);
// The exit code for a mistake in its options or settings.
[[nodiscard]] int usage_code(const TypedLine& line);

// Returns kExitOk if the command may run; else it has reported why not.
[[nodiscard]] int check_common_options(const TypedLine& line, const Settings& settings,
                                       const Report& report);

}  // namespace driftlock::cli
