// A DPDK bond in LACP mode must speak to its switch although the node has nothing to send. The
// bond's member and the switch are the two ends of a ring.
#include <array>
#include <chrono>
#include <cstdio>
#include <thread>

#include <rte_dev.h>
#include <rte_ethdev.h>

#include "hw/dpdk/dpdk_port.hpp"
#include "hw/dpdk/dpdk_runtime.hpp"
#include "hw/dpdk/ring_devices.hpp"

namespace driftlock {
namespace {

bool has_lacp_frame(std::uint16_t port_id) {
  rte_mbuf* frame = nullptr;
  return rte_eth_rx_burst(port_id, 0, &frame, 1) == 1 &&
         rte_pktmbuf_mtod(frame, rte_ether_hdr*)->ether_type == RTE_BE16(RTE_ETHER_TYPE_SLOW);
}

Status run() {
  DpdkOptions options;
  options.huge_pages = false;
  const auto runtime = DpdkRuntime::start(options);
  if (!runtime.ok()) return runtime.error();
  const auto ends = make_ring_devices();
  if (!ends.ok()) return ends.error();
  const std::string member = RTE_VER_YEAR * 100 + RTE_VER_MONTH >= 2311 ? "member=" : "slave=";
  if (rte_dev_probe(("net_bonding0,mode=4," + member + ends->first).c_str()) != 0)
    return Error{"DPDK makes no bond"};
  const auto far_end = DpdkPort::open({.device = ends->second, .ipv4 = 2, .buffers = 2047});
  const auto bond = DpdkPort::open({.device = "net_bonding0", .ipv4 = 1, .buffers = 2047});
  if (!far_end.ok() || !bond.ok()) return far_end.ok() ? bond.error() : far_end.error();
  std::uint16_t far_port = 0;
  rte_eth_dev_get_port_by_name(ends->second.c_str(), &far_port);
  std::array<Datagram, kBurst> burst;
  for (int poll = 0; poll < 6000; ++poll) {
    if (bond.value()->receive(burst) == 0 && has_lacp_frame(far_port)) return done();
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return Error{"the idle bond has sent no LACP frame"};
}

}  // namespace
}  // namespace driftlock

int main() {
  const driftlock::Status result = driftlock::run();
  std::puts(result.ok() ? "the idle bond sends LACP frames" : result.error().message.c_str());
  return result.ok() ? 0 : 1;
}
