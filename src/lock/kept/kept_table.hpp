// KeptTable: the holds that are kept, have a value or may be resumed, by token. It notes which of
// them have changed and must be stored, and when each is due to be checked. Owned by one lcore. Its
// memory is reserved at construction, and is touched only as records are used.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory_resource>
#include <utility>
#include <vector>

#include "src/base/counter.hpp"
#include "src/base/id_index.hpp"
#include "src/lock/kept/stored_hold.hpp"
#include "src/lock/tables/session_table.hpp"

namespace driftlock {

// The state of a hold while it is suspended: see Suspensions.
struct Suspension {
  Nanoseconds term_ns = 0;        // of the session that had it; 0: not known
  Nanoseconds since_ns = kNever;  // steady time after the end of its lease; kNever: not dated yet
  Nanoseconds hearing_ns = 0;     // Suspensions::hearing_ns_ at that time
  Nanoseconds return_by_ns = kLongAgo;  // steady time before which it does not yield
  Nanoseconds asked_ns = kLongAgo;      // TAI at which its waiters were last asked to renew
  std::uint64_t yield_version = 0;  // of the change that deletes its record; 0: it does not yield
  std::uint32_t since_us = 0;       // see wrapped_us()
  bool is_forced = false;           // an operator has ended the hold
  bool was_tried = false;           // a try has found the lock taken by it
};

struct KeptHold {
  Session owner;               // stands for the holder's session in answers: see Ledger::owner_of()
  std::uint32_t claim = kNil;  // the keeper's; kNil while a session holds the lock, or nobody does
  std::uint32_t account = 0;   // see ClientUse::account_of()
  std::uint32_t epoch = 0;     // of its slot
  std::uint64_t version = 0;   // of its last change
  std::uint64_t value_version = 0;
  std::uint64_t stored_version = 0;
  Nanoseconds stored_until_ns = 0;
  bool is_new = false;        // the store has not been told of it
  bool is_confirmed = false;  // a client may have been told that it is kept
  bool is_ending = false;     // released by its handle. It stays taken until that is stored
  bool is_deleted = false;    // it goes as soon as the store has been told
  bool is_inherited = false;  // a size record whose semaphore's holders may still reclaim
  Suspension suspension;
  StoredHold stored;  // as it is to be stored

  [[nodiscard]] bool is_kept() const { return stored.until_ns != 0; }
  [[nodiscard]] bool is_resumable() const { return stored.resume_ns != 0; }
  [[nodiscard]] bool is_suspended() const { return is_resumable() && claim != kNil; }
  [[nodiscard]] bool outlives_session() const { return is_kept() || is_resumable(); }
  void keep_until(Nanoseconds until_ns) { owner.lease_end_ns = stored.until_ns = until_ns; }
  // A later request may be answered from this end, so the length must reach it too.
  void keep_until(Nanoseconds until_ns, const ClockReading& now) {
    keep_until(until_ns);
    stored.length_ns = std::max<Nanoseconds>(0, until_ns - now.tai.earliest);
  }
};

class KeptTable {
 public:
  KeptTable(std::uint32_t holds_max, std::pmr::memory_resource* memory);

  // The room for a limit: a quarter more, for namespaces that have few records when it is reached.
  [[nodiscard]] static constexpr std::uint32_t with_reserve(std::uint32_t limit) {
    return limit + limit / 4;
  }

  [[nodiscard]] bool any() const { return count_ != 0; }
  [[nodiscard]] std::uint32_t count() const { return count_; }
  [[nodiscard]] std::uint32_t count_in(std::uint16_t namespace_id) const;
  // The records of the namespace that had the most when it last got one.
  [[nodiscard]] std::uint32_t count_in_largest() const { return count_in(largest_namespace_); }
  // The session that holds kept locks for holders that are gone; kNil until one is needed.
  [[nodiscard]] std::uint32_t keeper() const { return keeper_; }
  void set_keeper(std::uint32_t session) { keeper_ = session; }

