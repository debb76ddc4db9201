#include "src/node/lcore/socket_stamps.hpp"

#include <cerrno>
#include <cstring>

#include "hw/os/interface.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

// -1 if it stamps nothing.
int stamp_clock_of(const std::string& interface) {
  const std::optional<TimestampAbilities> abilities = timestamping_of(interface);
  return abilities && abilities->hardware_receive ? abilities->phc : -1;
}

void tell_trouble(const std::string& interface, const std::string& trouble) {
  log_line(LogLevel::kInfo, "port: requests are stamped by the kernel, not by the NIC",
           {{"interface", interface}, {"trouble", trouble}});
}

}  // namespace

std::shared_ptr<SocketStamps> SocketStamps::open(std::string interface) {
  if (interface.empty()) {
    std::vector<std::string> able = interface_names();
    std::erase_if(
        able, [](const std::string& each) { return stamp_clock_of(each) < 0 || !has_link(each); });
    if (able.size() > 1)
      tell_trouble("any", "several NICs could; name the address of one in port.address");
    if (able.size() != 1) return nullptr;
    interface = able.front();
  }
  const int clock = stamp_clock_of(interface);
  if (clock < 0) return nullptr;
  auto phc = PhcSource::open({.device = "/dev/ptp" + std::to_string(clock)});
  if (!phc.ok()) {
    tell_trouble(interface, phc.error().message);
    return nullptr;
  }
  return std::shared_ptr<SocketStamps>(new SocketStamps(interface, std::move(phc).value()));
}

// A NIC that stamps PTP alone is not asked for more: a refusal may change its settings.
void SocketStamps::keep_on() {
  const bool able = timestamping_of(interface_).value_or(TimestampAbilities{}).all_packets;
  const bool on = able && stamp_all_packets(interface_);
  if (on_.exchange(on) && !on)
    tell_trouble(interface_, able ? std::strerror(errno) : "it stamps PTP alone");
}

}  // namespace driftlock
