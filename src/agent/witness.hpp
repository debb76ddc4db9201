// Witness: what an agent tells the nodes about one client, and when. A pure state machine; times
// are of a clock that never steps.
//
// Invariant: no node is told of a death before died(), nor that the locks are free before the lock
// delay has passed since.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "src/wire/witness.hpp"

namespace driftlock {

class Witness {
 public:
  using Send = std::function<void(const Endpoint&, std::span<const std::uint8_t>)>;
  using PathOf = std::function<PathSigns(const Endpoint& node, std::uint64_t session_id)>;

  explicit Witness(Will will) : will_(std::move(will)), nodes_(will_.nodes.size()) {}

  // Sends the signs of a living client, once. Call it every second.
  void report(const HostSigns& host, const Usage& usage, const PathOf& path_of, Nanoseconds now_ns,
              const Send& send);

  // The kernel says that the client has ended.
  void died(Nanoseconds now_ns);
  [[nodiscard]] bool has_died() const { return died_ns_ != kNever; }
  // Sends the notices of death that are due. Returns when to call again; kNever if nothing is left.
  [[nodiscard]] Nanoseconds notify(Nanoseconds now_ns, const Send& send);

  void receive(std::span<const std::uint8_t> datagram);
  [[nodiscard]] const Will& will() const { return will_; }

 private:
  struct WitnessedNode {
    wire::Fate heard = wire::Fate::kAlive;  // the last that it has acknowledged
    std::uint64_t session_id = 0;
  };

  Will will_;
  std::vector<WitnessedNode> nodes_;  // as in the will
  std::uint32_t reports_ = 0;
  Nanoseconds died_ns_ = kNever;
  Nanoseconds repeat_ns_ = kNever;
};

}  // namespace driftlock
