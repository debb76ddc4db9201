// Tasks that an lcore runs for the cluster thread between two bursts.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "src/cluster/records/slot_map.hpp"
#include "src/datapath/fast_path.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock::cluster {

// How much of a table an lcore goes through between two bursts, and in one turn of the cluster
// thread.
struct Slicing {
  std::uint32_t records = 1024;
  std::uint32_t slices = 64;
  std::uint32_t kept_page = 128;  // records of one range in an answer of the coordinator
};

// Ends the work of one turn after Slicing::slices, or earlier on a busy host: a turn must be short
// beside the ownership lease.
class TurnBudget {
 public:
  explicit TurnBudget(const Slicing& slicing) : slices_(slicing.slices) {}
  // Call after each slice. If true, the next call begins the next turn.
  [[nodiscard]] bool is_spent(const ClockReading& now) {
    constexpr Nanoseconds kTurnMaxNs = 4 * kMillisecond;
    if (used_ == 0) ends_ns_ = saturating_add(now.tai.latest, kTurnMaxNs);
    const bool is_late = now.state != ClockState::kLost && now.tai.latest >= ends_ns_;
    if (++used_ < slices_ && !is_late) return false;
    used_ = 0;
    return true;
  }

 private:
  std::uint32_t slices_;
  std::uint32_t used_ = 0;
  Nanoseconds ends_ns_ = kNever;
};

// Hands the lcore its duties.
class DutyTask final : public EngineTask {
 public:
  explicit DutyTask(const Duties* duties) : duties_(duties) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    engine.set_duties(duties_);
    return true;
  }

 private:
  const Duties* duties_;
};

// Hands it a reclaim window, and takes an old one back.
class WindowTask final : public EngineTask {
 public:
  explicit WindowTask(std::unique_ptr<ReclaimWindow>& window) : window_(window) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    engine.open_window(window_);
    return true;
  }

 private:
  std::unique_ptr<ReclaimWindow>& window_;
};

// Notifies clients of a new map, from session `cursor` on. Runs in slices, because notifying very
// many clients takes longer than the ownership lease lasts.
class AskTask final : public EngineTask {
 public:
  AskTask(std::uint32_t& cursor, const Slicing& slicing)
      : cursor_(cursor), records_(slicing.records), budget_(slicing) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    cursor_ = engine.ask_sessions(cursor_, records_);
    return cursor_ >= engine.options().sessions.sessions_max || budget_.is_spent(now);
  }

 private:
  std::uint32_t& cursor_;
  std::uint32_t records_;
  TurnBudget budget_;
};

// Frees the locks in other owners' slots, from `cursor` on. Runs in slices, so that the cluster
// thread can renew its lease.
class SweepTask final : public EngineTask {
 public:
  SweepTask(std::uint32_t& cursor, const Slicing& slicing)
      : cursor_(cursor), records_(slicing.records), budget_(slicing) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    cursor_ = engine.drop_foreign(cursor_, records_, now);
    return cursor_ >= engine.locks().locks_max() || budget_.is_spent(now);
  }

 private:
  std::uint32_t& cursor_;
  std::uint32_t records_;
  TurnBudget budget_;
};

// When this task is done, the lcore has seen every store made before it was posted.
class BarrierTask final : public EngineTask {
 public:
  [[nodiscard]] bool run(Engine& /*engine*/, const ClockReading& /*now*/) override { return true; }
};

// A barrier that also reads how far the tokens of the lcores have come.
class TokensEndTask final : public EngineTask {
 public:
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    end_ = std::max(end_, engine.ownership().tokens_end_in_lanes());
    return true;
  }
  [[nodiscard]] std::uint64_t end() const { return end_; }

 private:
  std::uint64_t end_ = 0;
};

// Lists the holders in the moving slots. It is run once in each turn of the cluster thread until it
// is done, so that the thread can renew its lease. The list is preallocated, because an lcore never
// allocates.
class HolderTask final : public EngineTask {
 public:
  // `reclaimed` are those of the slots whose earlier holders may still be unknown.
  HolderTask(std::size_t holders_max, std::size_t sessions_max, const Slicing& slicing,
             std::vector<std::uint16_t> reclaimed)
      : records_(slicing.records),
        budget_(slicing),
        by_session_(sessions_max),
        reclaimed_(std::move(reclaimed)) {
    holders_.reserve(holders_max);
  }
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    const auto is_settled = [&](std::uint16_t slot) {
      return engine.ownership().is_settled(now, slot);
    };
    if (cursor_ == 0) whole_ = std::ranges::all_of(reclaimed_, is_settled);
    cursor_ = engine.hand_over(
        cursor_, records_, now, [this](const HandedClaim& holder, std::uint32_t session) {
          of_one_session_ = std::max(of_one_session_, ++by_session_[session]);
          whole_ = whole_ && holders_.size() < holders_.capacity();
          if (whole_) holders_.push_back(holder);
        });
    is_done_ = cursor_ >= engine.locks().locks_max();
    return is_done_ || budget_.is_spent(now);
  }
  [[nodiscard]] bool is_done() const { return is_done_; }
  // False if some holders are unknown, or if there were more than expected.
  [[nodiscard]] bool whole() const { return whole_; }
  // The most holds that any session has among them.
  [[nodiscard]] std::uint32_t of_one_session() const { return of_one_session_; }
  [[nodiscard]] std::vector<HandedClaim> take() { return std::move(holders_); }

 private:
  std::uint32_t records_;
  TurnBudget budget_;
  std::vector<HandedClaim> holders_;
  std::vector<std::uint32_t> by_session_;
  std::vector<std::uint16_t> reclaimed_;
  std::uint32_t of_one_session_ = 0;
  std::uint32_t cursor_ = 0;  // index of the next lock
  bool is_done_ = false;
  bool whole_ = true;
};

// Drops the holders imported by a failed hand-over.
class ForgetTask final : public EngineTask {
 public:
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    engine.forget_taken_in(now);
    return true;
  }
};

// Imports the holders that another node hands over.
class TakeInTask final : public EngineTask {
 public:
  explicit TakeInTask(const std::vector<HandedClaim>& holders) : holders_(holders) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    for (const HandedClaim& holder : holders_) {
      if (!engine.take_in(holder)) lacking_.set(slot_of(holder.name()));
    }
    return true;
  }
  // The slots with a holder that did not fit.
  [[nodiscard]] const SlotSet& lacking() const { return lacking_; }

 private:
  const std::vector<HandedClaim>& holders_;
  SlotSet lacking_;
};

}  // namespace driftlock::cluster
