// What every subcommand of `driftlock` is told, by options, environment or
// /etc/driftlock/client.toml, in this order of precedence; and its exit codes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "hw/client/settings_file.hpp"
#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cli {

// Exit codes; docs: src/command/driftlock.1.
inline constexpr int kExitOk = 0;
inline constexpr int kExitRefused = 1;      // busy, the wait timed out, not held
inline constexpr int kExitUsage = 2;        // options, configuration, keys
inline constexpr int kExitUnreachable = 3;  // no answer from the node, or it refuses a session
inline constexpr int kExitLost = 4;         // the lease was lost while the lock was held
inline constexpr int kExitOutput = 5;       // standard output cannot be written
// `run` leaves the low numbers to its command, as timeout(1) and env(1) do.
inline constexpr int kExitRunLost = 123;
inline constexpr int kExitRunRefused = 124;  // another has the lock
inline constexpr int kExitRunFailed = 125;
inline constexpr int kExitRunNotExecutable = 126;
inline constexpr int kExitRunNotFound = 127;
inline constexpr int kExitSignal = 128;

// Where a setting comes from, in rising precedence.
enum class Origin : std::uint8_t { kDefault, kFile, kEnvironment, kOption };

struct Settings {
  std::string server = kUsualServer;  // or several of a cluster, separated by commas
  std::string key_file = "/etc/driftlock/client.key";
  std::optional<std::uint64_t> client_id;
  std::uint16_t namespace_id = 0;
  bool has_namespace = false;  // the user has named one; false for the default
  Nanoseconds timeout_ns = 5 * kSecond;
  bool has_timeout = false;  // the user has given --timeout
  std::string admin = "/run/driftlock/admin.sock";
  Origin server_origin = Origin::kDefault;
  Origin admin_origin = Origin::kDefault;
  bool has_chosen_file = false;  // by --config or DRIFTLOCK_CONFIG
  bool timeout_behind = false;   // --timeout follows the subcommand
  bool json = false;

  std::string tell;  // what nodes are told of this program: see hw/client/process_description.hpp
  std::string description;           // for people who ask who has the lock
  std::string usual_description;     // from the settings file
  std::string program;               // run: what it runs
  int process = 0;                   // run: what the user has started
  std::vector<std::string> command;  // the words that belong to a job or to a clock tool
};

// Settings that the file states replace the defaults.
void take_settings(const SettingsFile& file, Settings& settings);

// "2.5", "500ms", "10s", "5m", "1h"; "forever".
[[nodiscard]] Result<Nanoseconds> parse_duration(const std::string& text);

}  // namespace driftlock::cli
