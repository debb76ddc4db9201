// SimMachine: the files that a node's start reads, as Life finds them: the record in the state
// directory, and the trace and the fallback horizon in memory. They outlive a crash. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/cluster/start/start.hpp"

namespace driftlock::sim {

class SimMachine {
 public:
  // How the state directory gets an earlier content.
  struct Loss {
    enum class Trace : std::uint8_t { kKept, kLost, kStale };
    Trace trace = Trace::kLost;
    bool is_copied = false;  // otherwise the disk is rolled back
    bool reboots = true;

    // Whether the node can notice the loss, whatever the earlier content is.
    [[nodiscard]] bool shows() const { return is_copied || (trace == Trace::kKept && !reboots); }
  };

  explicit SimMachine(std::uint32_t index) : homes_(std::uint64_t{index + 1} << 32U) {}

  // Decides a start, and stores its record.
  [[nodiscard]] cluster::Start start(const cluster::StartOptions& options, Nanoseconds ticks,
                                     std::uint64_t clock_token);
  [[nodiscard]] const cluster::LifeRecord& record() const { return record_; }
  // A write that is not `finished` has reached the disk, but its trace is not written.
  void store(cluster::LifeRecord record, bool is_finished = true);
  // False if there is no memory for it.
  [[nodiscard]] bool record_fallback(TaiInstant horizon, UpInstant end);
  void lose_fallback() { fallback_.reset(); }
  [[nodiscard]] bool uses_fallback() const { return !fallback_ || fallback_->end.ns != 0; }

  [[nodiscard]] std::uint32_t boot() const { return boot_; }
  [[nodiscard]] UpInstant uptime(Nanoseconds ticks) const { return {ticks - booted_at_ticks_}; }
  void reboot(Nanoseconds ticks);
  void put_back(const cluster::LifeRecord& snapshot, const Loss& loss);

 private:
  cluster::LifeRecord record_;
  std::optional<cluster::PastTrace> trace_;
  std::optional<cluster::PastTrace> first_trace_;  // of this boot
  std::optional<cluster::FallbackHorizon> fallback_;
  bool has_new_file_ = true;
  std::uint32_t boot_ = 0;
  std::uint32_t lock_file_ = 1;  // its inode, and the time when it was made
  Nanoseconds booted_at_ticks_ = -kSecond;
  std::uint64_t homes_;
};

}  // namespace driftlock::sim
