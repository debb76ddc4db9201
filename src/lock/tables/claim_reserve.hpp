// ClaimReserve: places in the pool of claims that are kept for the waiters of locks about to be
// contended, so that waiters of other locks cannot exhaust the pool first. Reservations expire; at
// most a quarter of the pool is kept in all. A direct-mapped table: of two locks that fall on one
// entry, the first keeps it. Owned by its lock table's thread; allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock {

class ClaimReserve {
 public:
  static constexpr std::size_t kEntries = 256;

  explicit ClaimReserve(std::uint32_t claims_max) : kept_max_(claims_max / 4) {}

  // Keeps `places` for the lock until `until_ns`, in place of what was kept for it before. False if
  // there is no room for that.
  bool keep(std::uint64_t hash, std::uint32_t places, Nanoseconds until_ns, Nanoseconds now_ns);
  // Checks one entry per call; call it every turn to drop expired reservations.
  void expire(Nanoseconds now_ns);

  // Whether a waiter of the lock may take one of `free` claims.
  [[nodiscard]] bool allows(std::uint64_t hash, std::uint32_t free) const;
  // The lock now has `claims` of the pool.
  void changed(std::uint64_t hash, std::uint32_t claims);

  [[nodiscard]] bool empty() const { return kept_ == 0; }
  [[nodiscard]] std::uint32_t kept() const { return kept_; }          // places, used or not
  [[nodiscard]] std::uint32_t unfilled() const { return unfilled_; }  // of these, not used

 private:
  struct Entry {
    std::uint64_t hash = 0;
    Nanoseconds until_ns = 0;
    std::uint32_t places = 0;  // 0: vacant
    std::uint32_t filled = 0;  // at most `places`
  };
  [[nodiscard]] static std::size_t index_of(std::uint64_t hash) { return (hash >> 40) % kEntries; }
  void clear(Entry& entry);

  const std::uint32_t kept_max_;
  std::uint32_t kept_ = 0;
  std::uint32_t unfilled_ = 0;
  std::size_t next_ = 0;
  std::array<Entry, kEntries> entries_{};
};

}  // namespace driftlock