  // Null if there is none.
  [[nodiscard]] const KeptHold* find(std::uint64_t token) const;
  [[nodiscard]] KeptHold* find(std::uint64_t token) {
    return const_cast<KeptHold*>(std::as_const(*this).find(token));
  }
  [[nodiscard]] bool is_kept(std::uint64_t token) const;
  [[nodiscard]] bool is_resumable(std::uint64_t token) const;
  [[nodiscard]] bool is_forced(std::uint64_t token) const;
  [[nodiscard]] bool outlives_session(std::uint64_t token) const {
    return is_kept(token) || is_resumable(token);
  }
  [[nodiscard]] const Session& owner_of(std::uint64_t token) const;
  // Null if the table is full.
  [[nodiscard]] KeptHold* add(const StoredHold& stored);
  void erase(KeptHold& hold);
  // Calls visit(KeptHold&), which may erase that record.
  template <typename Visit>
  void visit(const Visit& visit) {
    for (KeptHold& hold : holds_) {
      if (hold.stored.token != 0) visit(hold);
    }
  }

  // The hold is no longer kept. If the keeper has it, the caller removes that claim.
  void stop_keeping(KeptHold& hold);
  void stop_keeping(std::uint64_t token);
  // The same for a hold that can no longer be resumed.
  void stop_resuming(KeptHold& hold);
  // The record of a suspended hold is to be deleted. Its lock is free once that is stored.
  void yield(KeptHold& hold);
  // The holder is back. If its hold yields, the record is stored again.
  void stop_yielding(KeptHold& hold);

  // The record must be stored again.
  void note_change(KeptHold& hold);
  // The next such record; null if there is none.
  [[nodiscard]] KeptHold* take_changed();
  // The number of changes so far. writer: the lcore; readers: any thread.
  [[nodiscard]] std::uint64_t changes() const { return changes_.read(); }

  void set_due(const KeptHold& hold, Nanoseconds due_ns) {
    due_ns_[index_of(hold)] = due_ns;
    soonest_ns_ = std::min(soonest_ns_, due_ns);
  }
  // Calls visit(KeptHold&) for some of the records that were due before `now_ns`. Costs one
  // comparison while none is due.
  template <typename Visit>
  void visit_due(Nanoseconds now_ns, const Visit& visit) {
    constexpr std::size_t kScannedMax = 2048;
    constexpr int kVisitedMax = 64;
    if (cursor_ == 0) {
      if (soonest_ns_ >= now_ns) return;
      soonest_ns_ = kNever;
    }
    const std::size_t end = std::min(cursor_ + kScannedMax, holds_.size());
    for (int visited = 0; cursor_ < end && visited < kVisitedMax; ++cursor_) {
      if (due_ns_[cursor_] < now_ns) {
        due_ns_[cursor_] = kNever;
        visit(holds_[cursor_]);
        ++visited;
      }
      soonest_ns_ = std::min(soonest_ns_, due_ns_[cursor_]);
    }
    if (cursor_ == holds_.size()) cursor_ = 0;
  }

 private:
  [[nodiscard]] std::uint32_t index_of(const KeptHold& hold) const {
    return static_cast<std::uint32_t>(&hold - holds_.data());
  }

  void set_count(std::uint16_t namespace_id, std::uint32_t count);

  std::uint32_t count_ = 0;
  std::uint32_t keeper_ = kNil;
  std::pmr::vector<KeptHold> holds_;  // a record whose token is 0 is free
  std::pmr::vector<std::uint32_t> free_;
  IdIndex<std::uint32_t> by_token_;
  IdIndex<std::uint32_t> counts_;         // by the namespace's id plus 1; none is 0
  std::pmr::vector<Nanoseconds> due_ns_;  // by record
  Nanoseconds soonest_ns_ = kNever;
  std::size_t cursor_ = 0;
  std::pmr::vector<std::uint32_t> changed_;  // a ring, with each record at most once
  std::pmr::vector<bool> is_changed_;        // by record
  std::size_t changed_first_ = 0;
  std::size_t changed_count_ = 0;
  std::uint16_t largest_namespace_ = 0;
  Counter changes_;
};

}  // namespace driftlock
