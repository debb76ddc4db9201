// Ownership: the oracle over all nodes at once: who serves which slot at one true instant, under
// which epoch, and what its owners have promised. No two serve a slot; epochs rise; nothing fresh
// is granted while a lease that an owner before has promised may run or, with standbys,
// one by which a client holds that lock and has not said that it has reclaimed all. One thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "src/lock/failover/ownership.hpp"
#include "tests/sim/simulator/events.hpp"
#include "tests/sim/simulator/monitor.hpp"

namespace driftlock::sim {

// A node as it would serve a request at this instant.
struct NodeView {
  bool runs = false;  // up, and not stopped
  const Duties* duties = nullptr;
  Nanoseconds serve_until_tai_ns = kLongAgo;
  ClockReading now;
  const Monitor* monitor = nullptr;
};

class Ownership {
 public:
  using Look = std::function<NodeView(std::uint32_t node, bool with_clock)>;
  // `slots`: of the run's locks, by their numbers.
  Ownership(Events& events, std::vector<std::uint16_t> slots, std::uint32_t nodes,
            bool has_standbys, Look look);

  // The node has had a turn. promised: the latest lease end it told anybody in it, TAI.
  void turned(std::uint32_t node, Nanoseconds promised_tai_ns);
  void granted(std::uint32_t node, std::uint32_t key, std::uint64_t token);
  // All state is lost, so epochs may begin anew.
  void forget_epochs() {
    for (auto& [number, slot] : slots_) slot = {};
  }

 private:
  struct Owner {
    std::uint32_t node = 0;
    std::uint32_t restarts = 0;
  };
  struct Slot {
    std::uint32_t newest_epoch = 0;                     // served
    std::map<std::uint32_t, Nanoseconds> promised_tai;  // by epoch
    std::map<std::uint32_t, Owner> owners;              // likewise
  };

  void check_slot(std::uint32_t node, std::uint16_t number, const NodeView& view);
  void check_holders(const std::string& grant, std::uint32_t key, std::uint32_t former,
                     const NodeView& view);
  [[nodiscard]] static bool serves(const NodeView& view, std::uint16_t slot);

  Events& events_;
  std::vector<std::uint16_t> slot_of_key_;
  std::uint32_t nodes_;
  bool has_standbys_;
  Look look_;
  std::map<std::uint16_t, Slot> slots_;
  std::map<std::uint64_t, std::uint32_t> keys_by_token_;
};

}  // namespace driftlock::sim
