#include "src/gossip/clock_ensemble.hpp"

#include <algorithm>
#include <cmath>
#include <functional>

namespace driftlock {
namespace {

constexpr Nanoseconds kAlertHeard = 3 * kSecond;  // an alert counts for so long
constexpr Nanoseconds kAlertAgain = kSecond;

bool accused(SourceVerdict verdict) {
  return verdict == SourceVerdict::kFalse || verdict == SourceVerdict::kImprobable;
}

gossip::Reason reason_of(SourceVerdict verdict) {
  return verdict == SourceVerdict::kFalse ? gossip::Reason::kIntervals : gossip::Reason::kEstimate;
}

// If more than `faulty_max` clocks are wrong, a majority of the cluster that agrees still decides.
Fused fuse_by_majority(std::span<const FusionSource> sources, std::size_t faulty_max,
                       std::size_t nodes) {
  Fused fused = fuse(sources, faulty_max);
  const std::size_t majority = nodes / 2 + 1;
  if (fused.valid || fused.voters <= majority + faulty_max) return fused;
  Fused wider = fuse(sources, fused.voters - majority);
  return wider.valid ? wider : fused;
}

// With few voters the fused bound covers them all, and no verdict shows that they disagree.
bool misses_all_others(std::span<const FusionSource> sources, const Fused& fused) {
  for (std::size_t i = 1; i < sources.size(); ++i) {
    const bool votes = fused.verdicts[i] != SourceVerdict::kSilent && !sources[i].is_known_wrong;
    if (votes && sources[i].hard.overlaps(sources[0].hard)) return false;
  }
  return true;
}

template <typename T>
bool take_first(std::vector<T>& from, T& to) {
  if (from.empty()) return false;
  to = from.front();
  from.erase(from.begin());
  return true;
}

}  // namespace

Nanoseconds LocalScale::at(std::uint64_t ticks) const {
  const auto since = static_cast<double>(static_cast<std::int64_t>(ticks - ticks_begin));
  return kSecond + std::llround(since * ns_per_tick);
}

std::uint64_t LocalScale::ticks_at(Nanoseconds local_ns) const {
  return ticks_begin +
         static_cast<std::uint64_t>(static_cast<double>(local_ns - kSecond) / ns_per_tick);
}

ClockEnsemble::ClockEnsemble(const ClockEnsembleOptions& options, const PeerList& peers,
                             const LocalScale& scale)
    : options_(options),
      scale_(scale),
      gossip_(options.gossip, peers),
      adjustment_(options.adjustment) {}

LocalNow ClockEnsemble::now(const ClockSnapshot& own, std::uint64_t ticks) const {
  LocalNow now;
  now.local_ns = scale_.at(ticks);
  now.clock = read_clock(own, ticks);
  now.stage = adjustment_.stage();
  if (now.clock.state == ClockState::kLost) return now;
  now.rate = {own.min_tai_ns_per_tick / scale_.ns_per_tick,
              own.max_tai_ns_per_tick / scale_.ns_per_tick};
  now.rate_ppb = (own.tai_ns_per_tick / scale_.ns_per_tick - 1.0) * 1e9;
  return now;
}

const ClockEnsemble::Look& ClockEnsemble::look(const LocalNow& now, const ClientClocks& clients,
                                               bool owns, const Gossip::Send& send) {
  look_.now = now;
  look_.sources.clear();
  gossip_.sources(now, look_.sources);
  look_.fused = fuse_by_majority(look_.sources, gossip_.faulty_max(), gossip_.peers().size() + 1);
  const bool was_tie = break_tie();
  look_.evidence = weigh(clients);
  adjustment_.look(look_.evidence, owns, now.local_ns);
  was_outvoted_ = adjustment_.stage() != gossip::Stage::kNormal && (was_outvoted_ || is_outvoted());
  const LocalRate rate = rates_.learn(
      now.rate,
      adjustment_.stage() == gossip::Stage::kNormal && now.clock.state == ClockState::kSync,
      now.local_ns);
  find_margin(rate);
  if (was_tie) {  // the last source is no peer
    look_.sources.pop_back();
    look_.fused.verdicts.pop_back();
    look_.fused.weights.pop_back();
    --look_.fused.voters;
  } else {
    agreed_.learn(look_.fused, rate, now.local_ns);
  }
  tell_changes(send);
  accuse(send);
  hear_admissions();
  return look_;
}

// If more peers accuse this clock than may be faulty, at least one of them is correct. That holds
// even if this node cannot compare its clock with theirs.
bool ClockEnsemble::is_outvoted() const {
  const auto& [now, sources, fused, evidence] = look_;
  return (fused.valid && fused.verdicts[0] == SourceVerdict::kFalse) ||
         evidence.accusers > std::max<std::size_t>(fused.faulty_allowed, 1);
}

// If one vote is missing to outvote a false clock, the time that was last agreed on casts it. True
// if that has decided; it is then the last of the sources.
bool ClockEnsemble::break_tie() {
  auto& [now, sources, fused, evidence] = look_;
  const std::optional<FusionSource> agreed = agreed_.at(now.local_ns);
  if (!agreed || fused.voters != 2 * fused.faulty_allowed || !misses_all_others(sources, fused))
    return false;
  sources.push_back(*agreed);
  Fused decided = fuse(sources, fused.faulty_allowed);
  const auto is_newly_false = [&](SourceVerdict before, SourceVerdict after) {
    return before != SourceVerdict::kFalse && after == SourceVerdict::kFalse;
  };
  const bool decides = decided.valid && decided.verdicts.back() == SourceVerdict::kUsed &&
                       !std::equal(fused.verdicts.begin(), fused.verdicts.end(),
                                   decided.verdicts.begin(), std::not_fn(is_newly_false));
  if (decides) {
    fused = std::move(decided);
  } else {
    sources.pop_back();
  }
  return decides;
}

// Two nodes that contradict each other cannot tell who is wrong.
SkewEvidence ClockEnsemble::weigh(const ClientClocks& clients) const {
  const auto& [now, sources, fused, before] = look_;
  SkewEvidence evidence;
  evidence.faulty_max = fused.faulty_allowed;
  evidence.clients = clients.clients;
  evidence.client_offset_ns = clients.offset_ns;
  evidence.client_error_ns =
      saturating_add(now.clock.state == ClockState::kLost ? kNever : now.clock.tai.half_width(),
                     options_.client_error_ns);
  std::vector<Nanoseconds> alleged;  // how far off this clock is, by its accusers
  for (const HeardAlert& alert : gossip_.alerts()) {
    const bool counts = alert.subject == options_.gossip.self &&
                        alert.stage != gossip::Stage::kNormal &&
                        now.local_ns - alert.local_ns < kAlertHeard;
    if (counts) alleged.push_back(std::abs(alert.offset_ns));
  }
  evidence.accusers = alleged.size();
  // Until the others' clocks are known by themselves. As many as may lie cannot make it more than
  // it is.
  if (alleged.size() > fused.faulty_allowed) {
    std::sort(alleged.begin(), alleged.end(), std::greater<>());
    evidence.offset_ns = alleged[fused.faulty_allowed];
  }
  evidence.alone = fused.voters < 2 || fused.verdicts[0] == SourceVerdict::kSilent;
  evidence.is_cleared =
      fused.faulty_allowed == 0 && sources.size() == 2 && sources[1].is_known_wrong;
  if (evidence.alone) return evidence;
  if (!fused.valid) {
    evidence.outside = fused.faulty_allowed == 0 || fused.voters > 2 * fused.faulty_allowed;
    evidence.offset_ns = fused.hard.half_width();
    return evidence;
  }
  const auto agreeing = static_cast<std::size_t>(
      std::count(fused.verdicts.begin() + 1, fused.verdicts.end(), SourceVerdict::kUsed));
  evidence.enough = agreeing > fused.faulty_allowed;
  // A clock that was found wrong is cleared only by agreement.
  evidence.outside = fused.verdicts[0] == SourceVerdict::kFalse ||
                     (!adjustment_.may_take_ownership() && misses_all_others(sources, fused));
  evidence.improbable = fused.verdicts[0] == SourceVerdict::kImprobable;
  evidence.offset_ns = sources[0].estimate_ns - fused.estimate_ns;
  evidence.offset_sigma_ns = std::hypot(sources[0].sigma_ns, fused.sigma_ns);
  evidence.age_ns =
      std::ranges::min(std::span(sources).subspan(1), {}, &FusionSource::age_ns).age_ns;
  return evidence;
}

void ClockEnsemble::find_margin(const LocalRate& rate) {
  const auto& [now, sources, fused, evidence] = look_;
  ClockMargin margin;
  margin.suspected = adjustment_.stage() != gossip::Stage::kNormal;
  margin.guard_ns = adjustment_.guard_ns();
  // Alone there is nothing to widen by; before enough is known, nothing that would hold.
  margin.known = (fused.voters >= 2 && (fused.valid || evidence.outside)) || margin.suspected;
  if (!margin.known) {
    // The bound found before holds while it is young. A guard that outlasted the suspicion would
    // keep this clock LOST, and its node out of the cluster, until others are heard: but a node
    // that is out may know of nobody to listen to.
    margin_.guard_ns = margin.guard_ns;
    margin_.suspected = margin_.is_undecided = false;
    return;
  }
  margin.ticks = scale_.ticks_at(now.local_ns);
  margin.tai = fused.voters >= 2 ? fused.hard : now.clock.tai;
  margin.estimate_ns = fused.estimate_ns;
  margin.estimate_good =
      fused.valid && (margin.suspected ? evidence.enough
                                       : fused.sigma_ns < static_cast<double>(now.clock.sigma_ns));
  margin.is_undecided =
      !fused.valid && !was_outvoted_ && adjustment_.stage() == gossip::Stage::kSuspect;
  margin.min_rate = rate.least * scale_.ns_per_tick;
  margin.max_rate = rate.most * scale_.ns_per_tick;
  margin_ = margin;
}

void ClockEnsemble::tell_changes(const Gossip::Send& send) {
  AdjustmentChange change;
  while (adjustment_.take_change(change)) {
    gossip::AlertBody body;
    body.subject = options_.gossip.self;
    body.subject_epoch = options_.gossip.epoch;
    body.stage = change.to;
    body.reason = change.reason;
    body.offset_ns = change.offset_ns;
    gossip_.alert(body, look_.now, send);
    changes_.push_back(change);
  }
}

// Whoever lies outside is told, and so are others: at once, and again while it lasts.
void ClockEnsemble::accuse(const Gossip::Send& send) {
  const auto& [now, sources, fused, evidence] = look_;
  const bool again = accused_at_ns_ == kLongAgo || now.local_ns - accused_at_ns_ >= kAlertAgain;
  std::vector<NodeId> found;
  const auto is_in = [](const std::vector<NodeId>& ids, NodeId id) {
    return std::find(ids.begin(), ids.end(), id) != ids.end();
  };
  for (std::size_t i = 1; i < sources.size(); ++i) {
    // A peer that has withdrawn needs no first accusation, and does not agree again either.
    const bool may_accuse =
        sources[i].is_known_wrong ? is_in(accused_, sources[i].id) : fused.valid;
    if (!may_accuse || !accused(fused.verdicts[i])) continue;
    found.push_back(sources[i].id);
    const bool is_new = !is_in(accused_, sources[i].id);
    if (!is_new && !again) continue;
    gossip::AlertBody body;
    body.subject = sources[i].id;
    body.reason = reason_of(fused.verdicts[i]);
    body.offset_ns = sources[i].estimate_ns - fused.estimate_ns;
    gossip_.alert(body, now, send);
    if (is_new) findings_.push_back({body.subject, true, body.reason, body.offset_ns});
  }
  for (const NodeId before : accused_) {
    if (is_in(found, before)) continue;
    gossip::AlertBody body;
    body.subject = before;
    body.stage = gossip::Stage::kNormal;
    gossip_.alert(body, now, send);
    findings_.push_back({.id = before, .off = false});
  }
  accused_ = std::move(found);
  if (again) accused_at_ns_ = now.local_ns;
}

// A node reads its own clock without a link between: it finds an offset of about a round trip,
// which its peers cannot.
void ClockEnsemble::hear_admissions() {
  const Nanoseconds since_ns = admitted_at_ns_;
  for (const HeardAlert& alert : gossip_.alerts()) {
    const bool admits = alert.from == alert.subject && alert.stage == gossip::Stage::kOutside;
    if (!admits || alert.local_ns <= since_ns) continue;
    admitted_at_ns_ = std::max(admitted_at_ns_, alert.local_ns);
    if (std::find(accused_.begin(), accused_.end(), alert.from) != accused_.end()) continue;
    findings_.push_back({alert.from, true, alert.reason, alert.offset_ns, true});
  }
}

bool ClockEnsemble::next_change(AdjustmentChange& change) {
  return take_first(changes_, change);
}

bool ClockEnsemble::next_finding(PeerFinding& finding) {
  return take_first(findings_, finding);
}

}  // namespace driftlock
