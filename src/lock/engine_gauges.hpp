// EngineGauges: an Engine's metrics. writer: the lcore; readers: any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "src/base/counter.hpp"
#include "src/lock/failover/client_times.hpp"

namespace driftlock {

// Fields are current counts unless marked as totals.
struct EngineGauges {
  Counter sessions_active;
  Counter sessions_wide;
  Counter locks_in_use;
  Counter waiters;
  Counter pooled_claims;  // waiters, and further holders of shared locks
  Counter holders;
  Counter kept;                     // holds that are kept or have a value
  Counter sessions_expired;         // total: leases that ran out
  Counter sessions_died;            // total: ended by an agent's report
  Counter sessions_withdrawn;       // total: ended because their client's key was withdrawn
  Counter sessions_of_former_keys;  // when the keys were last read
  Counter sessions_in_clear;        // counted when the keys were last read
  Counter unknown_epoch;  // of an incarnation that a client knows and this node does not; 0: none
  // Total: renewals that show that a client hears this node. See Leases::note_renewal().
  Counter answers_arrived;
  Counter grants_pushed;       // total: grants to waiters
  Counter reclaims;            // total: locks reclaimed after a restart
  Counter holds_resumed;       // total: after a suspension
  Counter holds_not_resumed;   // total: suspended holds that yielded or ran out of time
  Counter holds_unresumable;   // total: see ResumeTable::unresumable()
  Counter holds_repaired;      // total: holds on which a client and this node disagreed
  Counter take_overs;          // total: locks taken from their holders under the policy `fence`
  Counter revocations;         // of these, by the predictor's order
  Counter passed_over;         // total: waiters of suspect sessions that were overtaken
  Counter advances;            // early grants not known to be used
  Counter advances_made;       // total: early grants
  Counter advances_used;       // total: of these, used by their session
  Counter advances_crossed;    // total: of these, that met a request under way
  Counter advances_recalled;   // total: that another asked for
  Counter advances_returned;   // total: given back unused
  Counter advances_expired;    // total: run out unused
  Counter places_kept;         // queue places reserved for locks about to be contended
  Counter lock_events_lost;    // total
  Counter tokens_used;         // of the 2^40 that one epoch has
  Counter ready;               // 0 while leases of the previous incarnation may run
  Counter ready_after_tai_ns;  // until then; 0: there are none
  Counter any_lock_tai_ns;     // until then, those leases hold up more than some named locks
  ClientTimes hearing;         // of the renewals that answers_arrived has counted
  ClientTimes arrivals;        // of opens and renewals
};

// The owner that a client last said it cannot reach (endpoint_word()), and how many have said so.
struct Unreachable {
  std::atomic<std::uint64_t> owner{0};
  std::atomic<std::uint64_t> reporter{0};  // that client's Reporter::word
  Counter reports;
};

}  // namespace driftlock
