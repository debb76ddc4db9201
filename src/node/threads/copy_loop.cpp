#include "src/node/threads/copy_loop.hpp"

#include "src/node/threads/repeat.hpp"

namespace driftlock {

CopyLoop::CopyLoop(PeerDesk& desk, const std::vector<CopyJob>& jobs) : desk_(desk) {
  for (const CopyJob& job : jobs) jobs_.push_back({job});
  thread_ = repeat("copies", std::chrono::milliseconds(50), [this] {
    for (Running& each : jobs_) turn(each);
  });
}

void CopyLoop::turn(Running& each) {
  std::erase_if(each.asked, [&](const auto& asked) {
    const std::optional<std::string> answer = desk_.take(asked.second);
    if (answer) each.job.take(asked.first, *answer);
    return answer.has_value();
  });
  const auto now = std::chrono::steady_clock::now();
  if (now < each.due) return;
  each.due = now + each.job.interval;
  for (const PeerDesk::Errand& errand : each.job.turn()) {
    if (!each.asked.contains(errand.node))
      each.asked[errand.node] = desk_.begin(each.job.topic, errand);
  }
}

}  // namespace driftlock
