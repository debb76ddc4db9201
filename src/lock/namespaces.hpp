// NamespaceTable: what each namespace may use, and how it treats a holder that somebody wants to
// replace. Owned by one lcore. A namespace that is not configured has no limits and the policy
// `wait`.
#pragma once

#include <bit>
#include <cmath>
#include <cstdint>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/time.hpp"
#include "src/base/token_bucket.hpp"
#include "src/lock/prediction_mode.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

struct NamespaceOptions {
  std::uint16_t id = 0;
  bool fence = false;                         // policy `fence`: kTakeOver is allowed
  std::uint32_t locks_max = 0;                // 0: no limit of its own
  std::uint32_t sessions_max = 0;             // the same; a session counts from its first acquire
  std::uint32_t acquires_per_second_max = 0;  // 0: no limit; a second's worth may come at once
  // The least hit probability for an early grant; 0: no early grants.
  double advance_hit_min = 0.0;
  // Upper limit; the node's own mode also applies.
  PredictionMode prediction = PredictionMode::kAct;
  // Holders below this score (-ln P) are left alone; 0: the node's threshold.
  float suspect_strangeness = 0.0F;
  bool spares_silent = false;     // `revoke=never`: under `fence` too, no order takes a lock
  std::uint32_t hold_max_ms = 0;  // told to clients, which enforce it; 0: no limit
  // For all lcores of all nodes together; 0: no limit.
  std::uint32_t total_locks_max = 0;
  std::uint32_t total_kept_max = 0;
  bool has_strict_priorities = false;  // a low one may starve
};

// Whether an lcore with `slots` slots may have more than `count` of a total. Names fall into slots
// by chance, so its share is three standard deviations above the mean.
[[nodiscard]] inline bool is_below_share(std::uint32_t count, std::uint32_t total,
                                         std::uint32_t slots) {
  if (total == 0) return true;
  const double part = static_cast<double>(slots) / kSlotCount;
  return count < total && count < total * part + 3 * std::sqrt(total * part * (1 - part));
}

class NamespaceTable {
 public:
  NamespaceTable(const std::vector<NamespaceOptions>& configured, std::uint32_t sessions_max)
      : index_(1U << 16), entries_(1) {
    DRIFTLOCK_ASSERT(configured.size() < kConfiguredMax + 1);
    for (const NamespaceOptions& options : configured) {
      index_[options.id] = static_cast<std::uint8_t>(entries_.size());
      entries_.push_back({options, 0, 0, {}});
      if (options.sessions_max != 0) words_ = entries_.size() / kWordBits + 1;
    }
    users_.resize(words_ * sessions_max);
  }
  static constexpr std::size_t kConfiguredMax = 254;

  [[nodiscard]] const NamespaceOptions& options(std::uint16_t id) const {
    return entry(id).options;
  }
  [[nodiscard]] bool fence(std::uint16_t id) const { return entry(id).options.fence; }
  [[nodiscard]] double advance_hit_min(std::uint16_t id) const {
    return entry(id).options.advance_hit_min;
  }
  [[nodiscard]] bool may_create(std::uint16_t id, std::uint32_t slots) const {
    const Entry& found = entry(id);
    return (found.options.locks_max == 0 || found.locks < found.options.locks_max) &&
           is_below_share(found.locks, found.options.total_locks_max, slots);
  }
  // `lock`: the lock's index in its table.
  void created(std::uint16_t id, std::uint32_t lock) {
    if (lock < counted_) ++entry(id).locks;
  }
  void erased(std::uint16_t id, std::uint32_t lock) {
    if (lock < counted_) --entry(id).locks;
  }

  // A table that replaces another counts the existing locks in slices. It ignores the locks from
  // index `end` on.
  void count_locks_below(std::uint32_t end) { counted_ = end; }
  // The session counts in the namespaces in which it counted in `former`, even beyond a new quota.
  void inherit_session(const NamespaceTable& former, std::uint32_t session) {
    for (std::size_t i = 0; i < former.words_; ++i) {
      for (std::uint64_t users = former.users_[session * former.words_ + i]; users != 0;
           users &= users - 1) {
        const std::size_t at = i * kWordBits + static_cast<std::size_t>(std::countr_zero(users));
        const std::uint16_t id = former.entries_[at].options.id;
        if (options(id).sessions_max != 0) static_cast<void>(add_user(id, session, UINT32_MAX));
      }
    }
  }

  // Whether the session may ask for locks there. It counts from now until it ends.
  [[nodiscard]] bool admit_session(std::uint16_t id, std::uint32_t session) {
    const std::uint32_t sessions_max = options(id).sessions_max;
    return sessions_max == 0 || add_user(id, session, sessions_max);
  }
  void session_ended(std::uint32_t session) {
    for (std::size_t i = 0; i < words_; ++i) {
      std::uint64_t& users = users_[session * words_ + i];
      for (; users != 0; users &= users - 1) {
        --entries_[i * kWordBits + static_cast<std::size_t>(std::countr_zero(users))].sessions;
      }
    }
  }

  // Takes one acquire from the namespace's bucket; false if it is empty.
  [[nodiscard]] bool admit_acquire(std::uint16_t id, Nanoseconds now_ns) {
    Entry& found = entry(id);
    const double rate = found.options.acquires_per_second_max;
    return rate == 0 || found.acquires.take(now_ns, rate, rate);
  }

 private:
  struct Entry {
    NamespaceOptions options;
    std::uint32_t locks = 0;
    std::uint32_t sessions = 0;  // counted only if sessions_max is set
    TokenBucket acquires;
  };
  [[nodiscard]] Entry& entry(std::uint16_t id) { return entries_[index_[id]]; }
  [[nodiscard]] const Entry& entry(std::uint16_t id) const { return entries_[index_[id]]; }
  [[nodiscard]] bool add_user(std::uint16_t id, std::uint32_t session, std::uint32_t sessions_max) {
    const std::size_t at = index_[id];
    std::uint64_t& users = users_[session * words_ + at / kWordBits];
    const std::uint64_t bit = std::uint64_t{1} << (at % kWordBits);
    if ((users & bit) != 0) return true;
    if (entries_[at].sessions >= sessions_max) return false;
    users |= bit;
    ++entries_[at].sessions;
    return true;
  }

  // On the heap, so that a control thread can build a table and free the former one.
  std::vector<std::uint8_t> index_;  // by namespace id; 0: the entry of all that are not configured
  std::vector<Entry> entries_;
  std::uint32_t counted_ = UINT32_MAX;
  static constexpr std::size_t kWordBits = 64;
  std::size_t words_ = 0;             // of each session: one bit for each entry; 0: no quotas
  std::vector<std::uint64_t> users_;  // the namespaces in which each session counts
};

}  // namespace driftlock
