// StrayHolds: the check that no node keeps a lock for a live session whose program does not hold
// it. A hold is stray if its client has nothing left to send, and goes on renewing it. A repair by
// the client counts too, so that its audit hides no bug.
#pragma once

#include <map>
#include <memory>
#include <span>

#include "src/lock/engine.hpp"
#include "tests/sim/simulator/client.hpp"

namespace driftlock::sim {

class StrayHolds {
 public:
  // `steps_ns` is the sum of the steps that the node has found in its clock.
  void check(const Engine& engine, Nanoseconds steps_ns,
             std::span<const std::unique_ptr<SimClient>> clients, Events& events) {
    const bool has_stepped = std::exchange(steps_ns_, steps_ns) != steps_ns;
    if (engine.gauges().holds_repaired.read() != 0)
      events.violate("repair", "a client and its node disagreed about a hold");
    const LockTable& locks = engine.locks();
    static_cast<void>(engine.visit_locks(0, locks.locks_max(), [&](std::uint32_t lock) {
      // A former owner keeps a frozen copy of what it has handed over, until it sees the new map.
      if (engine.ownership().duty_of_lock(lock).state != DutyState::kServed) return;
      for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
        const Claim& claim = locks.claim(i);
        const Session& session = engine.sessions().at(claim.session);
        const std::uint64_t client = session.client_id - 1;
        if (claim.granted_early() || client >= clients.size()) continue;
        if (!clients[client]->has_forgotten(claim.token)) continue;
        Suspect& suspect = suspects_[{session.id, std::uint64_t{claim.token}}];
        if (std::exchange(suspect.lease_end_ns, session.lease_end_ns) == session.lease_end_ns)
          continue;
        if (has_stepped) continue;  // the node has moved all lease ends with its clock
        if (++suspect.renewals <= kLateRenewalsMax) continue;
        events.violate("stray", "client " + std::to_string(client) + " renews token " +
                                    std::to_string(claim.token) + ", which it does not hold");
      }
    }));
  }

 private:
  // Delayed requests of a session that its client has left still extend the lease.
  static constexpr int kLateRenewalsMax = 4;
  struct Suspect {
    Nanoseconds lease_end_ns = 0;
    int renewals = 0;
  };
  Nanoseconds steps_ns_ = 0;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Suspect> suspects_;  // by session and token
};

}  // namespace driftlock::sim
