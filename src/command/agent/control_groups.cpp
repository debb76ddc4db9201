#include "src/command/agent/control_groups.hpp"

#include <fcntl.h>

#include <algorithm>
#include <charconv>

#include "hw/os/descriptor.hpp"

namespace driftlock::cli {
namespace {

// Takes the text up to the separator off `rest`.
std::string_view take_until(std::string_view& rest, char separator) {
  const std::string_view part = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

// 0 for "max" and "-1", which mean no limit.
std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// At least 1 if `part` is not 0.
std::uint16_t share_of(std::uint64_t part, std::uint64_t whole) {
  if (part == 0 || whole == 0) return 0;
  const double share = static_cast<double>(part) / static_cast<double>(whole);
  return static_cast<std::uint16_t>(
      std::clamp<double>(share * HostSigns::kWhole, 1, HostSigns::kWhole));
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

}  // namespace

std::string read_kernel_file(const std::string& path) {
  std::array<char, 8192> text;
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  const ssize_t length = file.is_open() ? read(file.get(), text.data(), text.size()) : 0;
  return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(length, 0))};
}

std::uint64_t number_after(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    const std::string_view line = take_until(text, '\n');
    if (line.starts_with(key)) return leading_number(line.substr(key.size()));
  }
  return 0;
}

std::uint16_t ControlGroups::ControlGroup::share_of_time(std::size_t total, std::uint64_t now_us) {
  const std::uint64_t before_us = std::min(std::exchange(totals_us[total], now_us), now_us);
  return share_of(now_us - before_us, span_ns / kMicrosecond);
}

// Caches do not count as memory: the kernel drops them before it kills.
void ControlGroups::ControlGroup::read_unified(const std::string& folder) {
  if (const std::uint64_t limit = leading_number(read_kernel_file(folder + "/memory.max"))) {
    signs.memory = share_of(
        sum_in(folder + "/memory.stat",
               {"anon ", "shmem ", "sock ", "kernel_stack ", "pagetables ", "slab_unreclaimable "}),
        limit);
  }
  const std::string quota = read_kernel_file(folder + "/cpu.max");  // "QUOTA PERIOD"
  signs.processor_limit =
      share_of(leading_number(quota), leading_number(quota.substr(quota.find(' ') + 1)));
  if (signs.processor_limit != 0)
    signs.throttled = share_of_time(0, sum_in(folder + "/cpu.stat", {"throttled_usec "}));
  signs.memory_stall = share_of_time(1, fully_stalled_us(folder + "/memory.pressure"));
  signs.io_stall = share_of_time(2, fully_stalled_us(folder + "/io.pressure"));
  signs.processor_stall = share_of_time(3, fully_stalled_us(folder + "/cpu.pressure"));
  if (sum_in(folder + "/cgroup.events", {"frozen "}) != 0) signs.state = HostSigns::kFrozen;
}

void ControlGroups::ControlGroup::read_first_version(Hierarchy hierarchy,
                                                     const std::string& folder) {
  const auto number_in = [&](const char* file) {
    return leading_number(read_kernel_file(folder + file));
  };
  if (hierarchy == Hierarchy::kMemory) {
    constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 62;
    const std::uint64_t limit = number_in("/memory.limit_in_bytes");
    if (limit < kUnlimited)
      signs.memory =
          share_of(sum_in(folder + "/memory.stat", {"total_rss ", "total_shmem "}), limit);
  } else if (hierarchy == Hierarchy::kFreezer) {
    if (read_kernel_file(folder + "/freezer.state").starts_with("FROZEN"))
      signs.state = HostSigns::kFrozen;
  } else if (const std::uint64_t quota_us = number_in("/cpu.cfs_quota_us")) {
    signs.processor_limit = share_of(quota_us, number_in("/cpu.cfs_period_us"));
    signs.throttled =
        share_of_time(0, sum_in(folder + "/cpu.stat", {"throttled_time "}) / kMicrosecond);
  }
}

ControlGroups::ControlGroups(std::string root)
    : root_(std::move(root)),
      unified_root_(
          access((root_ + "/cgroup.controllers").c_str(), F_OK) == 0 ? root_ : root_ + "/unified") {
}

void ControlGroups::begin_round(Nanoseconds now_ns) {
  std::erase_if(groups_, [this](const auto& each) { return each.second.read_ns != round_ns_; });
  by_membership_.clear();
  round_ns_ = now_ns;
}

void ControlGroups::add_with_parents(Hierarchy hierarchy, const std::string& mount,
                                     std::string_view path, HostSigns& signs) {
  if (path == "/") path = "";
  for (bool is_own = true;; is_own = false) {
    const std::string folder = mount + std::string(path);
    ControlGroup& group = groups_[{hierarchy, folder}];
    if (group.read_ns != round_ns_) {
      group = {{}, round_ns_, group.read_ns == 0 ? 0 : round_ns_ - group.read_ns, group.totals_us};
      hierarchy == Hierarchy::kUnified ? group.read_unified(folder)
                                       : group.read_first_version(hierarchy, folder);
    }
    const HostSigns& found = group.signs;
    signs.state = std::max(signs.state, found.state);
    signs.memory = std::max(signs.memory, found.memory);
    signs.throttled = std::max(signs.throttled, found.throttled);
    if (found.processor_limit != 0 &&
        (signs.processor_limit == 0 || found.processor_limit < signs.processor_limit))
      signs.processor_limit = found.processor_limit;
    if (is_own && hierarchy == Hierarchy::kUnified) {
      signs.memory_stall = found.memory_stall;
      // In the root group, any program of an idle host that waits for a disk would count.
      signs.io_stall = path.empty() ? 0 : found.io_stall;
      signs.processor_stall = found.processor_stall;
    }
    if (path.empty()) return;
    path = path.substr(0, path.rfind('/'));
  }
}

HostSigns ControlGroups::signs_of(std::string_view membership) {
  if (const auto known = by_membership_.find(membership); known != by_membership_.end())
    return known->second;
  HostSigns& signs = by_membership_[std::string(membership)];
  while (!membership.empty()) {
    std::string_view path = take_until(membership, '\n');  // "ID:CONTROLLERS:PATH"
    take_until(path, ':');
    std::string_view controllers = take_until(path, ':');
    if (!path.starts_with('/') || path.starts_with("/.."))
      continue;  // outside the agent's namespace
    if (controllers.empty()) add_with_parents(Hierarchy::kUnified, unified_root_, path, signs);
    while (!controllers.empty()) {
      const std::string_view name = take_until(controllers, ',');
      if (name == "memory") add_with_parents(Hierarchy::kMemory, root_ + "/memory", path, signs);
      if (name == "cpu") add_with_parents(Hierarchy::kProcessor, root_ + "/cpu", path, signs);
      if (name == "freezer") add_with_parents(Hierarchy::kFreezer, root_ + "/freezer", path, signs);
    }
  }
  return signs;
}

}  // namespace driftlock::cli
