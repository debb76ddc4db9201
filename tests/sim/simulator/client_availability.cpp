// SimClient: the check of availability. A healthy client loses no lock, and soon gets a free one.
#include "tests/sim/simulator/client.hpp"

namespace driftlock::sim {

void SimClient::acquire_own(Task& task, std::size_t index) {
  task.operation =
      operation_on(plan_.first_key + static_cast<std::uint32_t>(index) % plan_.own_keys);
  task.operation.wait_ns = task.operation.patience_ns = 3 * plan_.wait_max_ns;
  task.doing = Doing::kAcquiring;
  submit(task, task.operation);
}

void SimClient::check_wait(const Task& task, const client::Completion& completion) {
  if (task.called_ns <= reopened_ns_) return;
  const Nanoseconds waited_ns = events_.now_ns() - task.called_ns;
  const bool is_granted = completion.verdict == client::Verdict::kAnswered &&
                          completion.reply.status == wire::Status::kOk;
  if (!plan_.is_healthy || (is_granted && waited_ns <= plan_.wait_max_ns)) return;
  events_.violate("availability", "client " + std::to_string(plan_.index) + " waited " +
                                      std::to_string(waited_ns / kMillisecond) +
                                      " ms for a free lock" + (is_granted ? "" : ", in vain"));
}

void SimClient::look_at_own(Task& task, std::size_t index) {
  const Hold& hold = *task.holds.front();
  if (!hold.believed()) {
    // A grant that was on its way when the program closed its client ends with that close.
    if (!plan_.is_healthy || task.called_ns <= reopened_ns_) return release(task);
    return events_.violate("availability", "client " + std::to_string(plan_.index) + " has lost k" +
                                               std::to_string(hold.key));
  }
  if (working_ && plan_.keeps_all) return plan_act(index, kSecond);
  if (working_ && index % 2 == 0) return plan_act(index, 100 * kMillisecond);
  release(task);
}

}  // namespace driftlock::sim
