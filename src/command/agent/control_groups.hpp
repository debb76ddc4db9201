// ControlGroups: reads the limits and counters of control groups, versions 2 and 1, as the kernel's
// Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/ describe them. Each group is read once a
// round, however many clients it has. One thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "src/wire/witness.hpp"

namespace driftlock::cli {

// The first 8 KiB; empty if the file cannot be read.
[[nodiscard]] std::string read_kernel_file(const std::string& path);
// The number after the line's start `key`; 0 if there is none.
[[nodiscard]] std::uint64_t number_after(std::string_view text, std::string_view key);

class ControlGroups {
 public:
  explicit ControlGroups(std::string root = "/sys/fs/cgroup");

  void begin_round(Nanoseconds now_ns);
  // `membership` is the text of /proc/PID/cgroup. The worst of a group and its parents counts.
  [[nodiscard]] HostSigns signs_of(std::string_view membership);

 private:
  enum class Hierarchy : std::uint8_t { kUnified, kMemory, kProcessor, kFreezer };
  struct ControlGroup {
    HostSigns signs;
    Nanoseconds read_ns = 0;
    Nanoseconds span_ns = 0;                   // since the reading before; 0 at the first
    std::array<std::uint64_t, 4> totals_us{};  // throttled; stalled by memory, I/O, processor

    // The share of the span by which a total has grown.
    [[nodiscard]] std::uint16_t share_of_time(std::size_t total, std::uint64_t now_us);
    void read_unified(const std::string& folder);
    void read_first_version(Hierarchy hierarchy, const std::string& folder);
  };
  void add_with_parents(Hierarchy hierarchy, const std::string& mount, std::string_view path,
                        HostSigns& signs);

  const std::string root_;
  const std::string unified_root_;
  std::map<std::pair<Hierarchy, std::string>, ControlGroup> groups_;
  std::map<std::string, HostSigns, std::less<>> by_membership_;  // of this round
  Nanoseconds round_ns_ = 0;
};

}  // namespace driftlock::cli
