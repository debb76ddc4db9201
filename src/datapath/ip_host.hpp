// IpHost: what a node that does IP itself knows of its network: the MAC addresses of its gateways,
// and whether another host claims its address. Shared by the lcores of a port, any of which may get
// a neighbour's message, and read by a control thread: each fact is one atomic word. Pure.
//
// It keeps no table of neighbours: on its own network a sender is answered at the MAC address that
// its request came from.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "src/datapath/neighbours.hpp"

namespace driftlock {

struct IpHostOptions {
  HostAddresses gateway{};
  unsigned ipv4_prefix_length = 24;  // of its own network
  unsigned ipv6_prefix_length = 64;
  // The kernel has that address too, and answers neighbours and other ports.
  bool shares_ipv4 = false;
  bool shares_ipv6 = false;
};

class IpHost {
 public:
  IpHost(const frame::Interface& self, const IpHostOptions& options);

  // The port without the addresses that it shares: those for which it answers neighbours.
  [[nodiscard]] const frame::Interface& alone() const { return alone_; }
  [[nodiscard]] bool has_gateway() const { return options_.gateway != HostAddresses{}; }

  // Returns `peer` with the next hop's MAC address, or unchanged until a gateway has answered.
  // Called by lcores.
  [[nodiscard]] Endpoint routed(Endpoint peer) const;
  // False if the message is our own or claims our IP address. It then gets no answer.
  [[nodiscard]] bool hear(const frame::NeighbourMessage& message);

  // The frames to send at `second` after the link came up. A control thread calls it once a second.
  [[nodiscard]] std::vector<frame::ControlFrame> frames_due(std::uint64_t second) const;
  [[nodiscard]] std::vector<Endpoint> silent_gateways() const;
  // Our addresses that others have claimed since the last call, with their MAC addresses.
  [[nodiscard]] std::vector<Endpoint> take_conflicts();

 private:
  struct Family {
    Endpoint address;  // unset if shared with the kernel
    Endpoint gateway;
    std::atomic<std::uint64_t> gateway_mac{0};  // 0: not heard
    std::atomic<std::uint64_t> rival_mac{0};
  };
  [[nodiscard]] bool is_on_link(const Endpoint& peer) const;

  const IpHostOptions options_;
  frame::Interface alone_;
  std::array<Family, 2> families_;  // IPv4, IPv6
};

}  // namespace driftlock
