// DpdkExchange: the way of a datagram that has come to another lcore's queue than that of the lcore
// whose UDP port it names: a ring for each lcore, into which the others put its buffers. Nobody
// writes to it, or waits for it, where the NIC steers. Owned by the ports together; forward() by
// any lcore, take() by the one.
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
  // Of lcore i are the datagrams to first_udp_port + i. `pool`: of the buffers that may be left in
  // the rings at the end.
  [[nodiscard]] static Result<std::shared_ptr<DpdkExchange>> make(
      std::uint16_t lcores, std::uint16_t first_udp_port, std::shared_ptr<const DpdkPool> pool);
  ~DpdkExchange();
  DpdkExchange(const DpdkExchange&) = delete;
  DpdkExchange& operator=(const DpdkExchange&) = delete;

  // Whether some lcore has that port.
  [[nodiscard]] bool is_lcores(std::uint16_t udp_port) const {
    return static_cast<std::uint16_t>(udp_port - first_udp_port_) < rings_.size();
  }
  // False where the ring is full: the buffer stays the caller's.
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
