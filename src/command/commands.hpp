// The table of commands, in the order of `driftlock --help`. For each row, one file defines
// add_NAME_command() with the command's options, help and action.
#pragma once

#include "src/command/command_syntax.hpp"

#define DRIFTLOCK_COMMANDS(ROW) \
  ROW(lock)                     \
  ROW(unlock)                   \
  ROW(keep)                     \
  ROW(run)                      \
  ROW(lead)                     \
  ROW(extend)                   \
  ROW(report)                   \
  ROW(status)                   \
  ROW(holders)                  \
  ROW(watch)                    \
  ROW(value)                    \
  ROW(list)                     \
  ROW(top)                      \
  ROW(clients)                  \
  ROW(history)                  \
  ROW(take_back)                \
  ROW(force_release)            \
  ROW(log_level)                \
  ROW(reload_keys)              \
  ROW(key)                      \
  ROW(namespace)                \
  ROW(backup)                   \
  ROW(predict)                  \
  ROW(cluster)                  \
  ROW(clock)                    \
  ROW(keygen)                   \
  ROW(probe)                    \
  ROW(agent)                    \
  ROW(ping)                     \
  ROW(dev)                      \
  ROW(doctor)                   \
  ROW(setup)

namespace driftlock::cli {

#define DRIFTLOCK_DECLARE(name) void add_##name##_command(CommandSyntax& parent);
DRIFTLOCK_COMMANDS(DRIFTLOCK_DECLARE)
#undef DRIFTLOCK_DECLARE

}  // namespace driftlock::cli
