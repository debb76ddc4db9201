#include "src/command/agent/descendants.hpp"

#include <poll.h>

#include <algorithm>
#include <ranges>
#include <tuple>

#include "hw/client/agent_link.hpp"
#include "src/command/agent/container_init.hpp"
#include "src/command/agent/host_reader.hpp"
#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

std::string control_groups_of(pid_t process) {
  return read_kernel_file("/proc/" + std::to_string(process) + "/cgroup");
}

pid_t init_of(pid_t process) {
  const Descriptor init = open_container_init(process);
  return init.is_open() ? pid_of(init.get()) : 1;
}

// Closed if the process has ended.
Descriptor open_if_running(pid_t process, std::uint64_t started_ticks) {
  Descriptor pidfd = open_pidfd(process);
  pollfd ended{pidfd.get(), POLLIN, 0};
  const std::optional<ProcessStatus> status = status_of(process);
  const bool runs = status && status->started_ticks == started_ticks && poll(&ended, 1, 0) == 0;
  return runs ? std::move(pidfd) : Descriptor();
}

}  // namespace

Descendants::Descendants(const ProcessStatus& client, ProcessTable& table)
    : ancestors_(table.add_line(client.pid)), init_(init_of(client.pid)), scan_(table.scans()) {
  take_status(client);
}

void Descendants::take_status(const ProcessStatus& client) {
  if (client.faults_of_children != client_.faults_of_children) reaped_until_scan_ = scan_ + 1;
  client_ = client;
  if (std::string groups = control_groups_of(client.pid); !groups.empty())
    control_groups_ = std::move(groups);
}

void Descendants::follow(const ProcessTable& table) {
  scan_ = table.scans();
  if (const std::optional<ProcessStatus> status = status_of(client_.pid)) take_status(*status);
  add_children(table);
}

void Descendants::add_children(const ProcessTable& table) {
  auto parents = known_ | std::views::keys | std::ranges::to<std::vector>();
  parents.push_back(client_.pid);
  while (!parents.empty()) {
    const pid_t parent = parents.back();
    parents.pop_back();
    for (const pid_t child : table.children_of(parent)) {
      if (known_.try_emplace(child, table.entries().at(child).started_ticks).second)
        parents.push_back(child);
    }
  }
  std::erase_if(known_,
                [&table](const auto& each) { return !table.entries().contains(each.first); });
}

bool Descendants::may_be_orphan(const ProcessStatus& process, bool is_new) const {
  const ProcessStatus parent = status_of(process.parent).value_or(ProcessStatus{});
  const bool has_session_of_client = process.session == client_.session;
  if (has_session_of_client && client_.session == client_.pid) return true;
  const bool has_group_of_client = has_session_of_client && process.group == client_.group;
  // It looks like its parent's own child. But process 1 is the parent of orphans too.
  if (process.session == parent.session && (process.group == parent.group || !has_group_of_client))
    return is_new && has_session_of_client && parent.pid == init_ && !has_searched_;
  if (has_group_of_client) return true;
  // It has a process group or a session of its own, as a daemon has. A session's living leader has
  // started all of it.
  const bool has_other_leader = !has_session_of_client && process.session != process.pid &&
                                !known_.contains(process.session) && status_of(process.session);
  if (has_other_leader) return false;
  if (parent.pid == init_) return true;
  // Another ancestor starts sessions too, but none in a control group that it has given away.
  return is_new && std::ranges::contains(ancestors_, parent.pid) &&
         control_groups_of(parent.pid) != control_groups_;
}

void Descendants::add_orphans(const ProcessTable& table) {
  for (const auto& [process, entry] : table.entries()) {
    if (std::tie(entry.started_ticks, process) <= std::tie(client_.started_ticks, client_.pid) ||
        known_.contains(process))
      continue;
    const bool is_new = entry.scan > scan_;
    if (!is_new && entry.parent != init_ && !std::ranges::contains(ancestors_, entry.parent))
      continue;
    const std::optional<ProcessStatus> status = status_of(process);
    if (!status) continue;
    // An older orphan has had a parent between itself and the client, which the client waited for.
    const bool has_had_time = is_new || (entry.scan != 0 && entry.scan <= reaped_until_scan_);
    const bool is_of_client = status->group == client_.group || status->session == client_.pid;
    if ((has_had_time || is_of_client) && may_be_orphan(*status, is_new) &&
        control_groups_of(process) == control_groups_)
      known_[process] = status->started_ticks;
  }
}

// A descendant may fork and end during a scan, so only a scan in which none has ended is the last.
Descriptor Descendants::find_survivor(ProcessTable& table) {
  constexpr int kScansMax = 8;
  for (int scans = 0; scans < kScansMax; ++scans) {
    const std::map<pid_t, std::uint64_t> before = known_;
    table.refresh();
    add_orphans(table);
    add_children(table);
    scan_ = table.scans();
    has_searched_ = true;
    for (const auto& [process, started_ticks] : known_) {
      if (Descriptor survivor = open_if_running(process, started_ticks); survivor.is_open())
        return survivor;
    }
    if (known_ == before) break;
  }
  return {};
}

}  // namespace driftlock::cli
