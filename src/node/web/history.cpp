#include "src/node/web/history.hpp"

#include <algorithm>
#include <chrono>

namespace driftlock {

void History::turn() {
  const auto now = std::chrono::steady_clock::now();
  if (now < due_) return;
  due_ = now + std::chrono::seconds(1);
  const Sample sample = take();
  const std::scoped_lock lock(mutex_);
  ring_[count_++ % kSamplesMax] = sample;
}

History::Totals History::totals(const NodeView& view) {
  Totals sum;
  const auto count = [&](wire::Op op, wire::Status status) {
    return sum_of(view.lcores, [&](const Lcore& each) {
      const auto& results = each.counters.operations[static_cast<std::size_t>(op)];
      return results[static_cast<std::size_t>(status)].read();
    });
  };
  for (const wire::Op op : {wire::Op::kAcquire, wire::Op::kAcquireGroup, wire::Op::kAcquireItem}) {
    sum.grants += count(op, wire::Status::kOk);
    for (std::size_t status = 0; status < wire::kStatusCount; ++status) {
      const auto result = static_cast<wire::Status>(status);
      if (result == wire::Status::kOk || result == wire::Status::kQueued ||
          result == wire::Status::kParked)
        continue;
      sum.refusals += count(op, result);
    }
  }
  sum.grants += sum_of(view.lcores, &EngineGauges::grants_pushed);
  sum.releases = count(wire::Op::kRelease, wire::Status::kOk);
  for (std::size_t reason = 1; reason < wire::kRejectCount; ++reason) {
    sum.rejected += sum_of(
        view.lcores, [&](const Lcore& each) { return each.counters.rejected[reason].read(); });
  }
  return sum;
}

History::Sample History::take() {
  Sample sample;
  sample.unix_ns = unix_now_ns();
  const ClockReading now = view_.clock.now();
  sample.state = now.state;
  if (now.state != ClockState::kLost) {
    sample.earliest_ns = now.tai.earliest - now.estimate_ns;
    sample.latest_ns = now.tai.latest - now.estimate_ns;
    sample.sigma_ns = static_cast<Nanoseconds>(now.sigma_ns);
  }
  const Totals sum = totals(view_);
  sample.grants = sum.grants - before_.grants;
  sample.releases = sum.releases - before_.releases;
  sample.refusals = sum.refusals - before_.refusals;
  sample.rejected = sum.rejected - before_.rejected;
  before_ = sum;
  sample.sessions = sum_of(view_.lcores, &EngineGauges::sessions_active);
  sample.locks = sum_of(view_.lcores, &EngineGauges::locks_in_use);
  sample.waiters = sum_of(view_.lcores, &EngineGauges::waiters);
  return sample;
}

std::vector<History::Sample> History::samples() const {
  const std::scoped_lock lock(mutex_);
  const std::uint64_t first = count_ - std::min<std::uint64_t>(count_, kSamplesMax);
  std::vector<Sample> out;
  out.reserve(count_ - first);
  for (std::uint64_t i = first; i < count_; ++i) out.push_back(ring_[i % kSamplesMax]);
  return out;
}

}  // namespace driftlock
