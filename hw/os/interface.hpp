// What the kernel tells of a network interface, in any network namespace. Absent: there is no such
// interface, or its driver does not tell.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace driftlock {

// One command of linux/ethtool.h, whose answer replaces it. False: errno says why not.
[[nodiscard]] bool ask_ethtool(const std::string& interface, void* command);

[[nodiscard]] std::vector<std::string> interface_names();
[[nodiscard]] std::optional<std::string> driver_of(const std::string& interface);
[[nodiscard]] std::optional<unsigned> flags_of(const std::string& interface);  // IFF_*
[[nodiscard]] std::optional<int> mtu_of(const std::string& interface);
[[nodiscard]] std::optional<std::array<std::uint8_t, 6>> mac_of(const std::string& interface);
// It is up and has a carrier.
[[nodiscard]] bool has_link(const std::string& interface);
[[nodiscard]] bool strips_vlan_tags(const std::string& interface);

struct ReceiveQueues {
  std::uint32_t count = 1;
  bool combined = false;  // each is one channel with a send queue
};
[[nodiscard]] ReceiveQueues receive_queues_of(const std::string& interface);

struct TimestampAbilities {
  bool hardware_receive = false;
  bool hardware_transmit = false;
  bool all_packets = false;  // or only those of PTP
  bool software = false;
  int phc = -1;
};
[[nodiscard]] std::optional<TimestampAbilities> timestamping_of(const std::string& interface);
// Makes the NIC stamp all received packets; transmit stamping is unchanged. On false, errno has the
// reason.
[[nodiscard]] bool stamp_all_packets(const std::string& interface);

// The settings that a node, or a DPDK driver that shares the interface, may change.
struct InterfaceSettings {
  int mtu = 0;
  unsigned modes = 0;               // IFF_UP, IFF_PROMISC and IFF_ALLMULTI
  std::optional<int> stamp_filter;  // HWTSTAMP_FILTER_*
  bool operator==(const InterfaceSettings&) const = default;
};
[[nodiscard]] std::optional<InterfaceSettings> settings_of(const std::string& interface);
// Writes only those that differ. On false, errno has the reason.
[[nodiscard]] bool restore_settings(const std::string& interface, const InterfaceSettings& wanted);

}  // namespace driftlock
