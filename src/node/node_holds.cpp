// Node: a single node hands the holders of long leases over to its next incarnation.
#include "src/node/log/log.hpp"
#include "src/node/node.hpp"

namespace driftlock {
namespace {

// Imports all holders of one slot, or none.
class InheritTask final : public EngineTask {
 public:
  InheritTask(std::uint16_t slot, const std::vector<HandedClaim>& holders, Lcore& lcore)
      : slot_(slot), holders_(holders), lcore_(lcore) {}

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    const SlotOwnership& ownership = engine.ownership();
    is_open_ =
        ownership.owns_anything(now) && (lcore_.duties->slots[slot_].state == DutyState::kForeign ||
                                         ownership.knows_holders(now, slot_) ||
                                         engine.inherit(slot_, holders_, *lcore_.duties, now));
    return true;
  }
  [[nodiscard]] bool is_open() const { return is_open_; }

 private:
  const std::uint16_t slot_;
  const std::vector<HandedClaim>& holders_;
  Lcore& lcore_;
  bool is_open_ = false;
};

}  // namespace

// If the directory may be an old copy, other holders may have come since.
void Node::read_left_holds() {
  left_holds_ = take_left_holds(life_->directory(), life_->epoch());
  if (has_peers_ || life_->start().trust != cluster::Trust::kConfirmed) left_holds_.clear();
}

void Node::inherit_holds() {
  std::erase_if(left_holds_, [this](const auto& each) {
    return std::ranges::all_of(lcores_, [&each](const auto& lcore) {
      InheritTask task(each.first, each.second, *lcore);
      lcore->shard->ask(task);
      return task.is_open();
    });
  });
}

void Node::leave_holds(const LeaseHorizon& last, const ClockReading& now) const {
  if (has_peers_ || now.state == ClockState::kLost) return;
  LeftHolds holds;
  for (const LeaseHorizon::SlotEnd& each : last.longer()) {
    for (const auto& lcore : lcores_) {
      if (lcore->engine->ownership().knows_holders(now, each.slot)) holds[each.slot] = {};
    }
  }
  if (holds.empty()) return;
  for (const auto& lcore : lcores_) {
    lcore->engine->bequeath(now, [&holds](std::uint16_t slot) {
      const auto found = holds.find(slot);
      return found == holds.end() ? nullptr : &found->second;
    });
  }
  const auto next_epoch = life_->epoch() + static_cast<std::uint32_t>(lcores_.size());
  if (const Status written = write_left_holds(life_->directory(), next_epoch, holds);
      !written.ok()) {
    log_line(LogLevel::kWarning,
             "the holders of long leases are not recorded; the next start waits for those leases",
             {{"trouble", written.error().message}});
  }
}

}  // namespace driftlock
