// Network: carries datagrams between clients and nodes, and does to them what the faults in force
// say. Every packet-level choice comes from a stream of its own. One thread.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "src/base/random.hpp"
#include "src/datapath/port.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

struct Packet {
  std::uint32_t client = 0;
  std::uint32_t node = 0;
  std::uint16_t port = 0;  // the client's: another in each of its lives
  bool to_node = false;
  bool tampered = false;  // no longer what its sender signed
  std::vector<std::uint8_t> bytes;
  std::size_t number = 0;  // given by its network; a copy has the same
};

// A node's address, as clients and the map of slots know it.
inline Endpoint node_endpoint(std::uint32_t node) {
  return {0x0A010000U + node, 4780, {}};
}
inline std::uint32_t node_at(const Endpoint& endpoint) {
  return endpoint.ipv4 - 0x0A010000U;
}

class Network {
 public:
  using Deliver = std::function<void(Packet)>;
  Network(Events& events, Random random, std::uint32_t clients, std::uint32_t nodes,
          SimTotals& totals)
      : events_(events),
        random_(random),
        totals_(totals),
        nodes_(nodes),
        links_(std::size_t{clients} * nodes),
        base_delay_ns_(random_.spread(10 * kMicrosecond, 2 * kMillisecond)) {}

  void connect(Deliver to_node, Deliver to_client) {
    to_node_ = std::move(to_node);
    to_client_ = std::move(to_client);
  }
  void send(Packet packet);
  void delay_errors() { delays_errors_ = true; }
  // A fault of a network kind comes into force, or ends.
  void begin(const Fault& fault);
  void end(const Fault& fault);

 private:
  struct Link {
    std::vector<Fault> faults;
    std::map<std::uint8_t, std::vector<Packet>> heard;  // by the first operation
  };
  [[nodiscard]] Nanoseconds delay(const Link& link, bool to_node);
  [[nodiscard]] bool strikes(const Link& link, FaultKind kind);
  [[nodiscard]] bool cut(const Link& link, bool to_node);
  void eavesdrop(Link& link, const Packet& packet);
  void tamper(Packet& packet);
  void deliver(Packet packet, Nanoseconds delay_ns);
  void count(FaultKind kind) { ++totals_.injected[static_cast<std::size_t>(kind)]; }
  template <typename Each>
  void each_link(const Fault& fault, Each&& each);

  Events& events_;
  Random random_;
  SimTotals& totals_;
  std::size_t nodes_;
  std::vector<Link> links_;  // of each client to each node
  Nanoseconds base_delay_ns_;
  std::size_t sent_ = 0;
  bool delays_errors_ = false;
  Deliver to_node_;
  Deliver to_client_;
};

}  // namespace driftlock::sim
