// SharedInterface: an interface of the kernel's that the node drives beside it, by AF_XDP or
// af_packet. AF_XDP gets a socket at every receive queue, since the NIC spreads clients over all of
// them. Owned by the main thread; kernel_drops() by any.
#pragma once

#include <atomic>
#include <memory>

#include "bpf/port_steering.hpp"
#include "hw/dpdk/dpdk_port.hpp"
#include "hw/net/flow_rules.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock {

class SharedInterface {
 public:
  using Ports = std::vector<std::unique_ptr<DpdkPort>>;

  [[nodiscard]] static Result<std::unique_ptr<SharedInterface>> plan(const Options::Port& options);
  // The virtual devices to start DPDK with.
  [[nodiscard]] const std::vector<std::string>& vdevs() const { return vdevs_; }
  [[nodiscard]] Result<Ports> open(DpdkPortOptions options);

  [[nodiscard]] const std::string& name() const { return target_.interface; }
  [[nodiscard]] const SteeringTarget* steering() const { return stub_ ? &target_ : nullptr; }
  // An Error if the interface has changed since the port was opened.
  [[nodiscard]] Status check_unchanged() const;
  [[nodiscard]] std::uint64_t kernel_drops();

 private:
  explicit SharedInterface(const Options::Port& options);
  [[nodiscard]] Status plan_af_xdp();
  void take_new_socket();
  [[nodiscard]] Error explained(const Error& error) const;
  void steer(const DpdkPortOptions& options, Ports& ports);
  void join_groups(const Ipv6Address& address);

  const PortDevice device_;
  const std::uint16_t lcores_;
  const unsigned index_;
  const ReceiveQueues queues_;
  const std::optional<frame::MacAddress> mac_;
  std::vector<std::string> vdevs_;
  std::vector<DpdkQueues> planned_;
  std::unique_ptr<SteeringStub> stub_;  // null: af_packet, or the operator's own XDP program
  SteeringTarget target_;
  std::unique_ptr<FlowRules> rules_;
  Descriptor groups_;  // the NIC lets their multicast in while this is open
  std::atomic<std::uint64_t> packet_drops_{0};
};

}  // namespace driftlock
