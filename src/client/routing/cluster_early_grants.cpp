// ClusterCore: an early grant is taken from the session with its lock's owner.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {

std::optional<Completion> ClusterCore::take_advance(const Operation& operation,
                                                    const LocalTime& now) {
  if (links_.empty() || closing_ || routed_.has_deferred()) return std::nullopt;
  const Endpoint owner = owner_of(operation.name);
  const auto link = std::ranges::find_if(links_, [&](const auto& each) {
    return map_.version() == 0 ? each->core().is_open() : each->endpoint == owner;
  });
  if (link == links_.end()) return std::nullopt;
  std::optional<Completion> taken = (*link)->touch().take_advance(operation, now);
  if (!taken) return taken;
  taken->id = ++last_id_;
  limits_.take(operation, *taken, (*link)->core().hold_max_ns(), now.local_ns);
  return taken;
}

bool ClusterCore::expects_early_pushes() const {
  return options_.take_advances && std::ranges::any_of(links_, [](const auto& link) {
           return link->core().expects_early_pushes();
         });
}

}  // namespace driftlock::client
