// ReclaimWindow: whom the new owner of some slots waits for, by the roster of their former owner. A
// session is awaited until its client says that it has reclaimed all, or until its lease must be
// over; a lock that no awaited session may hold is granted at once. NFSv4.1 ends its grace period
// the same way (RFC 8881, section 8.4.2.1).
//
// Made by the cluster thread; owned by one lcore from then on, where it allocates nothing.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <span>
#include <vector>

#include "src/lock/engine_options.hpp"
#include "src/lock/failover/roster_news.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

// A client's statement that, under this map, it has reclaimed all its locks in one owner's slots.
// The window of a restarted single node, and the statements for it, have the map version 0.
struct ReclaimsComplete {
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;
  std::uint32_t map_version = 0;
};

// The locks that a list is about. An unset field selects all.
struct LockInterest {
  std::optional<std::uint16_t> namespace_id{};
  std::optional<std::uint64_t> client_id{};  // of their holder
};

class ReclaimWindow {
 public:
  using Epochs = std::array<std::uint32_t, kSlotCount>;  // of the new owner; 0: another slot

  // The `until_ns` of each session is the last instant at which its locks may be taken.
  ReclaimWindow(std::uint32_t map_version, const Epochs& epochs,
                std::span<const RosterEntry> sessions);

  [[nodiscard]] bool is_of(std::uint16_t slot, std::uint32_t epoch) const {
    return epochs_[slot] == epoch && epoch != 0;
  }
  void take(const ReclaimsComplete& word);
  // Whether a session that is awaited may hold the lock, or any in the slot.
  [[nodiscard]] bool keeps(LockPrint lock, std::uint16_t namespace_id,
                           Nanoseconds earliest_ns) const;
  // Whether a session is awaited that may hold a lock which the question is about.
  [[nodiscard]] bool concerns(const LockInterest& question, const Keyring& keyring,
                              Nanoseconds earliest_ns) const;
  [[nodiscard]] bool reserves_slot(std::uint16_t slot, Nanoseconds earliest_ns) const;
  // Until then, a whole namespace is awaited.
  [[nodiscard]] Nanoseconds any_lock_until() const;
  // Until then, some lock is awaited.
  [[nodiscard]] Nanoseconds some_lock_until() const { return last_end(holders_); }

 private:
  static constexpr std::uint32_t kAllNamespaces = 1U << 16U;
  struct Awaited {
    std::uint64_t client_id = 0;
    std::uint64_t client_life = 0;
    Nanoseconds until_ns = kLongAgo;
    std::vector<std::uint16_t> namespaces{};  // none: not known
  };
  struct Hold {
    std::uint32_t place = 0;  // the lock's print, with its slot in the highest bits
    std::uint32_t session = 0;
  };
  [[nodiscard]] bool is_held(std::uint32_t first, std::uint32_t last,
                             Nanoseconds earliest_ns) const;
  [[nodiscard]] Nanoseconds last_end(const std::vector<std::uint32_t>& sessions) const {
    return sessions.empty() ? kLongAgo : sessions_[sessions.back()].until_ns;
  }

  std::uint32_t map_version_;
  Epochs epochs_;
  std::vector<Awaited> sessions_;  // by client
  std::vector<Hold> holds_;        // by place
  // By namespace: the sessions that may hold any lock in it, the longest lease last.
  std::map<std::uint32_t, std::vector<std::uint32_t>> busy_;
  std::vector<std::uint32_t> holders_;  // the sessions that may hold a lock, in the same order
};

// Of a single node: for the slots that its roster has listed, and for the carried ones.
using RestartWindows = std::array<std::unique_ptr<ReclaimWindow>, 2>;

// The windows of one lcore: those of the latest failures.
class ReclaimWindows {
 public:
  ReclaimWindows(const EngineOptions& options, std::pmr::memory_resource* memory)
      : words_(options.has_standby ? options.sessions.sessions_max : 0, memory),
        deaths_(std::min(words_.size(), kDeathsKept), memory) {}

  // Installs `window`, and leaves in it the evicted oldest window, if any, for the caller to
  // destroy.
  void open(std::unique_ptr<ReclaimWindow>& window, std::uint32_t sessions_used);
  void take(std::uint32_t session, const ReclaimsComplete& word);
  // A client that has died reclaims nothing, under any map.
  void take_death(std::uint64_t client_id, std::uint64_t client_life);
  // Neither does one that has closed. Its word counts only for the windows that are open, since a
  // copy of its process may go on with the same life.
  void take_farewell(std::uint64_t client_id, std::uint64_t client_life) {
    tell_windows({client_id, client_life, ~std::uint32_t{0}});
  }
  // The slot's window. Null if there is none; then all earlier leases must run out.
  [[nodiscard]] const ReclaimWindow* of(std::uint16_t slot, std::uint32_t epoch) const;

 private:
  static constexpr std::size_t kDeathsKept = 4096;
  void tell_windows(const ReclaimsComplete& word);

  std::array<std::unique_ptr<ReclaimWindow>, 8> windows_;
  std::size_t opened_ = 0;
  std::pmr::vector<ReclaimsComplete> words_;   // by session; they may arrive before their window
  std::pmr::vector<ReclaimsComplete> deaths_;  // a ring of the latest, for the same reason
  std::size_t died_ = 0;
};

}  // namespace driftlock
