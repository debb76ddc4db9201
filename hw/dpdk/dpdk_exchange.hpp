// DpdkExchange: forwards a datagram that arrived on the wrong lcore's queue to the lcore that has
// its UDP port. Each lcore has one ring, which the others fill. It is unused if the NIC steers.
// Shared by the ports; forward() by any lcore, take() by the ring's lcore.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "hw/dpdk/dpdk_device.hpp"
#include "src/base/result.hpp"

struct rte_mbuf;
struct rte_ring;

namespace driftlock {

class DpdkExchange {
 public:
  // Lcore i gets the datagrams to first_udp_port + i. `pool`: owns any buffers left in the rings at
  // the end.
  [[nodiscard]] static Result<std::shared_ptr<DpdkExchange>> make(
      std::uint16_t lcores, std::uint16_t first_udp_port, std::shared_ptr<const DpdkPool> pool);
  ~DpdkExchange();
  DpdkExchange(const DpdkExchange&) = delete;
  DpdkExchange& operator=(const DpdkExchange&) = delete;

  // Whether some lcore has that port.
  [[nodiscard]] bool is_lcores(std::uint16_t udp_port) const {
    return static_cast<std::uint16_t>(udp_port - first_udp_port_) < rings_.size();
  }
  // False if the ring is full: the buffer stays the caller's.
  [[nodiscard]] bool forward(std::uint16_t udp_port, rte_mbuf* mbuf);
  [[nodiscard]] std::uint16_t take(std::uint16_t lcore, std::span<rte_mbuf*> out);
  [[nodiscard]] bool has_any(std::uint16_t lcore) const;

 private:
  DpdkExchange(std::uint16_t first_udp_port, std::shared_ptr<const DpdkPool> pool)
      : pool_(std::move(pool)), first_udp_port_(first_udp_port) {}

  const std::shared_ptr<const DpdkPool> pool_;
  const std::uint16_t first_udp_port_;
  std::vector<rte_ring*> rings_;  // by lcore
};

}  // namespace driftlock
