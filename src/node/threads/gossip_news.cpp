// GossipThread, the other half: what it tells its node of the clocks, the log, and who asks.
#include <algorithm>

#include "hw/os/tick_counter.hpp"
#include "src/node/log/log.hpp"
#include "src/node/threads/gossip_thread.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kTransitSamples = 8;

}  // namespace

void GossipThread::look_at_clocks() {
  const LocalNow now = now_at(read_ticks());
  look_at_clients(now.local_ns);
  const ClockEnsemble::Look& look = ensemble_.look(now, clients_, owns_.load(), send_);
  may_take_.store(ensemble_.may_take_ownership());
  hands_over_.store(ensemble_.hands_over());
  margin_.store(ensemble_.margin());
  tell_news();
  write_report(look);
}

// A client's requests arrive at least as long after they were sent as the way takes: the least of
// them tells how far the two clocks are apart. The median of many is not one client's fault.
void GossipThread::look_at_clients(Nanoseconds local_ns) {
  const bool due = clients_looked_ns_ == kLongAgo || local_ns - clients_looked_ns_ >= kSecond;
  if (profiles_.empty() || !due) return;
  clients_looked_ns_ = local_ns;
  std::vector<Nanoseconds> floors;
  const auto note = [&floors](const ClientProfile& profile) {
    if (profile.transit_samples >= kTransitSamples) floors.push_back(profile.transit_floor_ns);
  };
  for (const ProfileTable* profiles : profiles_) {
    for (std::size_t i = 0; i < profiles->reached(); ++i) profiles->read(i, note);
  }
  clients_ = {.clients = floors.size()};
  if (floors.empty()) return;
  const auto middle = floors.begin() + static_cast<std::ptrdiff_t>(floors.size() / 2);
  std::nth_element(floors.begin(), middle, floors.end());
  clients_.offset_ns = *middle;
}

void GossipThread::tell_news() {
  AdjustmentChange change;
  while (ensemble_.next_change(change)) {
    log_line(change.to == gossip::Stage::kNormal ? LogLevel::kInfo : LogLevel::kWarning,
             "clock adjustment",
             {{"stage", gossip::to_string(change.to)},
              {"was", gossip::to_string(change.from)},
              {"reason", gossip::to_string(change.reason)},
              {"offset_ns", std::to_string(change.offset_ns)},
              {"guard_ns", std::to_string(ensemble_.adjustment().guard_ns())},
              {"after_ms", std::to_string(change.after_ns / kMillisecond)}});
  }
  PeerFinding finding;
  while (ensemble_.next_finding(finding)) {
    if (finding.off) {
      log_line(LogLevel::kWarning, "a peer's clock is off",
               {{"node", std::to_string(finding.id)},
                {"reason", gossip::to_string(finding.reason)},
                {"offset_ns", std::to_string(finding.offset_ns)},
                {"found", finding.admitted ? "there" : "here"}});
    } else {
      log_line(LogLevel::kInfo, "a peer's clock agrees again",
               {{"node", std::to_string(finding.id)}});
    }
  }
}

void GossipThread::write_report(const ClockEnsemble::Look& look) {
  const auto& [now, sources, fused, evidence] = look;
  const Gossip& gossip = ensemble_.gossip();
  const Adjustment& adjustment = ensemble_.adjustment();
  GossipReport report;
  report.valid = fused.valid;
  report.fused_half_width_ns = fused.voters == 0 ? kNever : fused.hard.half_width();
  report.fused_sigma_ns = fused.sigma_ns;
  report.voters = fused.voters;
  report.rejected = fused.rejected;
  report.faulty_max = fused.faulty_allowed;
  report.stage = adjustment.stage();
  report.reason = adjustment.reason();
  report.guard_ns = adjustment.guard_ns();
  report.offset_ns = evidence.offset_ns;
  report.offset_sigma_ns = evidence.offset_sigma_ns;
  report.clients = evidence.clients;
  report.client_offset_ns = evidence.client_offset_ns;
  report.counters = gossip.counters();
  report.suspects = gossip.membership().count(gossip::MemberState::kSuspect);
  report.dead = gossip.membership().count(gossip::MemberState::kDead);
  for (std::size_t i = 0; i < std::size(report.entered); ++i) {
    report.entered[i] = adjustment.entered(static_cast<gossip::Stage>(i));
  }
  for (const Closure& closure : gossip.closures()) {
    report.worst_closure_ns = std::max(report.worst_closure_ns, std::abs(closure.residual_ns));
  }
  for (std::size_t i = 0; i < sources.size(); ++i) {
    GossipReport::Clock clock;
    clock.id = sources[i].id;
    clock.self = i == 0;
    clock.member = gossip.membership().state(clock.id);
    clock.verdict = fused.verdicts[i];
    clock.weight = fused.weights[i];
    clock.stage = adjustment.stage();
    clock.state = now.clock.state;
    clock.sigma_ns = sources[i].sigma_ns;
    if (fused.verdicts[i] != SourceVerdict::kSilent) {
      clock.offset_ns = sources[i].estimate_ns - fused.estimate_ns;
      clock.half_width_ns = sources[i].hard.half_width();
    }
    if (const HeldStatement* held = gossip.statements().find(clock.id)) {
      clock.stage = held->said.stage;
      clock.state = static_cast<ClockState>(held->said.clock_state);
      clock.grandmaster = held->said.grandmaster;
      clock.age_ns = held->age_at(now.local_ns, now.rate).most_ns;
    }
    if (const ClockLink* link = gossip.link(clock.id)) clock.round_trip_ns = link->best_delay_ns();
    report.clocks.push_back(clock);
  }
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

}  // namespace driftlock
