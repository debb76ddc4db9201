// ControlGroups: reads the limits and counters of control groups, versions 2 and 1, as the kernel's
// Documentation/admin-guide/cgroup-v2.rst and cgroup-v1/ describe them. Each group is read once a
// round, however many clients it has. One thread.
//
// Invariant: a group that no mount shows is reported as hidden. No other group stands in for it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "src/command/agent/group_mounts.hpp"
#include "src/wire/usage.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::cli {

struct GroupSigns {
  HostSigns host;
  Amount memory;         // of the nearest group that has a limit
  Amount parent_memory;  // of the fullest group above that one
  Amount tasks;
  bool is_hidden = false;  // the group that limits its memory
};

class ControlGroups {
 public:
  explicit ControlGroups(std::vector<GroupMount> mounts) : mounts_(std::move(mounts)) {}

  // `swap_bytes`: the size of the host's swap space.
  void begin_round(Nanoseconds now_ns, std::uint64_t swap_bytes);
  // `membership` is the text of /proc/PID/cgroup. The worst of a group and its parents counts.
  [[nodiscard]] GroupSigns signs_of(std::string_view membership);

 private:
  // Follows a counter of kills or failed forks. A single one may be one job's own fault.
  class Refusals {
   public:
    // Marks `amount` for some seconds after each refusal that follows another within a minute.
    void follow(std::uint64_t count, Nanoseconds now_ns, Amount& amount);

   private:
    std::optional<std::uint64_t> count_;
    Nanoseconds last_ns_ = kLongAgo;
    Nanoseconds marked_until_ns_ = kLongAgo;
  };
  struct ControlGroup {
    GroupSigns signs;
    Nanoseconds read_ns = 0;
    Nanoseconds span_ns = 0;                   // since the reading before; 0 at the first
    std::array<std::uint64_t, 4> totals_us{};  // throttled; stalled by memory, I/O, processor
    Refusals memory_refusals{};
    Refusals task_refusals{};

    // The share of the span by which a total has grown.
    [[nodiscard]] std::uint16_t share_of_time(std::size_t total, std::uint64_t now_us);
    void read_tasks(const std::string& folder);
    void read_unified(const std::string& folder, std::uint64_t swap_bytes);
    void read_first_version(std::string_view controller, const std::string& folder,
                            std::uint64_t swap_bytes);
  };
  // `controller` is empty for version 2. False if no mount shows the group.
  bool add_with_parents(std::string_view controller, std::string_view group, GroupSigns& signs);
  [[nodiscard]] const GroupSigns& read(std::string_view controller, const std::string& folder);

  const std::vector<GroupMount> mounts_;
  std::map<std::pair<std::string, std::string>, ControlGroup> groups_;  // by controller and folder
  std::map<std::string, GroupSigns, std::less<>> by_membership_;        // of this round
  Nanoseconds round_ns_ = 0;
  std::uint64_t swap_bytes_ = 0;
};

}  // namespace driftlock::cli
