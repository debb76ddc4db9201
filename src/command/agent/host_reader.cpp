#include "src/command/agent/host_reader.hpp"

#include <algorithm>

namespace driftlock::cli {

pid_t pid_of(int pidfd) {
  return static_cast<pid_t>(
      number_after(read_kernel_file("/proc/self/fdinfo/" + std::to_string(pidfd)), "Pid:\t"));
}

void HostReader::begin_round(Nanoseconds now_ns) {
  groups_.begin_round(now_ns);
  for (const auto& [process, signs] : before_) {
    if (run_queue_ && !processes_.contains(process)) run_queue_->forget(process);
  }
  before_ = std::exchange(processes_, {});
  paths_.clear();
  if (!probe_) return;
  for (const ProbeClient& client : probe_->read_clients()) {
    const auto& counts = client.recent_counts;
    if (counts.requests + counts.losses() == 0) continue;
    const PathSigns path{
        static_cast<std::uint32_t>(counts.requests + counts.losses()),
        static_cast<std::uint32_t>(counts.replies),
        static_cast<std::uint32_t>(client.recent.quantile_ns(0.99) / kMicrosecond)};
    paths_.insert({client.session_id, {client.node(), path}});
  }
}

HostSigns HostReader::signs_of(pid_t process) {
  const auto [place, is_new] = processes_.try_emplace(process);
  HostSigns& signs = place->second;
  if (!is_new || process == 0) return signs;
  const std::string folder = "/proc/" + std::to_string(process);
  // The state follows the program's name, which may contain parentheses.
  const std::string status = read_kernel_file(folder + "/stat");
  const std::size_t name_end = status.rfind(") ");
  if (name_end == std::string::npos) return signs;
  const bool is_stopped = status[name_end + 2] == 'T' || status[name_end + 2] == 't';
  signs = groups_.signs_of(read_kernel_file(folder + "/cgroup"));
  signs.state = std::max(signs.state, is_stopped ? HostSigns::kStopped : HostSigns::kRuns);
  if (run_queue_) {
    signs.run_queue_ms = static_cast<std::uint16_t>(
        std::min<Nanoseconds>(run_queue_->take_longest_wait(process) / kMillisecond, 0xFFFF));
  }
  return signs;
}

PathSigns HostReader::path_of(const Endpoint& node, std::uint64_t session_id) const {
  for (auto [each, end] = paths_.equal_range(session_id); each != end; ++each) {
    if (each->second.first == node) return each->second.second;
  }
  return {};
}

}  // namespace driftlock::cli
