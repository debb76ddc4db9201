#include "src/cluster/single/single_node.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "src/base/mark.hpp"

namespace driftlock::cluster {
namespace {

constexpr Duration in_ms(int count) {
  return Duration(count * kMillisecond);
}

constexpr NodeId kSingleId = 1;
constexpr Identity kSingleIdentity{1, 1};  // nobody else writes to the store

ClusterNodeOptions alone(const EngineOptions& engine, const Slicing& slicing) {
  // Nobody can take over, so the ownership lease only has to outlast any pause of the process.
  constexpr Nanoseconds kDayNs = 86'400 * kSecond;
  return {.member = {.prefix = "/",
                     .ownership_ns = 3650 * kDayNs,
                     .renew_ns = kDayNs,
                     .grace_ns = 3650 * kDayNs,
                     .term_default_ns = engine.term_default_ns,
                     .stores_map = false,
                     .rebalance = false},
          .keys = {SecretKey{}},
          .slicing = slicing,
          .has_safeguards = false,
          .store = LocalStore::kTraits};
}

Incarnation incarnation_of(const SingleStart& start) {
  NodeRecord record = start.record;
  record.id = kSingleId;
  return {.record = record,
          .identity = kSingleIdentity,
          .epoch_seen = record.incarnation - 1,
          .tokens_end = start.tokens.given,
          .may_be_outdated = start.may_be_outdated,
          .needs_lanes = start.tokens.needs_lanes};
}

// A roster counts only if no incarnation has come between, and every lcore has left one.
bool are_of_predecessor(const std::vector<FormerRoster>& rosters, std::uint32_t epoch) {
  return std::ranges::all_of(rosters, [&](const FormerRoster& roster) {
    return roster.owner.lcores == rosters.size() && roster.owner.epoch + rosters.size() == epoch;
  });
}

class RestartTask final : public EngineTask {
 public:
  RestartTask(SteadyInstant leases_end, RestartWindows windows)
      : leases_end_(leases_end), windows_(std::move(windows)) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    engine.follow_restart(leases_end_.ns, windows_);
    return true;
  }

 private:
  SteadyInstant leases_end_;
  RestartWindows windows_;
};

// A roster that lists the carried slots in place of the listed ones.
FormerRoster carried_part(const FormerRoster& roster) {
  std::vector<RosterEntry> sessions;
  if (roster.carried_slots.any()) {
    sessions = roster.sessions;
    sessions.append_range(roster.carried);
  }
  DRIFTLOCK_MARK("restarted-with-a-carried-roster", !roster.carried.empty());
  return {.owner = roster.owner, .slots = roster.carried_slots, .sessions = std::move(sessions)};
}

// Null if the rosters list none of the lcore's slots.
std::unique_ptr<ReclaimWindow> window_for(std::size_t lcore, std::size_t lcores,
                                          const Duties& duties,
                                          const std::vector<FormerRoster>& rosters,
                                          SteadyInstant ended_by) {
  ReclaimWindow::Epochs epochs{};
  std::vector<RosterEntry> sessions;
  // A client answers for its session with one lcore, so the slots must be dealt as they were.
  const bool is_dealt_alike = rosters.size() == lcores;
  for (std::size_t i = 0; i < rosters.size(); ++i) {
    if (is_dealt_alike && i != lcore) continue;
    for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
      if (rosters[i].slots[slot] && duties.slots[slot].state == DutyState::kServed)
        epochs[slot] = duties.slots[slot].epoch;
    }
    for (const RosterEntry& entry : rosters[i].sessions) {
      ListedLease& lease = sessions.emplace_back(entry).lease;
      lease.until_ns = (ended_by + Duration(lease.term_ns)).ns;
      if (!is_dealt_alike) lease.client_life = 0;
    }
  }
  if (epochs == ReclaimWindow::Epochs{}) return nullptr;
  DRIFTLOCK_MARK("restarted-with-a-roster", !sessions.empty());
  return std::make_unique<ReclaimWindow>(0, epochs, sessions);
}

}  // namespace

SingleStart SingleStart::after(const Start& decided, NodeRecord record, KeptContent kept,
                               std::vector<FormerRoster> rosters, Duration widest_bound) {
  if (!decided.knows_past()) rosters.clear();
  return {.record = std::move(record),
          .leases = decided.leases,
          .kept = std::move(kept),
          .rosters = std::move(rosters),
          .tokens = decided.tokens,
          .may_be_outdated = decided.record.may_be_outdated,
          .epochs_skipped = decided.epochs_skipped,
          .widest_bound = widest_bound};
}

SingleNode::SingleNode(SingleStart start, std::vector<EngineAccess> lcores, SingleHost& host,
                       const Slicing& slicing)
    : host_(host),
      lcores_(std::move(lcores)),
      start_(std::move(start)),
      store_({"/"}),
      node_(alone(lcores_.front().engine->options(), slicing), incarnation_of(*start_), lcores_,
            *this) {
  if (!are_of_predecessor(start_->rosters, start_->record.incarnation)) start_->rosters.clear();
  for (std::size_t i = 0; start_->rosters.size() == lcores_.size() && i < lcores_.size(); ++i)
    lcores_[i].engine->roster().carry(start_->rosters[i]);
  node_.hold_back(true);
}

