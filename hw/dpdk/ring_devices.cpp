#include "hw/dpdk/ring_devices.hpp"

#include <rte_errno.h>
#include <rte_eth_ring.h>
#include <rte_ring.h>

#include <vector>

namespace driftlock {
namespace {

constexpr unsigned kRingSize = 1024;

// Whoever sends to a port owns it, and so does whoever receives.
rte_ring* make_ring(const std::string& name) {
  return rte_ring_create(name.c_str(), kRingSize, SOCKET_ID_ANY, RING_F_SP_ENQ | RING_F_SC_DEQ);
}

}  // namespace

Result<std::pair<std::string, std::string>> make_ring_devices(unsigned queues) {
  std::vector<rte_ring*> there;
  std::vector<rte_ring*> back;
  for (unsigned queue = 0; queue < queues; ++queue) {
    there.push_back(make_ring("driftlock-there-" + std::to_string(queue)));
    back.push_back(make_ring("driftlock-back-" + std::to_string(queue)));
    if (there.back() == nullptr || back.back() == nullptr) {
      return Error{"DPDK makes no ring: " + std::string(rte_strerror(rte_errno))};
    }
  }
  if (rte_eth_from_rings("left", back.data(), queues, there.data(), queues, 0) < 0 ||
      rte_eth_from_rings("right", there.data(), queues, back.data(), queues, 0) < 0) {
    return Error{"DPDK makes no device of a ring: " + std::string(rte_strerror(rte_errno))};
  }
  return std::pair<std::string, std::string>("net_ring_left", "net_ring_right");
}

}  // namespace driftlock
