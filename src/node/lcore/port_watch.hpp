// PortWatch: monitors the lcores' port: its link, its device, its neighbours. turn() belongs to the
// main thread; the rest is read by any. It is destroyed before the shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "src/base/counter.hpp"
#include "src/base/result.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {

struct SteeringTarget;

class PortWatch {
 public:
  virtual ~PortWatch() = default;

  // Call once a second. After an Error the port must be reopened.
  [[nodiscard]] virtual Status turn() = 0;
  // Datagrams that the kernel dropped on their way to the port, and no shard counts.
  [[nodiscard]] virtual std::uint64_t kernel_drops() { return 0; }
  // What an XDP program of ours is to hand to the port; null: it needs none.
  [[nodiscard]] virtual const SteeringTarget* steering() const { return nullptr; }

  [[nodiscard]] bool link_is_up() const { return link_up_; }
  [[nodiscard]] std::uint64_t link_losses() const { return link_losses_.read(); }
  [[nodiscard]] std::uint64_t address_conflicts() const { return address_conflicts_.read(); }

 protected:
  void note_link(bool up, const std::string& device) {
    if (link_up_.exchange(up) == up) return;
    if (!up) link_losses_.add();
    log_line(
        up ? LogLevel::kInfo : LogLevel::kWarning,
        up ? "port: the link is up" : "port: the link is down; no client reaches the node by it",
        {{"device", device}});
  }
  void note_conflict() { address_conflicts_.add(); }

 private:
  std::atomic<bool> link_up_{true};
  Counter link_losses_;
  Counter address_conflicts_;
};

}  // namespace driftlock
