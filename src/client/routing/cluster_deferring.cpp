// ClusterCore: deferred operations enter their sessions as request slots become free. A long queue
// costs less here than in an Outbox, which indexes each operation in several ways.
//
// Invariant: sessions get operations in the order in which the program began them.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {

std::optional<OperationId> ClusterCore::defer(const Operation& operation, Nanoseconds local_ns) {
  if (closing_ || limits_.has_ending()) return std::nullopt;
  routed_.defer(routed_.add(++last_id_, operation, local_ns));
  return last_id_;
}

Nanoseconds ClusterCore::deferred_until_ns() const {
  Nanoseconds until_ns = routed_.deferred_since_ns();
  for (const auto& link : links_) until_ns = std::max(until_ns, link->core().expects_room_by_ns());
  return until_ns;
}

// Dispatches about one datagram for each session. False if nothing was dispatched.
bool ClusterCore::feed_sessions(const LocalTime& now) {
  std::size_t count = 0;
  for (; count < links_.size() * wire::kOpsSentMax; ++count) {
    if (!routed_.has_deferred() || now.local_ns < deferred_until_ns()) break;
    dispatch(routed_.take_deferred(), now, Sending::kAtOnce);
  }
  return count != 0;
}

void ClusterCore::dispatch_deferred(const LocalTime& now) {
  while (routed_.has_deferred()) dispatch(routed_.take_deferred(), now);
}

}  // namespace driftlock::client
