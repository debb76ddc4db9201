#include "src/cluster/engines.hpp"

#include <algorithm>
#include <utility>

#include "src/cluster/duties.hpp"
#include "src/cluster/engine_tasks.hpp"

namespace driftlock::cluster {
namespace {

SlotSet slots_of(const Duties& duties) {
  SlotSet slots;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot)
    slots[slot] = duties.slots[slot].state != DutyState::kForeign;
  return slots;
}

// Whether a slot of this lcore has had another owner since, so that its locks must be freed.
bool ends_a_tenure(const Duties& before, const Duties& after) {
  return !std::ranges::equal(before.slots, after.slots,
                             [](const SlotDuty& was, const SlotDuty& is) {
                               return was.state == DutyState::kForeign ||
                                      (is.state != DutyState::kForeign && is.epoch == was.epoch);
                             });
}

// A tenure that goes on keeps its first token. Returns the slots that wait for their kept locks:
// those that begin a tenure, and those that waited before.
SlotSet carry_over(const Duties* before, bool has_kept, Duties& after) {
  SlotSet awaiting;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    SlotDuty& duty = after.slots[slot];
    if (duty.state == DutyState::kForeign) continue;
    const bool goes_on = before != nullptr && before->slots[slot].state != DutyState::kForeign &&
                         before->slots[slot].epoch == duty.epoch;
    if (goes_on) duty.first_token = before->slots[slot].first_token;
    awaiting[slot] = duty.awaits_kept = goes_on ? before->slots[slot].awaits_kept : has_kept;
  }
  return awaiting;
}

}  // namespace

Engines::Engines(std::vector<EngineAccess> lcores, const Slicing& slicing)
    : lcores_(std::move(lcores)),
      slicing_(slicing),
      swept_(lcores_.size(), kNil),
      asked_(lcores_.size(), kNil),
      unswept_(lcores_.size()) {}

std::vector<Roster*> Engines::rosters() const {
  std::vector<Roster*> rosters;
  rosters.reserve(lcores_.size());
  for (const EngineAccess& lcore : lcores_) rosters.push_back(&lcore.engine->roster());
  return rosters;
}

Nanoseconds Engines::lease_end_wanted() const {
  Nanoseconds wanted_ns = kLongAgo;
  for (const EngineAccess& lcore : lcores_)
    wanted_ns = std::max(wanted_ns, lcore.engine->lease_end_wanted());
  return wanted_ns;
}

std::uint64_t Engines::sum(Counter EngineGauges::*gauge) const {
  std::uint64_t sum = 0;
  for (const EngineAccess& lcore : lcores_) sum += (lcore.engine->gauges().*gauge).read();
  return sum;
}

void Engines::set_service(std::uint64_t service) const {
  for (const EngineAccess& lcore : lcores_) lcore.engine->set_service(service);
}

void Engines::set_serve_until(Nanoseconds until_ns, Nanoseconds jumped_ns) const {
  for (const EngineAccess& lcore : lcores_) lcore.engine->set_serve_until(until_ns, jumped_ns);
}

void Engines::set_lease_horizon(Nanoseconds horizon_tai_ns) const {
  for (const EngineAccess& lcore : lcores_) lcore.engine->set_lease_horizon(horizon_tai_ns);
}

void Engines::run_on_all(EngineTask& task) const {
  for (const EngineAccess& lcore : lcores_) lcore.run(task);
}

// A slot that comes back must not find what was left in it. Only then is the sweep waited for.
void Engines::finish_sweep_for(const Duties& next, std::size_t lcore) {
  const std::uint32_t end = lcores_[lcore].engine->options().locks.locks_max;
  const bool comes_back = (unswept_[lcore] & slots_of(next)).any();
  while (comes_back && swept_[lcore] < end) {
    SweepTask task(swept_[lcore], slicing_);
    lcores_[lcore].run(task);
  }
  if (swept_[lcore] >= end) unswept_[lcore].reset();
}

void Engines::set_duties(const Member& member, bool has_kept) {
  awaiting_kept_.reset();
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    auto duties = std::make_unique<Duties>();
    fill_duties(member, *duties, static_cast<std::uint16_t>(i));
    if (!lcores_[i].engine->options().clustered) duties->version = 0;  // clients need no map
    awaiting_kept_ |= carry_over(lcores_[i].duties->get(), has_kept, *duties);
    finish_sweep_for(*duties, i);
    DutyTask task(duties.get());
    lcores_[i].run(task);
    if (const Duties* before = lcores_[i].duties->get()) {
      unswept_[i] |= slots_of(*before) & ~slots_of(*duties);
      if (ends_a_tenure(*before, *duties)) swept_[i] = 0;
    }
    *lcores_[i].duties = std::move(duties);
    asked_[i] = 0;
  }
}

void Engines::ask_clients() {
  std::ranges::fill(asked_, 0);
}

Nanoseconds Engines::last_of(ClientTimes EngineGauges::*times, Reporter reporter) const {
  Nanoseconds last_ns = kLongAgo;
  for (const EngineAccess& lcore : lcores_)
    last_ns = std::max(last_ns, (lcore.engine->gauges().*times).last_of(reporter));
  return last_ns;
}

bool Engines::sweeps() const {
  return std::ranges::min(swept_) < lcores_.front().engine->options().locks.locks_max;
}

bool Engines::asks() const {
  return std::ranges::min(asked_) < lcores_.front().engine->options().sessions.sessions_max;
}

void Engines::sweep() {
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    SweepTask task(swept_[i], slicing_);
    lcores_[i].run(task);
  }
}

void Engines::work() {
  for (std::size_t i = 0; i < lcores_.size() && asks(); ++i) {
    AskTask task(asked_[i], slicing_);
    lcores_[i].run(task);
  }
  if (sweeps()) sweep();
}

std::unique_ptr<HolderTask> Engines::list_holders(std::uint16_t lcore,
                                                  std::vector<std::uint16_t> reclaimed) const {
  constexpr std::size_t kSpare = 1024;  // granted since the gauge was set
  const Engine& engine = *lcores_[lcore].engine;
  return std::make_unique<HolderTask>(engine.gauges().holders.read() + kSpare,
                                      engine.options().sessions.sessions_max, slicing_,
                                      std::move(reclaimed));
}

}  // namespace driftlock::cluster
