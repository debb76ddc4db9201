#include "tests/sim/simulator/run/job_model.hpp"

namespace driftlock::sim {

JobModel::JobModel(Random& random, Duration life_max) : processes_(1 + random.below(4)) {
  const auto up_to = [&random](Nanoseconds most_ns) {
    return Duration(random.spread(kMillisecond, most_ns));
  };
  for (Process& process : processes_) {
    process.work_left = Duration(random.between(0, life_max.count()));
    process.handles_signals = random.chance(0.7);
    if (process.handles_signals)
      process.stops_in = random.chance(0.3) ? life_max : up_to(4 * kSecond);
    if (random.chance(0.3)) process.freezes_in = up_to(2 * kSecond);
    process.dies_in = random.chance(0.05) ? up_to(20 * kSecond) : up_to(kDiesWithin.count());
    process.is_in_group = &process == &processes_.front() || random.chance(0.6);
  }
}

bool JobModel::runs(const Process& process) const {
  return process.is_alive && !is_stopped_ && now_ < process.killed_at + kDiesWithin &&
         now_ < frozen_at_ + process.freezes_in;
}

bool JobModel::works() const {
  return std::ranges::any_of(processes_, [this](const Process& each) { return runs(each); });
}

// The processor time of a process shows only after a while that it works on.
job::Freeze JobModel::check_freeze() const {
  constexpr Duration kShowsAfter{6 * kMillisecond};
  if (!works()) return job::Freeze::kConfirmed;
  return now_ < frozen_at_ + kShowsAfter ? job::Freeze::kPending : job::Freeze::kWorksOn;
}

void JobModel::tick(UpInstant now) {
  now_ = now;
  if (is_stopped_ && is_frozen())
    frozen_at_ = UpInstant::long_ago();  // no system call is under way
  for (Process& process : processes_) {
    if (!process.is_alive) continue;
    const bool is_killed = now >= process.killed_at + process.dies_in;
    if (runs(process)) process.work_left = process.work_left - Duration(kMillisecond);
    process.is_signalled = is_killed || (process.terminations != 0 && !process.handles_signals);
    process.is_alive = !is_killed && process.work_left >= Duration::zero();
  }
}

void JobModel::terminate(Process& process) {
  ++process.terminations;
  process.work_left = std::min(process.work_left, process.stops_in);
}

void JobModel::terminate(bool in_group, bool outside) {
  for (Process& process : processes_) {
    if (process.is_alive && (process.is_in_group ? in_group : outside)) terminate(process);
  }
}

void JobModel::kill() {
  for (Process& process : processes_) process.killed_at = std::min(process.killed_at, now_);
}

}  // namespace driftlock::sim
