// What every subcommand of `driftlock` is told, by options, environment or
// /etc/driftlock/client.toml, in this order of precedence; and its exit codes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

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

struct Settings {
  std::string server = "127.0.0.1:4780";  // or several of a cluster, separated by commas
  std::string key_file = "/etc/driftlock/client.key";
  std::optional<std::uint64_t> client_id;
  std::uint16_t namespace_id = 0;
  bool has_namespace = false;  // the user has named one; false for the default
  Nanoseconds timeout_ns = 5 * kSecond;
  std::string admin = "/run/driftlock/admin.sock";
  bool timeout_behind = false;  // --timeout follows the subcommand
  bool json = false;

  std::string tell;  // what nodes are told of this program: see hw/client/process_description.hpp
  std::string description;  // for people who ask who has the lock
  std::string program;      // run: what it runs
  int process = 0;          // run: what the user has started

  std::string key;
  Nanoseconds wait_ns = kNever;
  Nanoseconds half_width_ns = kNever;  // for `clock wait`
  Nanoseconds term_ns = 0;
  Nanoseconds lock_delay_ns = 0;
  std::uint64_t token = 0;  // force-release: of the holder meant; 0: all
  std::string mode;         // predict, log-level: to set; empty: to ask
  bool shared = false;
  std::uint16_t permits_max = 0;  // a semaphore of that size
  std::uint16_t permits = 1;
  bool detach = false;
  Nanoseconds grace_ns = kSecond;
  Nanoseconds hold_max_ns = 0;
  // The signal for the command if a node asks it to step down; 0: none. If unset, `lead` ends its
  // command.
  std::optional<int> step_down_signal;
  // The option --children. If it is unset, `run` waits for them and `lead` stops them.
  enum class Children : std::uint8_t { kWait, kStop, kLeave };
  std::optional<Children> children;
  bool cut_off = false;  // the kernel drops the job's packets once the lease is over
  std::vector<std::string> command;
  bool lead = false;   // run: compete for the lock again after losing the lease
  std::string prefix;  // for `holders`
  std::string of_client;
  std::string of_host;
  std::string search;
  bool local = false;    // ask this node alone
  std::string at;        // for `history`
  std::string add_to;    // for `keygen`
  bool encrypts = true;  // for `keygen`
  std::uint32_t skip = 0;
  std::uint32_t limit = 100;
  std::uint32_t count = 5;
  bool clocks = false;  // for `cluster`
  bool waiting = false;
  bool by_protocol = false;
  bool watch = false;
  bool once = false;
  Nanoseconds interval_ns = kSecond;  // between two polls or reports
  std::string name = "client";        // for `keygen`

  // For `probe` and `agent`.
  std::string socket;
  bool run_queue = true;
  std::string interface;
  std::string hook = "tc";
  std::string ports = "4780";
  std::uint32_t rounds = 0;  // 0: without end
  bool watch_only = false;
  std::vector<std::string> words;  // cluster: what to do, and with what
};

// Settings that the file states replace the defaults. A file that is not there states nothing,
// unless it was named by the user (`required`).
[[nodiscard]] Status load_settings(const std::string& path, bool required, Settings& settings);

// "2.5", "500ms", "10s", "5m", "1h"; "forever".
[[nodiscard]] Result<Nanoseconds> parse_duration(const std::string& text);

}  // namespace driftlock::cli
