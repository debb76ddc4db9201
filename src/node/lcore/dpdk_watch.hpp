// DpdkWatch: the PortWatch of a port that does IP itself.
#pragma once

#include "src/node/lcore/port_watch.hpp"
#include "src/node/lcore/shared_interface.hpp"

namespace driftlock {

// The IpHost's options, from the port's and the kernel's current addresses.
[[nodiscard]] IpHostOptions host_options(const Options::Port& options);

class DpdkWatch final : public PortWatch {
 public:
  // `first`: the port of lcore 0. `shared`: null if DPDK drives the device itself.
  DpdkWatch(const Options::Port& options, DpdkPort& first, std::unique_ptr<SharedInterface> shared);

  [[nodiscard]] Status turn() override;
  [[nodiscard]] std::uint64_t kernel_drops() override {
    return shared_ ? shared_->kernel_drops() : 0;
  }
  [[nodiscard]] const SteeringTarget* steering() const override {
    return shared_ ? shared_->steering() : nullptr;
  }

 private:
  [[nodiscard]] Status check_unchanged() const;
  void tell_of_stamps();
  void tell_of_neighbours();

  const Options::Port options_;
  const IpHostOptions host_;
  DpdkPort& port_;
  const std::unique_ptr<SharedInterface> shared_;
  bool told_of_stamps_ = false;
  std::uint64_t seconds_up_ = 0;
};

}  // namespace driftlock
