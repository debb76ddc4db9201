// The table of commands, in the order of `driftlock --help`. For each row, one file defines
// add_NAME_command() with the command's options, help and action.
#pragma once

#include "src/command/command_syntax.hpp"

#define DRIFTLOCK_COMMANDS(ROW)  \
  ROW(kToLock, dev)              \
  ROW(kToLock, run)              \
  ROW(kToLock, lead)             \
  ROW(kToLock, lock)             \
  ROW(kToLock, unlock)           \
  ROW(kToLock, keep)             \
  ROW(kToLock, extend)           \
  ROW(kToLock, report)           \
  ROW(kToLook, list)             \
  ROW(kToLook, watch)            \
  ROW(kToLook, value)            \
  ROW(kToLook, ping)             \
  ROW(kToOperate, status)        \
  ROW(kToOperate, top)           \
  ROW(kToOperate, holders)       \
  ROW(kToOperate, clients)       \
  ROW(kToOperate, history)       \
  ROW(kToOperate, take_back)     \
  ROW(kToOperate, force_release) \
  ROW(kToOperate, key)           \
  ROW(kToOperate, namespace)     \
  ROW(kToOperate, backup)        \
  ROW(kToOperate, cluster)       \
  ROW(kToOperate, predict)       \
  ROW(kToOperate, log_level)     \
  ROW(kToOperate, reload_keys)   \
  ROW(kToSetUp, doctor)          \
  ROW(kToSetUp, setup)           \
  ROW(kToSetUp, accept_nic)      \
  ROW(kToSetUp, keygen)          \
  ROW(kToSetUp, agent)           \
  ROW(kToSetUp, probe)           \
  ROW(kToSetUp, clock)

namespace driftlock::cli {

inline constexpr const char* kToLock = "Take locks, as a developer or in a script";
inline constexpr const char* kToLook = "Look at locks, with a client's key";
inline constexpr const char* kToOperate = "Operate the service";
inline constexpr const char* kToSetUp = "Set up and check a machine";

#define DRIFTLOCK_DECLARE(heading, name) void add_##name##_command(CommandSyntax& parent);
DRIFTLOCK_COMMANDS(DRIFTLOCK_DECLARE)
#undef DRIFTLOCK_DECLARE

}  // namespace driftlock::cli
