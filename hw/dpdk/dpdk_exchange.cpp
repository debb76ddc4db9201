#include "hw/dpdk/dpdk_exchange.hpp"

#include <rte_errno.h>
#include <rte_mbuf.h>
#include <rte_ring.h>

#include <array>
#include <string>

namespace driftlock {
namespace {

constexpr unsigned kRingSize = 1024;  // datagrams; more than that would wait too long in it

}  // namespace

Result<std::shared_ptr<DpdkExchange>> DpdkExchange::make(std::uint16_t lcores,
                                                         std::uint16_t first_udp_port,
                                                         std::shared_ptr<const DpdkPool> pool) {
  std::shared_ptr<DpdkExchange> exchange(new DpdkExchange(first_udp_port, std::move(pool)));
  for (std::uint16_t lcore = 0; lcore < lcores; ++lcore) {
    const std::string name =
        "driftlock-hop-" + std::to_string(first_udp_port) + "-" + std::to_string(lcore);
    rte_ring* const ring = rte_ring_create(name.c_str(), kRingSize, SOCKET_ID_ANY, RING_F_SC_DEQ);
    if (ring == nullptr) {
      return Error{"DPDK makes no ring between lcores: " + std::string(rte_strerror(rte_errno))};
    }
    exchange->rings_.push_back(ring);
  }
  return exchange;
}

DpdkExchange::~DpdkExchange() {
  std::array<rte_mbuf*, 1> left{};
  for (std::uint16_t lcore = 0; lcore < rings_.size(); ++lcore) {
    while (take(lcore, left) != 0) rte_pktmbuf_free(left.front());
    rte_ring_free(rings_[lcore]);
  }
}

bool DpdkExchange::forward(std::uint16_t udp_port, rte_mbuf* mbuf) {
  return rte_ring_mp_enqueue(rings_[static_cast<std::uint16_t>(udp_port - first_udp_port_)],
                             mbuf) == 0;
}

std::uint16_t DpdkExchange::take(std::uint16_t lcore, std::span<rte_mbuf*> out) {
  return static_cast<std::uint16_t>(
      rte_ring_sc_dequeue_burst(rings_[lcore], reinterpret_cast<void**>(out.data()),
                                static_cast<unsigned>(out.size()), nullptr));
}

bool DpdkExchange::has_any(std::uint16_t lcore) const {
  return rte_ring_empty(rings_[lcore]) == 0;
}

}  // namespace driftlock
