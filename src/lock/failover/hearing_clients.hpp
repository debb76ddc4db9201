// Forwards to the new location and name, so that older programs still compile.
#pragma once

#include "src/lock/failover/client_times.hpp"

namespace driftlock {

class HearingClients : public ClientTimes {
 public:
  [[nodiscard]] Nanoseconds answered_at(Reporter reporter) const { return last_of(reporter); }
};

}  // namespace driftlock
