// Taking a lock from a terminal or a script: waiting for it and holding it with an ear for signals.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "src/base/result.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/run/hold_settings.hpp"
#include "src/command/run/readiness.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

struct Connection {
  std::unique_ptr<Client> client;
  int exit_code = kExitOk;  // why there is no client
  std::string message;
  Nanoseconds began_ns = 0;  // local time; --wait counts from then
};
// Every event of the session wakes `signals`.
[[nodiscard]] Connection connect(const HoldSettings& settings, Signals& signals,
                                 std::shared_ptr<client::WillKeeper> agent = {});
// For a command that holds no lock.
[[nodiscard]] inline Connection connect(const Settings& settings, Signals& signals) {
  HoldSettings defaults;
  static_cast<Settings&>(defaults) = settings;
  return connect(defaults, signals);
}

struct Taken {
  std::optional<Lock> lock;
  int exit_code = kExitOk;  // why there is no lock
  std::string reason;       // one word, for --json
  std::string message;
  bool from_terminal = false;       // interrupted by a key
  bool is_held_by_another = false;  // or may still be, after a restart or a failover
  bool may_pass = false;            // a later attempt may succeed
};
// Lasts for as long as the front is stopped. Returns a signal that ends the program, if one comes.
[[nodiscard]] std::optional<Signals::Arrived> pause_between_attempts(const HoldSettings& settings,
                                                                     Signals& signals);
// A limited wait, which has begun at the local time `began_ns`, covers every failure that may pass.
[[nodiscard]] Taken take(Client& client, const HoldSettings& settings, Signals& signals,
                         const Report& report, Nanoseconds began_ns,
                         const Readiness* readiness = nullptr);

// Says who has the lock now. Call it after the release.
void report_step_down(Client& client, const HoldSettings& settings, const std::string& cause,
                      const Report& report);

// For the answers of kept.hpp.
[[nodiscard]] inline bool is_stored(const Result<wire::Reply>& answer) {
  return answer.ok() && answer->status == wire::Status::kOk;
}
// The exit code and the message for such an answer that is not stored. `what` begins the message.
[[nodiscard]] Taken not_stored(const std::string& what, const Result<wire::Reply>& answer);

// Describes a holder or waiter in words.
[[nodiscard]] std::string describe_claimant(const Claimant& claimant);

// Reports why a Client's question has failed, and returns the exit code.
[[nodiscard]] int fail_question(const Report& report, const Error& error);

}  // namespace driftlock::cli
