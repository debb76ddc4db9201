#include "src/node/lcore/dpdk_watch.hpp"

#include "hw/os/socket_address.hpp"
#include "src/base/formatted.hpp"

namespace driftlock {
namespace {

constexpr std::uint64_t kGatewayPatienceS = 5;

std::string mac_text(const frame::MacAddress& mac) {
  return formatted("{:02x}:{:02x}:{:02x}:{:02x}:{:02x}:{:02x}", mac[0], mac[1], mac[2], mac[3],
                   mac[4], mac[5]);
}

}  // namespace

IpHostOptions host_options(const Options::Port& options) {
  IpHostOptions host{host_addresses(options.gateway), static_cast<unsigned>(options.prefix_length),
                     static_cast<unsigned>(options.ipv6_prefix_length)};
  const PortDevice device(options);
  if (device.interface().empty() && !device.is_bifurcated()) return host;
  // That program may take all traffic from the kernel.
  if (!device.argument("xdp_prog").empty()) return host;
  for (const Endpoint& own : host_addresses(options.address).each_at(0)) {
    (own.is_ipv6() ? host.shares_ipv6 : host.shares_ipv4) = kernel_has_address(own);
  }
  return host;
}

DpdkWatch::DpdkWatch(const Options::Port& options, DpdkPort& first,
                     std::unique_ptr<SharedInterface> shared)
    : options_(options), host_(host_options(options)), port_(first), shared_(std::move(shared)) {}

Status DpdkWatch::turn() {
  note_link(shared_ ? has_link(shared_->name()) : port_.device().has_link(), options_.device);
  if (Status unchanged = check_unchanged(); !unchanged.ok()) return unchanged;
  const bool mirrored = port_.mirror().is_on();
  port_.mirror().follow(options_.mirror);
  if (port_.mirror().is_on() != mirrored) {
    log_line(LogLevel::kInfo,
             mirrored ? "port: the mirror is off" : "port: the mirror gets a copy of every frame",
             {{"interface", options_.mirror}});
  }
  if (!link_is_up()) {
    seconds_up_ = 0;
    return done();
  }
  tell_of_stamps();
  tell_of_neighbours();
  for (const frame::ControlFrame& frame : port_.host().frames_due(seconds_up_++)) port_.post(frame);
  return done();
}

Status DpdkWatch::check_unchanged() const {
  if (port_.device().is_removed()) return Error{options_.device + " was removed"};
  if (DpdkDevice::needs_reset())
    return Error{options_.device + " was reset, by its physical function or its firmware"};
  if (Status unchanged = shared_ ? shared_->check_unchanged() : done(); !unchanged.ok())
    return unchanged;
  const IpHostOptions now = host_options(options_);
  if (link_is_up() &&
      (now.shares_ipv4 != host_.shares_ipv4 || now.shares_ipv6 != host_.shares_ipv6)) {
    return Error{"the kernel has taken or given up the address " + options_.address};
  }
  return done();
}

void DpdkWatch::tell_of_stamps() {
  const DpdkPortCounters& counters = port_.counters();
  if (told_of_stamps_ || counters.stamps_out_of_range.read() <= counters.received.read() / 2 + 8)
    return;
  told_of_stamps_ = true;
  log_line(LogLevel::kWarning,
           "port: most of the NIC's stamps do not fit its clock, and the TSC replaces them; check "
           "port.stamps_phc, and on mlx5 REAL_TIME_CLOCK_ENABLE",
           {{"device", options_.device}});
}

void DpdkWatch::tell_of_neighbours() {
  for (const Endpoint& rival : port_.host().take_conflicts()) {
    note_conflict();
    log_line(LogLevel::kError, "port: address conflict: another host has the node's address",
             {{"address", host_text(rival)}, {"mac", mac_text(rival.mac)}});
  }
  if (seconds_up_ != kGatewayPatienceS) return;
  for (const Endpoint& gateway : port_.host().silent_gateways()) {
    log_line(LogLevel::kWarning,
             "port: the gateway does not answer; until it does, answers go back the way their "
             "requests came",
             {{"gateway", host_text(gateway)}});
  }
}

}  // namespace driftlock
