#include "src/command/agent/control_groups.hpp"

#include <algorithm>
#include <utility>

#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

// At least 1 if `part` is not 0.
std::uint16_t share_of(std::uint64_t part, std::uint64_t whole) {
  if (part == 0 || whole == 0) return 0;
  const double share = static_cast<double>(part) / static_cast<double>(whole);
  return static_cast<std::uint16_t>(
      std::clamp<double>(share * HostSigns::kWhole, 1, HostSigns::kWhole));
}

std::uint64_t number_in(const std::string& path) {
  return leading_number(read_kernel_file(path));
}

std::uint64_t sum_in(const std::string& path, std::initializer_list<std::string_view> keys) {
  const std::string text = read_kernel_file(path);
  std::uint64_t sum = 0;
  for (const std::string_view key : keys) sum += number_after(text, key);
  return sum;
}

// "full avg10=0.00 avg60=0.00 avg300=0.00 total=0" is the last line, if the kernel has it.
std::uint64_t fully_stalled_us(const std::string& path) {
  const std::string text = read_kernel_file(path);
  return text.find("full") == std::string::npos ? 0
                                                : leading_number(text.substr(text.rfind('=') + 1));
}

// Caches do not count as memory: the kernel drops them before it kills. It also swaps before it
// kills, so the swap space that the group may use counts.
Amount unified_memory(const std::string& folder, std::uint64_t swap_bytes) {
  std::uint64_t limit = number_in(folder + "/memory.max");
  if (limit == 0) return {};
  std::uint64_t used = sum_in(folder + "/memory.stat", {"anon ", "shmem ", "sock ", "kernel_stack ",
                                                        "pagetables ", "slab_unreclaimable "});
  if (swap_bytes != 0) {
    const std::string swap_max = read_kernel_file(folder + "/memory.swap.max");
    const bool is_unlimited = swap_max.empty() || swap_max.starts_with("max");
    limit += is_unlimited ? swap_bytes : std::min(leading_number(swap_max), swap_bytes);
    used += number_in(folder + "/memory.swap.current");
  }
  return {static_cast<float>(used), static_cast<float>(limit)};
}

Amount first_version_memory(const std::string& folder, std::uint64_t swap_bytes) {
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 62;
  std::uint64_t limit = number_in(folder + "/memory.limit_in_bytes");
  if (limit == 0 || limit >= kUnlimited) return {};
  if (swap_bytes != 0 && number_in(folder + "/memory.swappiness") != 0) {
    const std::uint64_t with_swap = number_in(folder + "/memory.memsw.limit_in_bytes");
    limit = std::min(limit + swap_bytes, with_swap != 0 ? with_swap : kUnlimited);
  }
  const std::uint64_t used =
      sum_in(folder + "/memory.stat", {"total_rss ", "total_shmem ", "total_swap "});
  return {static_cast<float>(used), static_cast<float>(limit)};
}

// Adds what a group and each of its parents limit, in that order.
void add_limits(const GroupSigns& group, GroupSigns& signs) {
  const auto note_fuller = [](Amount& kept, const Amount& other) {
    if (other.share() > kept.share()) kept = other;
  };
  if (signs.memory.limit == 0.0F) {
    signs.memory = group.memory;
  } else {
    note_fuller(signs.parent_memory, group.memory);
  }
  note_fuller(signs.tasks, group.tasks);
  HostSigns& host = signs.host;
  host.memory = std::max(host.memory, share_of(static_cast<std::uint64_t>(group.memory.used),
                                               static_cast<std::uint64_t>(group.memory.limit)));
  host.state = std::max(host.state, group.host.state);
  host.throttled = std::max(host.throttled, group.host.throttled);
  const std::uint16_t quota = group.host.processor_limit;
  if (quota != 0 && (host.processor_limit == 0 || quota < host.processor_limit))
    host.processor_limit = quota;
}

}  // namespace

void ControlGroups::Refusals::follow(std::uint64_t count, Nanoseconds now_ns, Amount& amount) {
  const std::uint64_t fresh = count - std::min(count, count_.value_or(count));
  count_ = count;
  if (fresh > 1 || (fresh == 1 && now_ns < saturating_add(last_ns_, 60 * kSecond)))
    marked_until_ns_ = now_ns + 5 * kSecond;
  if (fresh != 0) last_ns_ = now_ns;
  if (now_ns < marked_until_ns_) amount.set_refused();
}

std::uint16_t ControlGroups::ControlGroup::share_of_time(std::size_t total, std::uint64_t now_us) {
  const std::uint64_t before_us = std::min(std::exchange(totals_us[total], now_us), now_us);
  return share_of(now_us - before_us, span_ns / kMicrosecond);
}

void ControlGroups::ControlGroup::read_tasks(const std::string& folder) {
  const std::uint64_t limit = number_in(folder + "/pids.max");
  if (limit == 0) return;
  signs.tasks = {static_cast<float>(number_in(folder + "/pids.current")),
                 static_cast<float>(limit)};
  task_refusals.follow(sum_in(folder + "/pids.events", {"max "}), read_ns, signs.tasks);
}

