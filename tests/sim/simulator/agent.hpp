// SimAgent: the agent on a simulated client's host. It runs the real Witness over the faulty
// network, so its reports are late, lost, repeated, replayed and corrupted. One thread.
#pragma once

#include <map>

#include "src/agent/witness.hpp"
#include "tests/sim/simulator/events.hpp"
#include "tests/sim/simulator/network.hpp"

namespace driftlock::sim {

class SimAgent {
 public:
  SimAgent(Events& events, Network& network, std::uint32_t client)
      : events_(events), network_(network), client_(client) {}

  void report_alive(const Will& will) {
    const auto no_path = [](const Endpoint&, std::uint64_t) { return PathSigns{}; };
    Witness(will).report({.state = HostSigns::kRuns}, {.kernel = {.process = 1}, .own = {}},
                         no_path, events_.now_ns(), sender(kFirstPort));
  }

  // The agent notices the death after `late_ns`.
  void report_death(const Will& will, Nanoseconds late_ns) {
    events_.deaths[will.client_life] = events_.now_ns() + will.lock_delay_ms * kMillisecond;
    const auto port = static_cast<std::uint16_t>(kFirstPort + 1 + dead_.size());
    dead_.emplace(port, will);
    events_.after(late_ns, [this, port] {
      dead_.at(port).died(events_.now_ns());
      notify(port);
    });
  }

  void receive(const Packet& packet) {
    if (const auto found = dead_.find(packet.port); found != dead_.end())
      found->second.receive(packet.bytes);
  }

 private:
  static constexpr std::uint16_t kFirstPort = 40'000;

  Witness::Send sender(std::uint16_t port) {
    return [this, port](const Endpoint& to, std::span<const std::uint8_t> bytes) {
      network_.send({client_, node_at(to), port, true, false, {bytes.begin(), bytes.end()}});
    };
  }
  void notify(std::uint16_t port) {
    const Nanoseconds next_ns = dead_.at(port).notify(events_.now_ns(), sender(port));
    if (next_ns != kNever) events_.at(next_ns, [this, port] { notify(port); });
  }

  Events& events_;
  Network& network_;
  std::uint32_t client_;
  std::map<std::uint16_t, Witness> dead_;  // by port
};

}  // namespace driftlock::sim
