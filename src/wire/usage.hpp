// The use and limit of each resource of a client's processes, as the agent reports them.
// docs/protocol.md, "Agents".
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace driftlock {

// The resources that the kernel accounts for. Memory and disk are in bytes, the others are counts.
enum class Resource : std::uint8_t {
  kMemory,        // of the nearest control group that has a limit, without caches
  kParentMemory,  // of the fullest control group above that one
  kHostMemory,    // the client's resident memory; the limit adds what the host has available
  kAddressSpace,
  kDescriptors,
  kThreads,
  kDisk,  // the file system of the working directory
};
inline constexpr std::size_t kKernelResources = 7;
inline constexpr std::size_t kOwnResources = 4;  // that a program reports itself
inline constexpr std::size_t kResources = kKernelResources + kOwnResources;

struct Amount {
  float used = 0.0F;
  float limit = 0.0F;  // 0: there is none, or it is unknown

  // From 0 to 1, whatever bytes a datagram brought.
  [[nodiscard]] float share() const {
    const float ratio = limit > 0.0F ? used / limit : 0.0F;
    return ratio > 0.0F ? std::min(ratio, 1.0F) : 0.0F;
  }
  // The kernel has lately killed processes, or refused forks, at this limit. On the wire that is a
  // use just above the limit, which an earlier node reads as full.
  [[nodiscard]] bool is_refused() const { return limit > 0.0F && used == limit * kRefusedShare; }
  void set_refused() { used = limit * kRefusedShare; }
  static constexpr float kRefusedShare = 1.0F + 1.0F / 4096;
};

struct ResourceName {
  std::array<char, 15> bytes{};  // padded with zeros

  [[nodiscard]] std::string_view view() const {
    return {bytes.begin(), std::ranges::find(bytes, '\0')};
  }
  bool operator==(const ResourceName&) const = default;
};

// The kernel's account of the watched process and its descendants.
struct ProcessUsage {
  std::uint32_t process = 0;  // differs from one watched process to the next; 0: nothing is known
  std::uint32_t age_s = 0;
  std::uint32_t age_fraction_ms = 0;
  std::array<Amount, kKernelResources> amounts{};
  float resident_bytes = 0.0F;
  std::uint32_t threads = 0;
  std::uint32_t processor_ms = 0;         // a total that wraps
  std::uint32_t faults = 0;               // page faults; a total that wraps
  std::uint32_t progress_silent_ms = 0;   // since the program last reported progress
  std::uint32_t progress_allowed_ms = 0;  // the silence that is still normal; 0: it is not known

  [[nodiscard]] double age() const { return age_s + age_fraction_ms / 1000.0; }
  void set_age(double seconds) {
    age_s = static_cast<std::uint32_t>(seconds);
    age_fraction_ms = static_cast<std::uint32_t>((seconds - age_s) * 1000.0);
  }
  [[nodiscard]] Amount& operator[](Resource resource) {
    return amounts[static_cast<std::size_t>(resource)];
  }
  [[nodiscard]] const Amount& operator[](Resource resource) const {
    return amounts[static_cast<std::size_t>(resource)];
  }
};

// The resources that the program has reported.
struct OwnUsage {
  std::array<Amount, kOwnResources> amounts{};
  std::array<ResourceName, kOwnResources> names{};
};

struct Usage {
  ProcessUsage kernel;
  OwnUsage own;

  // `resource` is below kResources: the kernel's resources come first.
  [[nodiscard]] const Amount& amount(std::size_t resource) const {
    return resource < kKernelResources ? kernel.amounts[resource]
                                       : own.amounts[resource - kKernelResources];
  }
  // Empty for a resource of the kernel.
  [[nodiscard]] ResourceName name(std::size_t resource) const {
    return resource < kKernelResources ? ResourceName{} : own.names[resource - kKernelResources];
  }
};

}  // namespace driftlock
