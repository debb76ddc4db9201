#include "src/command/agent/host_reader.hpp"

#include <algorithm>
#include <utility>

#include "hw/os/monotonic_time.hpp"
#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

// A script that only waits for one stopped program, through any number of shells, is stopped too.
bool has_stopped(const std::vector<ProcessStatus>& tree) {
  for (std::size_t i = 0; !tree[i].is_stopped; ++i) {
    const bool only_waits =
        tree[i].threads == 1 && std::ranges::count(tree, tree[i].pid, &ProcessStatus::parent) == 1;
    if (!only_waits) return false;
  }
  return true;
}

}  // namespace

pid_t pid_of(int pidfd) {
  return static_cast<pid_t>(
      number_after(read_kernel_file("/proc/self/fdinfo/" + std::to_string(pidfd)), "Pid:\t"));
}

void HostReader::begin_round(Nanoseconds now_ns) {
  std::erase_if(watched_, [this](const auto& each) {
    if (each.second.used_round == round_) return false;
    if (run_queue_) run_queue_->forget(each.first);
    return true;
  });
  ++round_;
  if (!watched_.empty()) processes_.refresh();
  usage_.begin_round();
  groups_.begin_round(now_ns, usage_.swap_bytes());
}

const HostReader::Reading& HostReader::read(pid_t process) {
  Watched& watched = watched_[process];
  watched.used_round = round_;
  if (std::exchange(watched.read_round, round_) == round_) return watched.reading;
  const std::uint32_t before = watched.reading.usage.kernel.process;
  watched.reading = read_kernel(process);
  if (before != 0 && before != watched.reading.usage.kernel.process) watched.reports = {};
  watched.reports.add_to(watched.reading.usage, monotonic_ns());
  return watched.reading;
}

HostReader::Reading HostReader::read_kernel(pid_t process) {
  if (process == 0) blind_spots_.insert(BlindSpot::kProcesses);
  const std::vector<ProcessStatus> tree = processes_.tree_of(process);
  if (tree.empty()) return {};
  const GroupSigns groups =
      groups_.signs_of(read_kernel_file("/proc/" + std::to_string(process) + "/cgroup"));
  Reading reading{groups.host, {usage_.usage_of(tree), {}}};
  ProcessUsage& usage = reading.usage.kernel;
  usage[Resource::kMemory] = groups.memory;
  usage[Resource::kParentMemory] = groups.parent_memory;
  if (groups.tasks.share() > usage[Resource::kThreads].share())
    usage[Resource::kThreads] = groups.tasks;
  HostSigns& host = reading.host;
  host.state = std::max(host.state, has_stopped(tree) ? HostSigns::kStopped : HostSigns::kRuns);
  if (run_queue_) {
    host.run_queue_ms = static_cast<std::uint16_t>(
        std::min<Nanoseconds>(run_queue_->take_longest_wait(process) / kMillisecond, 0xFFFF));
  }
  if (groups.is_hidden) blind_spots_.insert(BlindSpot::kControlGroups);
  if (usage_.was_refused()) blind_spots_.insert(BlindSpot::kFiles);
  return reading;
}

ProgramReport::Answer HostReader::take_report(pid_t watched, const ProgramReport& report) {
  Watched& program = watched_[watched];
  program.used_round = round_;
  constexpr int kGenerationsMax = 64;
  pid_t outer = report.kind == ProgramReport::Kind::kProgress ? watched : 0;
  for (int i = 0; i < kGenerationsMax && outer != 0; ++i) {
    outer = status_of(outer).value_or(ProcessStatus{}).parent;
    if (const auto found = watched_.find(outer); found != watched_.end())
      found->second.reports.take_inner_progress(report, monotonic_ns());
  }
  return program.reports.take(report, monotonic_ns());
}

}  // namespace driftlock::cli
