// DpdkDevice: an ethdev of DPDK's that the node owns outright, with a pair of queues for each lcore
// that drives it. Opened and closed by the main thread, shared by its ports (dpdk_port.hpp), which
// copy its traits; calibrate() belongs to a control thread. DPDK's headers stay in the .cpp.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "hw/clock/hardware_stamps.hpp"
#include "src/base/result.hpp"
#include "src/datapath/frame.hpp"
#include "src/datapath/ip_host.hpp"
#include "src/datapath/port.hpp"

struct rte_mempool;

namespace driftlock {

struct DpdkPortOptions {
  std::string device;      // DPDK's name: "net_af_xdp0", "0000:01:00.0"
  std::uint32_t ipv4 = 0;  // host byte order; the MAC address is the device's own
  std::uint16_t udp_port = 0;
  std::uint16_t vlan = 0;
  std::uint16_t ring_size = 1024;  // descriptors each way, if the driver allows it
  std::uint32_t buffers = 8191;    // for each lcore; 2^n - 1 wastes no memory
  bool interrupts = false;         // for wait()
  HardwareStampsOptions stamps{};
  HardwareStamps::Read read_phc{};  // the PHC that the NIC may stamp by; null: none
  Ipv6Address ipv6{};               // beside `ipv4`, or in its place
  IpHostOptions host{};
  std::uint8_t traffic_class = 0;  // of datagrams that have none of their own
  bool tags_stripped = false;      // the device silently strips the tag of `vlan`
  bool isolated = false;    // the kernel drives the port too, and keeps all but our datagrams
  bool shares_mtu = false;  // with an interface of the kernel's
  // Of each queue beyond those of the lcores, in a pool of its own; 0: it shares theirs.
  std::uint32_t queue_buffers = 0;
  std::function<void()> queue_opened{};  // after each receive queue, in their order
};

// Packet buffers of all lcores: one pool, so that any of them may send what another has received.
// Further queues of AF_XDP have a pool each, because the kernel keeps a record of a pool's every
// buffer for each socket. That driver copies a frame that is sent from another pool.
class DpdkPool {
 public:
  [[nodiscard]] static Result<std::shared_ptr<const DpdkPool>> make(const std::string& name,
                                                                    std::uint32_t buffers);
  ~DpdkPool();
  DpdkPool(const DpdkPool&) = delete;
  DpdkPool& operator=(const DpdkPool&) = delete;
  [[nodiscard]] rte_mempool* get() const { return pool_; }

 private:
  explicit DpdkPool(rte_mempool* pool) : pool_(pool) {}
  rte_mempool* const pool_;
};

class DpdkDevice {
 public:
  struct Traits {
    std::uint16_t port_id = 0;
    frame::MacAddress mac{};
    frame::Checksums checksums = frame::Checksums::kCompute;
    StampSource stamp_source = StampSource::kTsc;
    int stamp_offset = -1;  // of the mbuf's dynamic field
    std::uint64_t stamp_flag = 0;
    bool is_bond = false;
  };

  [[nodiscard]] static Result<std::shared_ptr<DpdkDevice>> open(
      const DpdkPortOptions& options, std::uint16_t queues, std::shared_ptr<const DpdkPool> pool,
      std::size_t lcore_queues = SIZE_MAX);
  ~DpdkDevice();
  DpdkDevice(const DpdkDevice&) = delete;
  DpdkDevice& operator=(const DpdkDevice&) = delete;

  [[nodiscard]] const Traits& traits() const { return traits_; }
  [[nodiscard]] rte_mempool* pool() const { return pool_->get(); }
  // How the NIC's stamps become ticks, if it gives any.
  [[nodiscard]] const HardwareStamps* stamps() const { return stamps_ ? &*stamps_ : nullptr; }
  // Takes another reading of the NIC's clock; call it about ten times a second. Does nothing
  // without hardware stamps.
  void calibrate();
  // Queue i gets the datagrams to options.udp_port + i, if the driver can steer them.
  [[nodiscard]] Status steer(const DpdkPortOptions& options, std::uint16_t queues);
  [[nodiscard]] std::uint64_t drops() const;  // by the device: no buffer, or a damaged frame
  [[nodiscard]] bool has_link() const;
  [[nodiscard]] bool is_removed() const;
  // A device of this process, or of its bond, has lost its queues: a VF does if its PF is reset.
  [[nodiscard]] static bool needs_reset();
  [[nodiscard]] const std::vector<std::string>& remarks() const { return remarks_; }

 private:
  explicit DpdkDevice(std::shared_ptr<const DpdkPool> pool) : pool_(std::move(pool)) {}
  [[nodiscard]] Status configure(const DpdkPortOptions& options, std::uint16_t queues);
  [[nodiscard]] Status open_queues(const DpdkPortOptions& options, std::uint16_t queues);
  [[nodiscard]] Status make_queue_pools(const DpdkPortOptions& options, std::uint16_t queues,
                                        std::size_t lcore_queues);
  [[nodiscard]] Status start(const DpdkPortOptions& options, std::uint64_t receive_offloads);
  void open_filters(const DpdkPortOptions& options, std::uint64_t receive_offloads);
  [[nodiscard]] bool wants_stamps(const DpdkPortOptions& options);
  [[nodiscard]] bool has_running_clock() const;
  [[nodiscard]] Status enable_hardware_stamps(const DpdkPortOptions& options, bool offered);
  [[nodiscard]] std::optional<PairedReading> read_clock() const;

  const std::shared_ptr<const DpdkPool> pool_;
  std::vector<std::shared_ptr<const DpdkPool>> queue_pools_;  // by receive queue
  Traits traits_;
  StampRules rules_;
  bool configured_ = false;
  bool started_ = false;
  std::optional<HardwareStamps> stamps_;  // if the NIC offers any
  std::vector<std::string> remarks_;
};

}  // namespace driftlock
