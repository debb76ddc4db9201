// Roster: the sessions that may hold something here, as this node's successor knows them. After a
// failure the successor waits for these sessions and for nobody else. Owned by one lcore, except
// for the methods that say otherwise.
//
// A session is listed with the locks that it holds or waits for, and with the names that it has
// recently asked for. A grant of another name waits until the successor knows of it. After
// kAskedMax names the session is listed with its namespaces instead, so that its grants cost
// nothing. If it then asks for no lock for a while, it is *quiet*, and its names are forgotten.
// Each time that a quiet session has to wait, that while doubles, up to a minute.
//
// In a cluster the standbys confirm each change. A single node writes each change into its
// RosterCopy at once. Only a *long* session waits there: the horizon on disk must cover its lease.
//
// Invariant: in a listed slot, nothing is granted or extended beyond what is confirmed. A slot is
// unlisted before any of its locks is.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/spsc_ring.hpp"
#include "src/lock/failover/ownership.hpp"
#include "src/lock/failover/roster_copy.hpp"
#include "src/lock/lease_clock.hpp"
#include "src/lock/tables/ledger.hpp"

namespace driftlock {

class Roster {
 public:
  // A session is long if its term and lock delay exceed the default term by more than this.
  static constexpr Nanoseconds kLongFromNs = kSecond;

  Roster(const EngineOptions& options, const Ledger& ledger, std::pmr::memory_resource* memory);

  // False if the node has no standby: then everything is admitted, and nothing is told.
  [[nodiscard]] bool is_kept() const { return is_kept_; }

  // At a single node, before any session begins: passes the previous incarnation's roster on to the
  // next one, for the slots that this one has not listed by then.
  void carry(const FormerRoster& former);

  // `is_fixed`: its client never renews.
  void session_began(std::uint32_t session, bool is_fixed = false);
  // Its state or its lease end has changed in a way that its entry does not allow for.
  void relist(std::uint32_t session) {
    if (is_kept_ && lines_[session].is_listed) make_due(session);
  }
  // The session asks for a lock. False: it may be granted once is_confirmed().
  [[nodiscard]] bool admit(std::uint32_t session, std::uint64_t key_hash, const LockKey& name) {
    if (!is_kept_) return true;
    Line& line = lines_[session];
    line.calm_scans = 0;
    const std::uint64_t wanted = line.key_of(key_hash, name);
    for (const std::uint64_t asked : std::span(line.asked).first(line.confirmed)) {
      if (asked == wanted) return true;
    }
    return ask(session, key_hash, name);
  }
  // Whether the successor knows of all that the session holds or waits for.
  [[nodiscard]] bool is_confirmed(std::uint32_t session) const {
    return !is_kept_ || lines_[session].confirmed == lines_[session].count ||
           is_told(lines_[session]);
  }
  // The term that the session may get now. A new longest term is confirmed first.
  [[nodiscard]] std::uint32_t allow_term(std::uint32_t session, std::uint32_t term_us);
  // Whether a single node's disk covers renewals of the session past the usual horizon.
  [[nodiscard]] bool renews_long(const Session& session) const;
  // Whether a reclaim in the slot must be listed. A single node's disk covers unlisted slots too.
  [[nodiscard]] bool vouches_for(std::uint16_t slot) const {
    return copy_ != nullptr || candidates_.slots[slot];
  }

  void follow(const Duties* before, const Duties& after);
  void know_time(const ClockReading& now) {
    if (now.state == ClockState::kLost) return;
    jumped_ns_ = now.jumped_ahead_ns;
    now_ = {now.tai.earliest - jumped_ns_, now.tai.latest - jumped_ns_};
  }
  // Bounded work. is_settled(slot): every lease in it that may run is that of a session here.
  template <typename IsSettled>
  void turn(const ClockReading& now, const IsSettled& is_settled) {
    if (!is_kept_) return;
    if (!scanning_ && now.state != ClockState::kLost && is_due(scanned_ns_, kScanNs, now)) {
      for (std::uint16_t slot = 0; unsettled_.any() && slot < kSlotCount; ++slot) {
        if (!unsettled_[slot] || !is_settled(slot)) continue;
        unsettled_.reset(slot);
        candidates_.slots.set(slot);
      }
      scanned_ns_ = now.tai.latest;
      scanning_ = true;
    }
    if (scanning_ || slots_due_ || due_count_ != 0) work();
  }
  // The next turn begins a scan.
  void hurry() { scanned_ns_ = kLongAgo; }

