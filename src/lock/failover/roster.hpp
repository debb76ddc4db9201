// Roster: the sessions that may hold something here, as the other nodes of a cluster are told of
// them. If this node fails, the next owner of a slot waits for these sessions and for nobody else.
// Owned by one lcore, except for the two methods that say otherwise.
//
// A session that asks for locks is listed as *busy*: it may hold any lock, so its grants cost
// nothing. One that has asked for none for a while is *quiet*, and listed with the locks that it
// holds or waits for: if its client dies with the node, only these wait. Its next grant is
// postponed until the other nodes know that it is busy again. Each time that happens it stays busy
// twice as long, up to a minute.
//
// Invariant: in a listed slot, nothing is granted or extended beyond what the standbys have
// confirmed. A slot is unlisted before any of its locks is.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/spsc_ring.hpp"
#include "src/lock/failover/ownership.hpp"
#include "src/lock/failover/roster_news.hpp"
#include "src/lock/lease_clock.hpp"
#include "src/lock/tables/ledger.hpp"

namespace driftlock {

class Roster {
 public:
  Roster(const EngineOptions& options, const Ledger& ledger, std::pmr::memory_resource* memory);

  // False if the node has no standby: then everything is admitted, and nothing is told.
  [[nodiscard]] bool is_kept() const { return !lines_.empty(); }

  void session_began(std::uint32_t session);
  void session_ended(std::uint32_t session);
  // The session asks for a lock. False: it may be granted once is_confirmed().
  [[nodiscard]] bool admit(std::uint32_t session) {
    if (!is_kept()) return true;
    Line& line = lines_[session];
    line.calm_scans = 0;
    return line.stage == Stage::kBusy || wake(session);
  }
  // Whether the other nodes know of all that the session holds or waits for.
  [[nodiscard]] bool is_confirmed(std::uint32_t session) const {
    return !is_kept() || lines_[session].stage != Stage::kWaking || is_told(lines_[session]);
  }
  // The term that the session may get now. A new longest term is reported to the standbys first.
  [[nodiscard]] std::uint32_t allow_term(std::uint32_t session, std::uint32_t term_us);
  // Whether the slot is listed, or may be with the next news.
  [[nodiscard]] bool vouches_for(std::uint16_t slot) const { return candidates_.slots[slot]; }

  void follow(const Duties* before, const Duties& after);
  // Bounded work. is_settled(slot): every lease in it that may run is that of a session here.
  template <typename IsSettled>
  void turn(const ClockReading& now, const IsSettled& is_settled) {
    if (!is_kept()) return;
    if (now.state != ClockState::kLost) jumped_ns_ = now.jumped_ahead_ns;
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

  // For the cluster thread. News are numbered from 1 in their order.
  [[nodiscard]] bool next_news(RosterNews& news) { return news_.pop(news); }
  void confirm(std::uint64_t number) { confirmed_.store(number, std::memory_order_release); }
  // The number of the last news. Any thread.
  [[nodiscard]] std::uint64_t news_told() const { return told_.load(std::memory_order_acquire); }

 private:
  static constexpr Nanoseconds kScanNs = 100 * kMillisecond;
  enum class Stage : std::uint8_t { kQuiet, kWaking, kBusy };
  struct Line {
    std::uint64_t news = 0;    // number of the last news about this session
    std::uint64_t digest = 0;  // of the locks that a quiet session was listed with
    std::uint32_t term_us = 0;
    std::uint32_t next_term_us = 0;  // listed, and perhaps not confirmed
    std::uint16_t calm_scans = 0;    // since it last asked for a lock
    std::uint8_t wakes = 0;
    Stage stage = Stage::kQuiet;
    bool due = false;     // must be reported
    bool listed = false;  // by the last news
  };

  [[nodiscard]] bool is_told(const Line& line) const {
    return !line.due && line.news <= confirmed_.load(std::memory_order_acquire);
  }
  [[nodiscard]] bool wake(std::uint32_t session);
  void make_due(std::uint32_t session);
  void work();
  [[nodiscard]] std::uint32_t scan(std::uint32_t session);
  [[nodiscard]] SessionNews describe(std::uint32_t session) const;
  [[nodiscard]] bool tell(const RosterNews& news);
  void tell_due();

  const Ledger& ledger_;
  std::pmr::vector<Line> lines_;         // by session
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
  SpscRing<RosterNews> news_;
  std::atomic<std::uint64_t> told_{0};       // writer: the lcore
  std::atomic<std::uint64_t> confirmed_{0};  // writer: the cluster thread
};

}  // namespace driftlock
