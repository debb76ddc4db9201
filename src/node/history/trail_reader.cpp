#include "src/node/history/trail_reader.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kOwnersMax = 16'384;
constexpr std::uint64_t kDescribeReads = 4;

// Calls `visit` on the lcore for each index below `count`, a few in each turn.
class EachIndex final : public EngineTask {
 public:
  EachIndex(std::size_t count, std::function<void(const Engine&, std::size_t)> visit)
      : count_(count), visit_(std::move(visit)) {}

  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    constexpr std::size_t kPerTurn = 32;
    for (const std::size_t end = std::min(count_, next_ + kPerTurn); next_ < end; ++next_)
      visit_(engine, next_);
    return next_ == count_;
  }

 private:
  const std::size_t count_;
  const std::function<void(const Engine&, std::size_t)> visit_;
  std::size_t next_ = 0;
};

}  // namespace

std::span<const HoldEvent> TrailReader::read() {
  ++reads_;
  if (owners_.size() > kOwnersMax) {
    owners_.clear();
    undescribed_.clear();
  }
  events_.clear();
  lcore_.engine->trail().take(events_);
  if ((!asked_to_step_down_.empty() && !events_.empty()) ||
      std::ranges::any_of(events_, is_explained, &HoldEvent::step)) {
    // The grant to a successor follows a release within the lcore's turn.
    EachIndex end_of_turn(0, {});
    lcore_.shard->ask(end_of_turn);
    lcore_.engine->trail().take(events_);
  }
  find_step_downs();
  for (const HoldEvent& event : events_) {
    KnownOwner& known = owners_[event.session_id];
    if (!known.owner) {
      known = {std::make_shared<HoldOwner>(HoldOwner{event.client_id, event.session_id}), reads_};
      undescribed_.push_back(event.session_id);
    }
  }
  if (!undescribed_.empty()) describe(undescribed_);
  std::erase_if(undescribed_, [this](std::uint64_t id) {
    const KnownOwner& known = owners_.at(id);
    return !known.owner->description.empty() || reads_ - known.first_read >= kDescribeReads;
  });
  return events_;
}

HoldRecord TrailReader::record(const HoldEvent& event) const {
  HoldRecord hold = record_of(event, owners_.at(event.session_id).owner);
  if (!is_explained(hold.step)) return hold;
  const bool has_cause =
      hold.step == HoldStep::kSteppedDown ||
      (hold.step == HoldStep::kFailed && lcore_.step_down_causes.is_current(event.session_id));
  hold.explain_end(has_cause ? lcore_.step_down_causes.of(event.session_id) : "",
                   successor_of(event));
  return hold;
}

std::string TrailReader::successor_of(const HoldEvent& end) const {
  const auto next = std::ranges::find_if(events_, [&](const HoldEvent& each) {
    return each.step == HoldStep::kGranted && each.token > end.token &&
           each.at.earliest >= end.at.earliest && each.name.namespace_id == end.name.namespace_id &&
           std::ranges::equal(each.key(), end.key());
  });
  if (next == events_.end()) return "";
  const std::string who =
      ClientDescription::of(owners_.at(next->session_id).owner->description).for_people();
  return who.empty() ? "client " + std::to_string(next->client_id) : who;
}

// The node repeats its request once a second. A much later release has another reason.
void TrailReader::find_step_downs() {
  constexpr Nanoseconds kRecentNs = 10 * kSecond;
  if (events_.empty()) return;
  const auto is_request = [](const HoldEvent& event) {
    return event.step == HoldStep::kAskedToStepDown || event.step == HoldStep::kAskedToYield;
  };
  for (HoldEvent& event : events_) {
    if (is_request(event)) {
      const bool yields = event.step == HoldStep::kAskedToYield;
      asked_to_step_down_[event.token] = {event.at.earliest,
                                          yields ? HoldStep::kYielded : HoldStep::kSteppedDown};
    } else if (event.step == HoldStep::kReleased && !asked_to_step_down_.empty()) {
      const auto asked = asked_to_step_down_.find(event.token);
      if (asked != asked_to_step_down_.end() && event.at.earliest - asked->second.at_ns < kRecentNs)
        event.step = asked->second.ends_as;
    }
  }
  if (asked_to_step_down_.empty()) return;
  const Nanoseconds old_ns = events_.back().at.earliest - kRecentNs;
  std::erase_if(events_, is_request);
  std::erase_if(asked_to_step_down_,
                [old_ns](const auto& each) { return each.second.at_ns < old_ns; });
}

void TrailReader::describe(const std::vector<std::uint64_t>& session_ids) {
  std::vector<HoldOwner> found(session_ids.size());
  for (HoldOwner& each : found) each.description.reserve(wire::kDescriptionBytesMax);
  EachIndex task(found.size(), [&](const Engine& engine, std::size_t i) {
    const std::uint32_t session = engine.sessions().find(session_ids[i]);
    if (session == kNil) return;
    found[i].description = engine.descriptions().of_session(session, session_ids[i]);
    found[i].address = engine.sessions().at(session).peer;
  });
  lcore_.shard->ask_in_slices(task);
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (found[i].address.udp_port == 0) continue;
    HoldOwner& owner = *owners_.at(session_ids[i]).owner;
    owner.description = found[i].description;
    owner.address = found[i].address;
  }
}

bool TrailReader::take_loss() {
  const std::uint64_t dropped = lcore_.engine->trail().dropped();
  return std::exchange(dropped_, dropped) != dropped;
}

void TrailReader::remove_held(std::vector<HoldRecord>& holds) const {
  EachIndex task(holds.size(), [&holds](const Engine& engine, std::size_t i) {
    HoldRecord& hold = holds[i];
    const LockTable& locks = engine.locks();
    const LockKey name{hold.namespace_id,
                       {reinterpret_cast<const std::uint8_t*>(hold.key.data()), hold.key.size()}};
    const std::uint32_t lock = locks.find(locks.hash(name), name);
    if (lock == kNil) return;
    std::uint32_t claim = locks.first_holder(lock);
    // Among very many readers, a hold counts as held.
    for (std::uint32_t left = Ledger::kHoldersCounted;
         left > 0 && claim != kNil && locks.claim(claim).token != hold.token; --left)
      claim = locks.next_holder(claim);
    if (claim != kNil) hold.count = 0;
  });
  lcore_.shard->ask_in_slices(task);
  std::erase_if(holds, [](const HoldRecord& hold) { return hold.count == 0; });
}

}  // namespace driftlock
