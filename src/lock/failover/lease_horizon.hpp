// LeaseHorizon: the latest end of any lease, as the disk records it. An unusually long lease counts
// only for its lock's slot, so that after a crash it does not delay other locks. A plain value.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "src/base/time.hpp"

namespace driftlock {

class LeaseHorizon {
 public:
  // If more slots have longer leases, the latest of them counts for all.
  static constexpr std::size_t kSlotsMax = 64;
  struct SlotEnd {
    Nanoseconds end_ns = 0;
    std::uint16_t slot = 0;
    bool operator==(const SlotEnd&) const = default;
  };

  LeaseHorizon() = default;
  explicit LeaseHorizon(Nanoseconds all_ns) : all_ns_(all_ns) {}

  [[nodiscard]] Nanoseconds of(std::uint16_t slot) const;
  [[nodiscard]] Nanoseconds of_all() const { return all_ns_; }
  [[nodiscard]] Nanoseconds last() const;  // the latest end in any slot
  [[nodiscard]] std::span<const SlotEnd> longer() const { return {slots_.data(), count_}; }

  void raise_all(Nanoseconds end_ns);
  void raise(std::uint16_t slot, Nanoseconds end_ns);
  void raise(const LeaseHorizon& other);
  [[nodiscard]] LeaseHorizon later_by(Nanoseconds duration) const;

  // Whether this is as late as the other in every slot.
  [[nodiscard]] bool covers(const LeaseHorizon& other) const;
  bool operator==(const LeaseHorizon&) const = default;

 private:
  Nanoseconds all_ns_ = kLongAgo;
  std::size_t count_ = 0;
  std::array<SlotEnd, kSlotsMax> slots_{};  // each later than all_ns_
};

}  // namespace driftlock