  // For the one thread that confirms. News are numbered from 1 in their order.
  [[nodiscard]] bool next_news(RosterNews& news) { return news_.pop(news); }
  void confirm(std::uint64_t number) { confirmed_.store(number, std::memory_order_release); }
  // The number of the last news. Any thread.
  [[nodiscard]] std::uint64_t news_told() const { return told_.load(std::memory_order_acquire); }

 private:
  static constexpr Nanoseconds kScanNs = 100 * kMillisecond;
  enum class Scope : std::uint8_t { kNames, kNamespaces, kAll };
  struct Line {
    Scope scope = Scope::kNames;
    std::uint8_t count = 0;        // of `asked`; 0: the session is quiet
    std::uint8_t confirmed = 0;    // the first of them
    std::uint8_t wakes = 0;        // times that it had to wait when it was quiet
    std::uint16_t calm_scans = 0;  // since it last asked for a lock
    bool is_fixed = false;
    bool was_scanned = false;                       // since the first of `asked`
    std::array<std::uint64_t, kAskedMax> asked{};   // see key_of()
    std::array<LockPrint, kAskedMax> prints{};      // of the names in `asked`
    std::uint64_t news = 0;                         // number of the last news about this session
    std::uint64_t digest = 0;                       // of the locks that it was last listed with
    std::uint32_t term_us = 0;                      // confirmed; 0: the disk allows for no renewal
    std::uint32_t next_term_us = 0;                 // listed, and perhaps not confirmed
    bool must_wait = false;                         // for the confirmation of its news
    bool is_due = false;                            // in the ring `due_`
    bool is_listed = false;                         // by the copy or by the last news
    bool is_in_news = false;                        // the last news lists it
    std::array<std::uint16_t, kAskedMax> spaces{};  // the namespaces of the names in `asked`

    [[nodiscard]] std::uint64_t key_of(std::uint64_t key_hash, const LockKey& name) const {
      return scope == Scope::kNames ? key_hash : scope == Scope::kAll ? 0 : name.namespace_id;
    }
    [[nodiscard]] bool has(std::uint64_t key) const {
      return std::find(asked.begin(), asked.begin() + count, key) != asked.begin() + count;
    }
    void begin_list(Scope its_scope) {
      scope = its_scope;
      count = confirmed = 0;
      was_scanned = false;
    }
  };

  [[nodiscard]] bool is_told(const Line& line) const {
    return !line.must_wait ||
           (!line.is_due && line.news <= confirmed_.load(std::memory_order_acquire));
  }
  void take_confirmation(Line& line) const;
  [[nodiscard]] bool ask(std::uint32_t session, std::uint64_t key_hash, const LockKey& name);
  [[nodiscard]] bool has_many_claims(std::uint32_t session) const;
  void list_namespaces(SessionNews& news) const;
  void widen(std::uint32_t session);
  void make_due(std::uint32_t session);
  void work();
  [[nodiscard]] std::uint32_t scan(std::uint32_t session);
  [[nodiscard]] SessionNews describe(std::uint32_t session) const;
  [[nodiscard]] bool is_long(const ListedLease& lease) const;
  [[nodiscard]] bool tell(const RosterNews& news);
  void tell_slots();
  void tell_due();

  const Ledger& ledger_;
  RosterCopy* const copy_;
  const bool is_kept_;
  std::vector<Line>
      lines_;  // by session. All are reserved, and take memory only once they are used
  std::pmr::vector<std::uint32_t> due_;  // a ring of sessions, each once at most
  std::size_t due_first_ = 0;
  std::size_t due_count_ = 0;
  std::bitset<kSlotCount> unsettled_;  // served here, and no candidate yet
  ListedSlots candidates_;             // listed once a scan has seen all sessions
  ListedSlots listed_;
  bool slots_due_ = false;
  bool scanning_ = false;
  std::uint32_t cursor_ = 0;
  Nanoseconds scanned_ns_ = kLongAgo;
  Nanoseconds jumped_ns_ = 0;  // see Leases::jumped()
  Interval now_{0, 0};         // steady; of the last turn with a clock
  SpscRing<RosterNews> news_;
  std::atomic<std::uint64_t> told_{0};       // writer: the lcore
  std::atomic<std::uint64_t> confirmed_{0};  // writer: the thread that confirms
};

}  // namespace driftlock