void ControlGroups::ControlGroup::read_unified(const std::string& folder,
                                               std::uint64_t swap_bytes) {
  signs.memory = unified_memory(folder, swap_bytes);
  if (signs.memory.limit != 0.0F)
    memory_refusals.follow(sum_in(folder + "/memory.events", {"oom_kill "}), read_ns, signs.memory);
  read_tasks(folder);
  HostSigns& host = signs.host;
  const std::string quota = read_kernel_file(folder + "/cpu.max");  // "QUOTA PERIOD"
  host.processor_limit =
      share_of(leading_number(quota), leading_number(quota.substr(quota.find(' ') + 1)));
  if (host.processor_limit != 0)
    host.throttled = share_of_time(0, sum_in(folder + "/cpu.stat", {"throttled_usec "}));
  host.memory_stall = share_of_time(1, fully_stalled_us(folder + "/memory.pressure"));
  host.io_stall = share_of_time(2, fully_stalled_us(folder + "/io.pressure"));
  host.processor_stall = share_of_time(3, fully_stalled_us(folder + "/cpu.pressure"));
  if (sum_in(folder + "/cgroup.events", {"frozen "}) != 0) host.state = HostSigns::kFrozen;
}

void ControlGroups::ControlGroup::read_first_version(std::string_view controller,
                                                     const std::string& folder,
                                                     std::uint64_t swap_bytes) {
  if (controller == "memory") {
    signs.memory = first_version_memory(folder, swap_bytes);
    if (signs.memory.limit != 0.0F)
      memory_refusals.follow(sum_in(folder + "/memory.oom_control", {"oom_kill "}), read_ns,
                             signs.memory);
  } else if (controller == "pids") {
    read_tasks(folder);
  } else if (controller == "freezer") {
    if (read_kernel_file(folder + "/freezer.state").starts_with("FROZEN"))
      signs.host.state = HostSigns::kFrozen;
  } else if (const std::uint64_t quota_us = number_in(folder + "/cpu.cfs_quota_us")) {
    signs.host.processor_limit = share_of(quota_us, number_in(folder + "/cpu.cfs_period_us"));
    signs.host.throttled =
        share_of_time(0, sum_in(folder + "/cpu.stat", {"throttled_time "}) / kMicrosecond);
  }
}

void ControlGroups::begin_round(Nanoseconds now_ns, std::uint64_t swap_bytes) {
  std::erase_if(groups_, [this](const auto& each) { return each.second.read_ns != round_ns_; });
  by_membership_.clear();
  round_ns_ = now_ns;
  swap_bytes_ = swap_bytes;
}

const GroupSigns& ControlGroups::read(std::string_view controller, const std::string& folder) {
  ControlGroup& group = groups_[{std::string(controller), folder}];
  if (group.read_ns != round_ns_) {
    group.signs = {};
    group.span_ns = group.read_ns == 0 ? 0 : round_ns_ - group.read_ns;
    group.read_ns = round_ns_;
    controller.empty() ? group.read_unified(folder, swap_bytes_)
                       : group.read_first_version(controller, folder, swap_bytes_);
  }
  return group.signs;
}

bool ControlGroups::add_with_parents(std::string_view controller, std::string_view group,
                                     GroupSigns& signs) {
  const std::string option = std::string(",").append(controller).append(",");
  const auto mount = std::ranges::find_if(mounts_, [&](const GroupMount& each) {
    const bool has_controller = controller.empty() ? each.controllers.empty()
                                                   : each.controllers.find(option) != option.npos;
    return has_controller && each.path_of(group);
  });
  if (mount == mounts_.end()) return false;
  std::string_view path = *mount->path_of(group);
  // In the root group, the stalls of any program on an idle host would count.
  if (controller.empty() && group != "/") {
    const HostSigns& own = read(controller, mount->folder + std::string(path)).host;
    signs.host.memory_stall = own.memory_stall;
    signs.host.io_stall = own.io_stall;
    signs.host.processor_stall = own.processor_stall;
  }
  for (;; path = path.substr(0, path.rfind('/'))) {
    add_limits(read(controller, mount->folder + std::string(path)), signs);
    if (path.empty()) return true;
  }
}

GroupSigns ControlGroups::signs_of(std::string_view membership) {
  if (const auto known = by_membership_.find(membership); known != by_membership_.end())
    return known->second;
  GroupSigns& signs = by_membership_[std::string(membership)];
  std::optional<bool> sees_first_version;
  bool sees_unified = true;
  while (!membership.empty()) {
    std::string_view group = take_until(membership, '\n');  // "ID:CONTROLLERS:PATH"
    take_until(group, ':');
    std::string_view controllers = take_until(group, ':');
    if (controllers.empty()) sees_unified = add_with_parents("", group, signs);
    while (!controllers.empty()) {
      const std::string_view name = take_until(controllers, ',');
      if (name == "memory") sees_first_version = add_with_parents(name, group, signs);
      if (name == "cpu" || name == "pids" || name == "freezer")
        add_with_parents(name, group, signs);
    }
  }
  signs.is_hidden = !sees_first_version.value_or(sees_unified);
  return signs;
}

}  // namespace driftlock::cli
