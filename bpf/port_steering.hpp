// The XDP program of an interface that driftlockd drives by AF_XDP: port_steer.bpf.h says what it
// takes. DPDK's driver would load a program of libxdp's that takes everything, and that only
// CAP_SYS_ADMIN can load. Owned by the main thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "bpf/lock_probe.h"
#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"

struct bpf_link;
struct bpf_map;
struct lock_stub_bpf;

namespace driftlock {

struct SteeringTarget {
  std::string interface;
  steered_addresses addresses{};
  std::uint16_t udp_port = 0;
  std::uint16_t udp_ports = 1;
  std::uint32_t first_queue = 0;
  std::vector<int> sockets;  // of that queue and those after it

  [[nodiscard]] Status fill(const bpf_map* sockets_map) const;
};

// Whether this process may attach an XDP program there, and the place is free.
[[nodiscard]] Status check_xdp(const std::string& interface);

// The file that DPDK's AF_XDP driver is given to load. Keep it until the port is open.
class SteeringStub {
 public:
  [[nodiscard]] static Result<std::unique_ptr<SteeringStub>> make();
  // To be added to "net_af_xdp0,iface=IF".
  [[nodiscard]] std::string argument() const;
  // Each device of the driver attaches the stub, which works only if no program is attached.
  static void detach(const std::string& interface);

 private:
  explicit SteeringStub(Descriptor file) : file_(std::move(file)) {}
  const Descriptor file_;
};

// Create it once the port is open. The program is detached when this process ends, even by a crash.
// A probe on the same interface does this work instead (Probe::steer()).
class PortSteering {
 public:
  [[nodiscard]] static Result<std::unique_ptr<PortSteering>> attach(const SteeringTarget& target);
  ~PortSteering();
  PortSteering(const PortSteering&) = delete;
  PortSteering& operator=(const PortSteering&) = delete;

 private:
  explicit PortSteering(lock_stub_bpf* skeleton) : skeleton_(skeleton) {}
  lock_stub_bpf* const skeleton_;
  bpf_link* link_ = nullptr;
};

}  // namespace driftlock
