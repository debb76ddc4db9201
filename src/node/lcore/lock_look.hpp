// LockLook: a copy of the lock table's state for people, made by the lcore in slices of bounded
// work. The asking thread makes it, asks one shard after the other, and reads it afterwards; all
// memory is taken before they are asked.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/datapath/fast_path.hpp"
#include "src/lock/deadlock.hpp"
#include "src/node/lcore/claim_search.hpp"
#include "src/wire/access.hpp"

namespace driftlock {

// Selects locks; an unset field matches all.
struct LockFilter {
  std::string key{};     // see is_meant_by()
  std::string prefix{};  // of the name
  ClaimSearch search{};  // matches a holder or a waiter
  std::optional<std::uint16_t> namespace_id{};
  AccessRules visible{};  // the namespaces that the asker may watch
  std::size_t skip = 0;   // matches to skip
  // For a list in pages: 0, or LockLook::next_page() of the page before. No page cuts a lock that
  // would fit into the next one.
  std::optional<std::uint64_t> page{};
  bool with_queues = false;  // also if all locks are selected
};

class LockLook final : public EngineTask {
 public:
  // A string stored in the snapshot; see text().
  struct Text {
    std::uint32_t at = 0;
    std::uint32_t length = 0;
  };
  struct Holder {
    std::uint64_t client_id = 0;
    std::uint64_t session_id = 0;
    std::uint64_t client_life = 0;
    std::uint64_t token = 0;
    Nanoseconds lease_end_ns = 0;
    std::uint32_t held_us = 0;  // modulo 2^32: 71 minutes
    std::uint16_t permits = 0;
    wire::ClaimantKind kind = wire::ClaimantKind::kHolds;
    Endpoint address;
    Text description;
    Nanoseconds kept_until_ns = 0;  // 0: it is not kept
    bool is_suspended = false;
    std::uint8_t priority = 0;
  };
  struct Waiter {
    std::uint64_t client_id = 0;
    std::uint64_t session_id = 0;
    std::uint64_t client_life = 0;  // the same in all sessions of one client
    std::uint32_t waited_us = 0;    // modulo 2^32
    Endpoint address;
    Text description;
    std::uint8_t priority = 0;
  };
  struct Entry {
    std::uint16_t namespace_id = 0;
    std::uint16_t permits_max = 0;
    std::uint32_t lcore = 0;  // in the order in which they were asked
    std::uint32_t waiters = 0;
    std::uint32_t holders = 0;  // also those that did not fit
    std::size_t key_length = 0;
    std::array<std::uint8_t, wire::kKeyBytesMax> key{};
    Text full_name;                // if it is longer than the key, and known
    std::size_t holder_first = 0;  // in holders()
    std::size_t holder_count = 0;
    std::size_t waiter_first = 0;  // in waiters(), in the queue's order
    std::size_t waiter_count = 0;

    [[nodiscard]] const char* mode(const Holder& holder) const;
    [[nodiscard]] std::string key_text() const { return {key.begin(), key.begin() + key_length}; }
  };

  // At most `locks_max` locks, and kClaimsPerLock holders of each on average. `waiting`: only those
  // that somebody waits for, with as many waiters.
  LockLook(std::size_t locks_max, bool waiting, LockFilter filter = {});

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override;

  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  [[nodiscard]] const std::vector<Holder>& holders() const { return holders_; }
  [[nodiscard]] const std::vector<Waiter>& waiters() const { return waiters_; }
  [[nodiscard]] std::string text(const Text& text) const {
    return texts_.substr(text.at, text.length);
  }
  [[nodiscard]] std::string name_of(const Entry& entry) const {
    return entry.full_name.length != 0 ? text(entry.full_name) : entry.key_text();
  }
  // The wait-for graph: each waiter waits for the one before it, and the first for the holders.
  // Slices are taken at different times, so an edge may be stale, but a deadlock persists. `lock`
  // is the index in entries(). A client's sessions at several lcores appear under one session id.
  [[nodiscard]] std::vector<WaitEdge> wait_edges() const;
  // The same, with clients named as every node of a cluster names them.
  [[nodiscard]] std::vector<WaitEdge> wait_edges_of_clients() const;
  [[nodiscard]] bool truncated() const { return truncated_; }
  [[nodiscard]] std::uint64_t next_page() const { return next_page_; }
  // The locks that are left out because only their unknown full names could fit the prefix.
  [[nodiscard]] std::size_t undecided() const { return undecided_; }
  // Time of the last slice.
  [[nodiscard]] const ClockReading& taken_at() const { return taken_at_; }

 private:
  static constexpr std::size_t kClaimsPerLock = 4;
  static constexpr std::uint32_t kRecordsPerTurn = 256;

  enum class Match : std::uint8_t { kNo, kYes, kPerhaps };
  [[nodiscard]] Match match_of(const Engine& engine, std::uint32_t lock_index) const;
  [[nodiscard]] bool has_match(const Engine& engine, std::uint32_t lock_index,
                               std::string_view name) const;
  [[nodiscard]] Text keep(std::string_view text);
  [[nodiscard]] bool has_room_for(const LockTable& locks, std::uint32_t lock_index) const;
  void copy(const Engine& engine, std::uint32_t lock_index, const ClockReading& now);
  void copy_holders(const Engine& engine, std::uint32_t lock_index, std::uint32_t now_us);
  void copy_waiters(const Engine& engine, std::uint32_t lock_index, std::uint32_t now_us);

  // The ids by which edges name sessions.
  class Names;
  template <typename Name>
  [[nodiscard]] std::vector<WaitEdge> edges_by(const Name& name_of_claimant) const;

  const bool waiting_;
  const LockFilter filter_;
  const std::string filter_key_;  // as the table has it
  std::size_t skipped_ = 0;
  std::size_t undecided_ = 0;
  std::uint32_t lcores_ = 0;  // scanned so far
  std::uint32_t cursor_ = 0;
  bool truncated_ = false;
  std::uint64_t next_page_ =
      filter_.page.value_or(0);  // the lcore in the high half, the record in the low one
  ClockReading taken_at_;
  std::vector<Entry> entries_;  // capacity is set at construction and never exceeded
  std::vector<Holder> holders_;
  std::vector<Waiter> waiters_;
  std::string texts_;  // fixed capacity too; texts that do not fit are omitted
};

}  // namespace driftlock
