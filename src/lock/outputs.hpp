// Outputs: what the engine has to tell besides its replies. Any part writes here. Owned by one
// lcore.
#pragma once

#include "src/lock/engine_gauges.hpp"
#include "src/lock/event_log.hpp"
#include "src/lock/namespace_times.hpp"
#include "src/lock/tables/losses.hpp"
#include "src/lock/tables/push_queue.hpp"

namespace driftlock {

struct Outputs {
  Outputs(Ledger& ledger, std::pmr::memory_resource* memory)
      : pushes(std::size_t{2} * ledger.options.locks.claims_max, memory),
        losses(ledger.options.sessions.sessions_max, ledger.options.locks.claims_max, memory),
        events(ledger.options.lock_events_max, ledger, gauges, memory) {}

  EngineGauges gauges;   // for metrics
  PushQueue pushes;      // for clients, at once
  Losses losses;         // for clients, at their next renewal
  EventLog events;       // for the forecast of contention
  NamespaceTimes times;  // for metrics
};

}  // namespace driftlock
