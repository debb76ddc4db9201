#include "src/node/config/nic_needs.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <utility>

#include "src/node/config/port_device.hpp"

namespace driftlock {
namespace {

constexpr unsigned kMellanox = 0x15B3;
constexpr unsigned kIntel = 0x8086;

// The physical functions that the driver ice serves: E810, E822, E823 and E830.
constexpr auto kIceDevices = std::to_array<std::pair<unsigned, unsigned>>(
    {{0x124C, 0x124F}, {0x12D1, 0x12DE}, {0x151D, 0x151D}, {0x1591, 0x159B}, {0x188A, 0x189A}});

unsigned pci_id(const std::string& address, const std::string& which) {
  unsigned id = 0;
  std::ifstream(pci_path(address) + "/" + which) >> std::hex >> id;
  return id;
}

bool is_ice(const std::string& address) {
  const unsigned device = pci_id(address, "device");
  return pci_id(address, "vendor") == kIntel && std::ranges::any_of(kIceDevices, [&](auto range) {
           return range.first <= device && device <= range.second;
         });
}

// The file may also be compressed, or be named after the NIC's serial number.
bool has_ice_package(const char* folder) {
  std::error_code failed;
  return !std::filesystem::is_empty(folder, failed) && !failed;
}

}  // namespace

bool needs_kernel_driver(const std::string& pci_address) {
  return pci_id(pci_address, "vendor") == kMellanox;
}

std::string missing_firmware(const std::string& pci_address) {
  const bool lacks = is_ice(pci_address) && !has_ice_package("/lib/firmware/intel/ice/ddp") &&
                     !has_ice_package("/lib/firmware/updates/intel/ice/ddp");
  return lacks ? "/lib/firmware/intel/ice/ddp/ice.pkg" : "";
}

}  // namespace driftlock
