// DpdkPort: the Port concept over queues of any DPDK ethdev (dpdk_device.hpp): it answers
// neighbours and ping itself, and takes UDP to its own address and port alone; what is for another
// lcore's port it hands on. One lcore owns it (receive, allocate, send, release); calibrate()
// belongs to a control thread; counters are read by any. Nothing is allocated after open(). DPDK's
// headers stay in the .cpp.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "hw/dpdk/dpdk_device.hpp"
#include "hw/dpdk/dpdk_exchange.hpp"
#include "hw/net/frame_mirror.hpp"
#include "src/base/counter.hpp"
#include "src/base/result.hpp"
#include "src/base/spsc_ring.hpp"
#include "src/base/token_bucket.hpp"
#include "src/datapath/frame.hpp"
#include "src/datapath/port.hpp"

struct rte_mbuf;

namespace driftlock {

// writer: the port's lcore.
struct DpdkPortCounters {
  Counter received;             // datagrams handed out
  Counter sent;                 // datagrams the device took
  Counter send_drops;           // datagrams it did not take
  Counter neighbour_answers;    // ARP, neighbour discovery, echo, "port unreachable"
  Counter no_buffer;            // allocate() refused
  Counter hops;                 // datagrams that had come to another lcore's queue
  Counter hop_drops;            // to another lcore, whose ring was full
  Counter stamps_out_of_range;  // hardware stamps that made no sense: TSC used instead
  std::array<Counter, frame::kRefusalCount> refused;  // frames not served, by frame::Refusal
};

struct DpdkQueues {
  std::string device;
  std::uint16_t count = 1;
};

class DpdkPort {
 public:
  [[nodiscard]] static Result<std::unique_ptr<DpdkPort>> open(const DpdkPortOptions& options);
  // Opens one port per lcore, with UDP ports from options.udp_port up. `devices`: one, with a queue
  // per lcore; or one for each lcore, such as the sockets of AF_XDP at the queues of an interface.
  [[nodiscard]] static Result<std::vector<std::unique_ptr<DpdkPort>>> open(
      const DpdkPortOptions& options, std::uint16_t lcores,
      const std::vector<std::string>& devices);
  // Like open(), with at least as many queues as lcores, assigned round-robin. An lcore sends on
  // its first queue.
  [[nodiscard]] static Result<std::vector<std::unique_ptr<DpdkPort>>> open_queues(
      const DpdkPortOptions& options, std::uint16_t lcores, const std::vector<DpdkQueues>& devices);
  DpdkPort(const DpdkPort&) = delete;
  DpdkPort& operator=(const DpdkPort&) = delete;

  // The Port concept.
  [[nodiscard]] std::size_t receive(std::span<Datagram> out);
  [[nodiscard]] bool allocate(Datagram& datagram);
  void send(std::span<Datagram> datagrams);
  void release(Datagram& datagram);

  // Sleeps until a packet arrives or `at_most_ns` passes; without receive interrupts, always the
  // full time. Only the thread that called get_woken() may call it.
  void wait(Nanoseconds at_most_ns);
  // Enables receive interrupts for this thread. False if the driver has none.
  [[nodiscard]] bool get_woken();

  // DpdkDevice::calibrate(), once for all its queues.
  void calibrate() {
    if (queue_ == 0) device_->calibrate();
  }

  // The NIC steers datagrams to the first queues, so the others are polled rarely. Before polling.
  void rely_on_steering() { steered_ = true; }
  // The lcore sends it at its next poll. producer: one control thread.
  void post(const frame::ControlFrame& frame) { static_cast<void>(posted_.push(frame)); }

  // Shared by all lcores.
  [[nodiscard]] IpHost& host() { return shared_->host; }
  [[nodiscard]] FrameMirror& mirror() { return shared_->mirror; }

  [[nodiscard]] const DpdkDevice& device() const { return *device_; }
  [[nodiscard]] StampSource stamp_source() const { return traits_.stamp_source; }
  [[nodiscard]] const frame::Interface& interface() const { return self_; }
  [[nodiscard]] const DpdkPortCounters& counters() const { return counters_; }
  // Drops by the devices; the first lcore reports them for all.
  [[nodiscard]] std::uint64_t device_drops() const;
  [[nodiscard]] std::vector<std::string> remarks() const {
    return queue_ == 0 ? device_->remarks() : std::vector<std::string>{};
  }

 private:
  struct Shared {
    Shared(const frame::Interface& self, const IpHostOptions& options) : host(self, options) {}
    IpHost host;
    FrameMirror mirror;
    std::vector<std::shared_ptr<DpdkDevice>> devices;
    std::shared_ptr<DpdkExchange> exchange;  // null: there is one lcore
  };
  struct Queue {
    DpdkDevice* device = nullptr;
    std::uint16_t number = 0;
  };
  DpdkPort(const DpdkPortOptions& options, std::uint16_t lcore, const Queue& queue,
           std::shared_ptr<Shared> shared);
  [[nodiscard]] std::size_t poll_queues(std::span<rte_mbuf*> mbufs);
  void restore_tag(rte_mbuf* mbuf) const;
  [[nodiscard]] bool accept(rte_mbuf* mbuf, std::uint64_t now, Datagram& datagram);
  void refuse(rte_mbuf* mbuf, frame::Refusal refusal, const frame::View& view);
  [[nodiscard]] bool answer_neighbour(rte_mbuf* mbuf, frame::Refusal& refusal,
                                      const Endpoint& sender);
  void refuse_port(std::span<const std::uint8_t> request, frame::View view);
  [[nodiscard]] bool hand_on(rte_mbuf* mbuf, std::uint16_t udp_port);
  std::uint16_t send_control(const frame::ControlFrame& frame);
  // How many the device took.
  std::uint16_t transmit(rte_mbuf** mbufs, std::uint16_t count);
  void copy_to_mirror(std::span<rte_mbuf* const> mbufs) const;

  const std::shared_ptr<Shared> shared_;
  DpdkDevice* const device_;
  DpdkExchange* const exchange_;
  const DpdkDevice::Traits traits_;
  const std::uint16_t lcore_;
  const std::uint16_t queue_;
  const frame::Interface self_;
  const frame::HeaderWriter writer_;
  const std::uint8_t traffic_class_;
  const bool tags_stripped_;
  std::vector<Queue> other_queues_;
  std::size_t polls_ = 0;
  std::size_t last_polled_ = 0;  // 0: the first queue
  bool steered_ = false;
  bool rested_ = false;        // since the last poll
  bool woken_ = false;         // by interrupts
  DeviceClockMap device_map_;  // the burst's copy
  SpscRing<frame::ControlFrame> posted_{16};
  frame::ControlFrame last_posted_;  // here, so that a poll need not clear one
  TokenBucket refusals_;             // rate limit of "port unreachable"
  DpdkPortCounters counters_;
};

}  // namespace driftlock
