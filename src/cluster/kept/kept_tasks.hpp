// Tasks that an lcore runs for KeptWriter and KeptLoader. The caller provides all memory, because
// an lcore never allocates.
#pragma once

#include <bitset>
#include <optional>
#include <span>
#include <vector>

#include "src/datapath/fast_path.hpp"

namespace driftlock::cluster {

inline constexpr std::size_t kKeptPerTurn = 32;  // records, between two bursts

// Takes some of the engine's changes.
class TakeChangesTask final : public EngineTask {
 public:
  TakeChangesTask() : changes_(kKeptPerTurn) {}

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    now_ = now;
    count_ = 0;
    while (count_ < changes_.size() && engine.kept().take_change(changes_[count_], now)) ++count_;
    return true;
  }
  [[nodiscard]] std::span<const KeptChange> changes() const { return {changes_.data(), count_}; }
  [[nodiscard]] bool has_all() const { return count_ < changes_.size(); }
  [[nodiscard]] const ClockReading& now() const { return now_; }

 private:
  std::vector<KeptChange> changes_;
  std::size_t count_ = 0;
  ClockReading now_;
};

class ReceiptTask final : public EngineTask {
 public:
  explicit ReceiptTask(std::span<const KeptReceipt> receipts) : left_(receipts) {}

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    for (std::size_t i = 0; i < kKeptPerTurn && !left_.empty(); ++i, left_ = left_.subspan(1))
      engine.kept().take_receipt(left_.front(), now);
    return left_.empty();
  }

 private:
  std::span<const KeptReceipt> left_;
};

class StoreAllTask final : public EngineTask {
 public:
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    engine.kept().store_all();
    return true;
  }
};

// Loads all records of some slots, and lets the engine grant in those slots whose records fit.
class LoadTask final : public EngineTask {
 public:
  using Slots = std::bitset<kSlotCount>;

  // `duties`: the engine's.
  LoadTask(std::span<const StoredHold> holds, const Slots& slots, Duties& duties)
      : left_(holds), loaded_(slots), duties_(duties) {}

  // The records' ends are by the clock of that reading, so nothing is loaded after a later step.
  // `are_corrected`: they differ from what is stored, and must be stored again.
  void date(const ClockReading& now, bool are_corrected) {
    jumped_ns_ = now.jumped_ahead_ns;
    are_corrected_ = are_corrected;
  }

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    if (now.state == ClockState::kLost || (jumped_ns_ && jumped_ns_ != now.jumped_ahead_ns)) {
      loaded_.reset();
      return true;
    }
    for (std::size_t i = 0; i < kKeptPerTurn && !left_.empty(); ++i, left_ = left_.subspan(1))
      load(left_.front(), engine, now);
    if (left_.empty()) engine.know_kept(loaded_, duties_);
    return left_.empty();
  }
  [[nodiscard]] const Slots& loaded() const { return loaded_; }
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }

 private:
  void load(const StoredHold& hold, Engine& engine, const ClockReading& now) {
    // The locks of the slot's earlier epoch are still being dropped.
    const bool is_stale = SlotOwnership::is_stale(engine.ownership().duty_of(hold.name()));
    if (!is_stale && engine.kept().load(hold, now, are_corrected_)) return;
    loaded_.reset(slot_of(hold.name()));
    lacks_room_ = lacks_room_ || !is_stale;
  }

  std::span<const StoredHold> left_;
  Slots loaded_;
  Duties& duties_;
  std::optional<Nanoseconds> jumped_ns_;
  bool are_corrected_ = false;
  bool lacks_room_ = false;
};

inline constexpr const char* kNoRoomForKeptText =
    "kept locks do not fit this node's tables, so no lock in their slots is granted: raise "
    "limits.kept_max, limits.locks_max and limits.claims_max";

}  // namespace driftlock::cluster