void SingleNode::fill_store(const ClockNow& now, const Uptime& uptime) {
  EarlierLeases& before = start_->leases;
  before.date(now);
  SlotMap map{.version = start_->record.incarnation, .slots = {}, .has_kept = true};
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot)
    map.slots[slot] = {{kSingleId, 0}, 0, before.horizon.of(slot)};
  const StoreKeys keys{node_.member().options().prefix};
  store_.put(keys.map(), encode(map));
  store_.put(keys.map_written(), std::to_string(now.latest().ns));  // its times are steady already
  store_.put(keys.identity(kSingleId), encode(kSingleIdentity));
  store_.load(std::exchange(start_->kept, {}), now, uptime, start_->epochs_skipped);
  is_filled_ = true;
}

// If the system's clock is behind, TokenStart does not cover a first token that is the bound's
// `latest`. After a crash the next incarnation's `latest` does, once that time has certainly
// passed.
bool SingleNode::awaits_first_token(const ClockNow& now) {
  const std::uint64_t first_token = node_.member().map().first_token;
  if (first_token <= start_->tokens.given) return false;
  if (!first_token_at_) {
    const auto ahead_ns = static_cast<Nanoseconds>(first_token - token_at(now.tai(now.latest())));
    first_token_at_ = now.latest() + Duration(ahead_ns);
  }
  return now.earliest() < *first_token_at_;
}

// The previous incarnation has extended no lease since this one began. But it counted each term
// from its own `latest`, which may have been ahead of this one's by the whole width of its bound.
void SingleNode::await_former_sessions(const ClockNow& now) {
  const SteadyInstant ended_by = now.latest() + start_->widest_bound;
  std::vector<FormerRoster> carried;
  std::ranges::transform(start_->rosters, std::back_inserter(carried), carried_part);
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    const Duties& duties = **lcores_[i].duties;
    RestartTask task({start_->leases.horizon.of_all()},
                     {window_for(i, lcores_.size(), duties, start_->rosters, ended_by),
                      window_for(i, lcores_.size(), duties, carried, ended_by)});
    lcores_[i].run(task);
  }
  start_.reset();
  node_.hold_back(false);
}

// If the disk fails or hangs, leases go on under the fallback horizon.
void SingleNode::keep_horizon_ahead(const ClockNow& now) {
  const Duration term(lcores_.front().engine->options().term_default_ns);
  const SteadyInstant next = now.earliest() + kFallback;
  if (horizon() >= std::min(now.latest() + term, next - in_ms(2500)) + in_ms(500)) return;
  DRIFTLOCK_MARK("fallback-horizon", host_.disk_horizon() > now.latest());
  if (host_.record_fallback(now.tai(next), now.tai(now.earliest()))) fallback_ = next;
}

bool SingleNode::take_answers() {
  bool has_any = false;
  for (CoordinatorAnswer answer; store_.next(answer); has_any = true) node_.answered(answer);
  return has_any;
}

std::optional<KeptWrite> SingleNode::turn() {
  // A pause between the uptime and the clock must prolong kept locks, not shorten them. So the
  // uptime is read first for loading the file, and last for writing it.
  const Uptime up_before = host_.uptime();
  const ClockReading reading = host_.now();
  if (reading.state == ClockState::kLost && !is_filled_) return std::nullopt;
  const std::optional<ClockNow> now =
      reading.state == ClockState::kLost ? std::nullopt : std::optional(ClockNow(reading));
  if (!is_filled_) fill_store(*now, up_before);
  if (now) keep_horizon_ahead(*now);
  if (has_joined()) store_.load_more();  // the lcores answer reclaims meanwhile
  for (bool has_news = true; has_news;) {
    static_cast<void>(take_answers());
    while (node_.step()) {
    }
    has_news = take_answers();
    if (has_joined() || !node_.member().is_member() || has_news || !now) continue;
    if (awaits_first_token(*now)) break;
    await_former_sessions(*now);
    has_news = true;
  }
  const Uptime uptime = host_.uptime();
  if (!now || UpInstant{uptime.up_ns} < may_write_at_) return std::nullopt;
  return store_.next_write(*now, uptime);
}

void SingleNode::written(bool is_on_disk) {
  store_.written(is_on_disk);
  if (!is_on_disk) may_write_at_ = UpInstant{host_.uptime().up_ns} + in_ms(20);
}

Duration SingleNode::wait() const {
  if ((is_filled_ && node_.wait_ns() == 0) || (has_joined() && store_.is_loading())) return {};
  const bool is_calm = has_joined() && node_.kept_writer().unwritten().empty();
  return is_calm ? in_ms(100) : in_ms(10);
}

}  // namespace driftlock::cluster
