// Findings: reports about single clients, worded the same in every output: the client, what is
// unusual, since when, the affected locks and waiters, and the node's actions. Any control thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "src/lock/prediction_mode.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/predict/score.hpp"

namespace driftlock {

struct ClientFinding {
  enum class Kind : std::uint8_t {
    kSuspect,
    kClock,
    kOverlongHold,
    kRepeat,  // it grows as an earlier run did, which stepped down
    kPeers,   // it differs from the other runs of its program
    kWorkload,
  };

  Kind kind = Kind::kSuspect;
  std::uint64_t client_id = 0;
  std::uint64_t session_id = 0;
  std::string name;                // of its key; "client 7" without one
  std::string program;             // what it says of itself; may be empty
  std::string cause;               // one word: a feature, "clock", "overlong_hold" or "long_wait"
  std::string what;                // "silent for 2.1 s"
  Nanoseconds for_ns = 0;          // how long it has lasted; 0: unknown
  Nanoseconds predicted_ns = 0;    // the length that was expected of a hold; 0: none
  Nanoseconds clock_off_ns = 0;    // its clock minus the node's
  std::vector<std::string> locks;  // the first few that it holds, those with waiters first
  std::uint32_t holds = 0;
  std::uint32_t waiters = 0;
  bool lacks_successor = false;    // it is failing, and no waiter would do better
  std::string done;                // the node's actions
  std::optional<Warning> warning;  // if that is what the finding tells

  // "backup-3 silent for 2.1 s, holds w0, 1 waits; asked to renew twice, no answer"
  [[nodiscard]] std::string sentence() const;
};

// When a hold began at another node, by the history. kNever if it began here, or is not recorded.
using MovedHoldBegan = std::function<Nanoseconds(std::uint16_t namespace_id, std::string_view key,
                                                 std::uint64_t token)>;

// Findings for the noted sessions among `scores`, and for all sessions whose clock is off or whose
// hold lasts ten times as long as predicted. Suspects come first. Texts are printable.
[[nodiscard]] std::vector<ClientFinding> find_findings(const Lcores& lcores,
                                                       std::span<const ClientScore> scores,
                                                       PredictionMode mode,
                                                       const MovedHoldBegan& began);

}  // namespace driftlock
