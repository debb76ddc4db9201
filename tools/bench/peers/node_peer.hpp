// Locks in a running driftlockd, over a kernel socket or a port of DPDK's.
#pragma once

#include <string>

#include "hw/dpdk/dpdk_port.hpp"
#include "hw/dpdk/dpdk_runtime.hpp"
#include "src/command/nic/pairs.hpp"

namespace driftlock::bench {

struct NodeAddress {
  std::string device;  // the client's vdev; empty: a kernel socket
  std::string ipv4 = "127.0.0.1";
  std::uint16_t udp_port = 4780;
  std::string mac;  // of the node's device, if the client's is DPDK's
  std::string key_file;
};
Endpoint endpoint(const NodeAddress& address);

// The client's end of NodeAddress::device.
struct ClientDevice {
  explicit ClientDevice(const NodeAddress& address);
  std::unique_ptr<DpdkRuntime> runtime;
  std::unique_ptr<DpdkPort> port;
};

// Here a connection is a datagram under way.
[[nodiscard]] Pairs run_node_peer(const NodeAddress& address, const Pressure& pressure);

}  // namespace driftlock::bench
