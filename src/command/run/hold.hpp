// Taking a lock from a terminal or a script: waiting for it and holding it with an ear for signals.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "src/base/result.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/settings.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

struct Connection {
  std::unique_ptr<Client> client;
  int exit_code = kExitOk;  // why there is no client
  std::string message;
};
// Every event of the session wakes `signals`.
[[nodiscard]] Connection connect(const Settings& settings, Signals& signals,
                                 std::shared_ptr<client::WillKeeper> agent = {});

struct Taken {
  std::optional<Lock> lock;
  int exit_code = kExitOk;  // why there is no lock
  std::string reason;       // one word, for --json
  std::string message;
  bool from_terminal = false;       // interrupted by a key
  bool is_held_by_another = false;  // or may still be, after a restart or a failover
};
[[nodiscard]] Taken take(Client& client, const Settings& settings, Signals& signals,
                         const Report& report);

// Describes a holder or waiter in words.
[[nodiscard]] std::string describe_claimant(const Claimant& claimant);

int lock_command(const Settings& settings, const Report& report);
int unlock_command(const Settings& settings, const Report& report);
int watch_command(const Settings& settings, const Report& report);
int agent_command(const Settings& settings, const Report& report);
int extend_command(const Settings& settings, const Report& report);
int run_command(const Settings& settings, const Report& report);
int ping_command(const Settings& settings, const Report& report);
int clock_command(const Settings& settings, const Report& report);
int status_command(const Settings& settings, const Report& report);
int holders_command(const Settings& settings, const Report& report);
int history_command(const Settings& settings, const Report& report);
int cluster_command(const Settings& settings, const Report& report);
int top_command(const Settings& settings, const Report& report);
int clients_command(const Settings& settings, const Report& report);
int force_release_command(const Settings& settings, const Report& report);
int log_level_command(const Settings& settings, const Report& report);
int reload_keys_command(const Settings& settings, const Report& report);
int predict_command(const Settings& settings, const Report& report);
int keygen_command(const Settings& settings, const Report& report);
int probe_command(const Settings& settings, const Report& report);

}  // namespace driftlock::cli
