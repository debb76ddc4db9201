// A DPDK bond in LACP mode must speak to its switch although the node has nothing to send. With an
// argument: it must answer ARP. The bond's member and the switch are the two ends of a ring.
#include <array>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <thread>

#include <rte_arp.h>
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

// Broadcasts "who has the address 1?".
void ask_by_arp(std::uint16_t port_id) {
  static rte_mempool* const pool = rte_pktmbuf_pool_create("arp", 2047, 0, 0, 2048, SOCKET_ID_ANY);
  rte_mbuf* frame = rte_pktmbuf_alloc(pool);
  if (frame == nullptr) return;
  auto* const head = reinterpret_cast<rte_ether_hdr*>(rte_pktmbuf_append(frame, 60));
  std::memset(&head->dst_addr, 0xFF, sizeof(head->dst_addr));
  rte_eth_macaddr_get(port_id, &head->src_addr);
  head->ether_type = RTE_BE16(RTE_ETHER_TYPE_ARP);
  const rte_arp_hdr question{RTE_BE16(RTE_ARP_HRD_ETHER),
                             RTE_BE16(RTE_ETHER_TYPE_IPV4),
                             6,
                             4,
                             RTE_BE16(RTE_ARP_OP_REQUEST),
                             {head->src_addr, RTE_BE32(2), {}, RTE_BE32(1)}};
  std::memcpy(head + 1, &question, sizeof(question));
  if (rte_eth_tx_burst(port_id, 0, &frame, 1) == 0) rte_pktmbuf_free(frame);
}

// The switch is a second bond.
Status answer_arp(const std::string& far_member) {
  if (rte_dev_probe(("net_bonding1,mode=4," + far_member).c_str()) != 0)
    return Error{"DPDK makes no second bond"};
  const auto far_end = DpdkPort::open({.device = "net_bonding1", .ipv4 = 2, .buffers = 2047});
  const auto bond = DpdkPort::open({.device = "net_bonding0", .ipv4 = 1, .buffers = 2047});
  if (!far_end.ok() || !bond.ok()) return far_end.ok() ? bond.error() : far_end.error();
  std::uint16_t far_port = 0;
  rte_eth_dev_get_port_by_name("net_bonding1", &far_port);
  std::array<Datagram, kBurst> burst;
  for (int poll = 0; poll < 6000; ++poll) {
    ask_by_arp(far_port);
    if (far_end.value()->receive(burst) + bond.value()->receive(burst) != 0)
      return Error{"a datagram from nowhere"};
    if (bond.value()->counters().neighbour_answers.read() != 0) return done();
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return Error{"the bond has not answered ARP"};
}

Status run(bool asks_by_arp) {
  DpdkOptions options;
  options.huge_pages = false;
  const auto runtime = DpdkRuntime::start(options);
  if (!runtime.ok()) return runtime.error();
  const auto ends = make_ring_devices();
  if (!ends.ok()) return ends.error();
  const std::string member = RTE_VER_YEAR * 100 + RTE_VER_MONTH >= 2311 ? "member=" : "slave=";
  if (rte_dev_probe(("net_bonding0,mode=4," + member + ends->first).c_str()) != 0)
    return Error{"DPDK makes no bond"};
  if (asks_by_arp) return answer_arp(member + ends->second);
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

int main(int count, char** /*arguments*/) {
  const driftlock::Status result = driftlock::run(count > 1);
  std::puts(result.ok() ? "the bond has spoken" : result.error().message.c_str());
  return result.ok() ? 0 : 1;
}
