// Operations: acquires while the client must take no lock, because it closes, or does not know yet
// whether its servers are one service.
#include <utility>
#include <vector>

#include "src/client/routing/operations.hpp"

namespace driftlock::client {

void Operations::set_admission(AdmissionState admission, const LocalTime& now) {
  if (std::exchange(admission_, admission) == admission) return;
  dispatch_deferred(now);
  routed_.for_each_due(kNever, [&](Route routed) {
    if (is_acquire(routed->operation().op)) dispatch(routed, now);
  });
  if (admission != AdmissionState::kShut) return;
  std::vector<OperationId> waits;
  for (const Routed& each : routed_) {
    if (is_acquire(each.operation().op) || each.operation().wait_ns > 0) waits.push_back(each.id);
  }
  for (const OperationId id : waits) cancel(id, now);
}

void Operations::hold_back(Route routed, const LocalTime& now) {
  routed->link = nullptr;
  if (admission_ == AdmissionState::kShut) {
    Completion completion;
    completion.op = routed->operation().op;
    completion.verdict = Verdict::kSessionLost;
    return finish(routed, std::move(completion));
  }
  if (now.local_ns >= routed->give_up_ns()) return give_up(routed, now);
  routed_.retry_at(*routed, std::min(routed->give_up_ns(), now.local_ns + kSecond));
}

}  // namespace driftlock::client
