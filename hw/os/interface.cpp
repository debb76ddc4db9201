#include "hw/os/interface.hpp"

#include <linux/ethtool.h>
#include <linux/net_tstamp.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

namespace driftlock {
namespace {

constexpr unsigned kModes = IFF_UP | IFF_PROMISC | IFF_ALLMULTI;

// One question about an interface; false if it has no answer.
bool ask(unsigned long request, const std::string& interface, ifreq& question) {
  if (interface.empty() || interface.size() >= sizeof(question.ifr_name)) return false;
  std::copy(interface.begin(), interface.end(), question.ifr_name);
  question.ifr_name[interface.size()] = 0;
  const int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const bool answered = ioctl(descriptor, request, &question) == 0;
  close(descriptor);
  return answered;
}

bool ask_with(unsigned long request, const std::string& interface, void* data) {
  ifreq question{};
  question.ifr_data = static_cast<char*>(data);
  return ask(request, interface, question);
}

}  // namespace

bool ask_ethtool(const std::string& interface, void* command) {
  return ask_with(SIOCETHTOOL, interface, command);
}

std::vector<std::string> interface_names() {
  std::vector<std::string> names;
  auto* const all = if_nameindex();
  if (all == nullptr) return names;
  for (const auto* each = all; each->if_index != 0; ++each) names.emplace_back(each->if_name);
  if_freenameindex(all);
  return names;
}

std::optional<TimestampAbilities> timestamping_of(const std::string& interface) {
  ethtool_ts_info info{};
  info.cmd = ETHTOOL_GET_TS_INFO;
  if (!ask_ethtool(interface, &info)) return std::nullopt;
  const auto can = [&info](unsigned ability) { return (info.so_timestamping & ability) != 0; };
  TimestampAbilities abilities;
  const bool raw = can(SOF_TIMESTAMPING_RAW_HARDWARE);
  abilities.hardware_receive = raw && can(SOF_TIMESTAMPING_RX_HARDWARE);
  abilities.hardware_transmit = raw && can(SOF_TIMESTAMPING_TX_HARDWARE);
  abilities.all_packets = (info.rx_filters & (1U << HWTSTAMP_FILTER_ALL)) != 0;
  abilities.software = can(SOF_TIMESTAMPING_RX_SOFTWARE);
  abilities.phc = info.phc_index;
  return abilities;
}

std::optional<std::string> driver_of(const std::string& interface) {
  ethtool_drvinfo info{};
  info.cmd = ETHTOOL_GDRVINFO;
  if (!ask_ethtool(interface, &info)) return std::nullopt;
  return std::string(info.driver, strnlen(info.driver, sizeof(info.driver)));
}

std::optional<unsigned> flags_of(const std::string& interface) {
  ifreq question{};
  if (!ask(SIOCGIFFLAGS, interface, question)) return std::nullopt;
  return static_cast<unsigned short>(question.ifr_flags);
}

std::optional<int> mtu_of(const std::string& interface) {
  ifreq question{};
  if (!ask(SIOCGIFMTU, interface, question)) return std::nullopt;
  return question.ifr_mtu;
}

std::optional<std::array<std::uint8_t, 6>> mac_of(const std::string& interface) {
  ifreq question{};
  if (!ask(SIOCGIFHWADDR, interface, question)) return std::nullopt;
  std::array<std::uint8_t, 6> mac{};
  std::memcpy(mac.data(), question.ifr_hwaddr.sa_data, mac.size());
  return mac;
}

// The flag follows the driver by up to a second.
bool has_link(const std::string& interface) {
  ethtool_value link{ETHTOOL_GLINK, 0};
  if (ask_ethtool(interface, &link)) return link.data != 0;
  return (flags_of(interface).value_or(0) & IFF_RUNNING) != 0;
}

bool strips_vlan_tags(const std::string& interface) {
  ethtool_value flags{ETHTOOL_GFLAGS, 0};
  return ask_ethtool(interface, &flags) && (flags.data & ETH_FLAG_RXVLAN) != 0;
}

ReceiveQueues receive_queues_of(const std::string& interface) {
  ethtool_channels channels{};
  channels.cmd = ETHTOOL_GCHANNELS;
  if (ask_ethtool(interface, &channels) && channels.combined_count + channels.rx_count > 0) {
    return {channels.combined_count + channels.rx_count, channels.rx_count == 0};
  }
  ReceiveQueues queues;
  const std::string listed = "/sys/class/net/" + interface + "/queues/rx-";
  while (access((listed + std::to_string(queues.count)).c_str(), F_OK) == 0) ++queues.count;
  return queues;
}

bool stamp_all_packets(const std::string& interface) {
  hwtstamp_config config{};
  // If the driver does not tell, a ptp4l may depend on stamps of what is sent.
  if (!ask_with(SIOCGHWTSTAMP, interface, &config)) config.tx_type = HWTSTAMP_TX_ON;
  if (config.rx_filter == HWTSTAMP_FILTER_ALL) return true;
  config.rx_filter = HWTSTAMP_FILTER_ALL;
  return ask_with(SIOCSHWTSTAMP, interface, &config);
}

std::optional<InterfaceSettings> settings_of(const std::string& interface) {
  const std::optional<int> mtu = mtu_of(interface);
  const std::optional<unsigned> flags = flags_of(interface);
  if (!mtu || !flags) return std::nullopt;
  hwtstamp_config config{};
  const bool tells = ask_with(SIOCGHWTSTAMP, interface, &config);
  return InterfaceSettings{*mtu, *flags & kModes,
                           tells ? std::optional(config.rx_filter) : std::nullopt};
}

bool restore_settings(const std::string& interface, const InterfaceSettings& wanted) {
  const std::optional<InterfaceSettings> now = settings_of(interface);
  if (!now) return false;
  ifreq order{};
  order.ifr_mtu = wanted.mtu;
  if (now->mtu != wanted.mtu && !ask(SIOCSIFMTU, interface, order)) return false;
  order.ifr_flags = static_cast<short>((flags_of(interface).value_or(0) & ~kModes) | wanted.modes);
  if (now->modes != wanted.modes && !ask(SIOCSIFFLAGS, interface, order)) return false;
  if (!wanted.stamp_filter || now->stamp_filter == wanted.stamp_filter) return true;
  hwtstamp_config config{};
  if (!ask_with(SIOCGHWTSTAMP, interface, &config)) return false;
  config.rx_filter = *wanted.stamp_filter;
  return ask_with(SIOCSHWTSTAMP, interface, &config);
}

}  // namespace driftlock
