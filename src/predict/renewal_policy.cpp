#include "src/predict/renewal_policy.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace driftlock {
namespace {

constexpr Nanoseconds kTermParts = 7;  // with a scan and a round trip, less than a fifth
constexpr double kClientBurst = 4.0;
constexpr std::size_t kRecordsMax = 4096;
constexpr float kAnswerWeight = 0.25F;

float us(Nanoseconds duration_ns) {
  return static_cast<float>(duration_ns) / 1e3F;
}
Nanoseconds ns(double duration_us) {
  return static_cast<Nanoseconds>(duration_us * 1e3);
}

}  // namespace

const char* to_string(RenewalOutcome outcome) {
  constexpr std::array<const char*, kRenewalOutcomes> kNames = {
      "answered", "unanswered", "recovered", "expired", "gone", "declined"};
  return kNames[static_cast<std::size_t>(outcome)];
}

const char* to_string(OrderKind kind) {
  constexpr std::array<const char*, kOrderKinds> kNames = {
      "terms", "ask_low", "ask_normal", "fail", "restore", "step_down", "recovered"};
  return kNames[static_cast<std::size_t>(kind)];
}

void RenewalSummary::add(const RenewalSummary& other) {
  const auto sessions = [](const RenewalSummary& summary) {
    return std::accumulate(summary.stages.begin(), summary.stages.end(), 0.0);
  };
  const double all = sessions(*this) + sessions(other);
  if (all > 0) {
    term_mean_s = (term_mean_s * sessions(*this) + other.term_mean_s * sessions(other)) / all;
  }
  for (std::size_t kind = 0; kind < kOrderKinds; ++kind) {
    for (std::size_t i = 0; i < 2; ++i) actions[kind][i] += other.actions[kind][i];
    for (std::size_t i = 0; i < kRenewalOutcomes; ++i) outcomes[kind][i] += other.outcomes[kind][i];
  }
  for (std::size_t i = 0; i < stages.size(); ++i) stages[i] += other.stages[i];
  out_of_budget += other.out_of_budget;
  self_suspicions += other.self_suspicions;
  pauses += other.pauses;
  revoked += other.revoked;
  self_suspect = self_suspect || other.self_suspect;
}

RenewalPolicy::RenewalPolicy(std::size_t sessions_max, const RenewalOptions& options)
    : options_(options), watches_(sessions_max), clients_(sessions_max) {}

// Leaving `act` takes back what is in force.
void RenewalPolicy::set_mode(PredictionMode mode) {
  if (mode == options_.mode) return;
  for (std::size_t i = 0; i < watches_.size(); ++i) {
    Watch& watch = watches_[i];
    const auto index = static_cast<std::uint32_t>(i);
    if (watch.stage == Stage::kFailed && !watch.rehearsal) {
      orders_.push_back(
          {.session_id = watch.session_id, .session = index, .kind = OrderKind::kRestore});
    }
    if (watch.is_failing) orders_.push_back({watch.session_id, index, OrderKind::kRecovered});
    watch = Watch{};
  }
  options_.mode = mode;
}

// The node's own pause, such as a moved virtual machine, is nobody else's silence.
void RenewalPolicy::begin_turn(Nanoseconds now_ns) {
  const Nanoseconds away_ns = turned_ns_ == kLongAgo ? 0 : now_ns - turned_ns_;
  if (away_ns > 4 * options_.interval_ns + options_.patience_ns) {
    ++summary_.pauses;
    for (Watch& watch : watches_) {
      if (watch.decide_ns == kNever) continue;
      watch.decide_ns = std::max(watch.decide_ns, now_ns) + options_.patience_ns;
    }
  }
  turned_ns_ = now_ns;
  counted_ = {};
  terms_s_ = 0.0;
}

void RenewalPolicy::end_turn() {
  const std::uint32_t calm = counted_[0];
  std::uint32_t all = 0;
  for (const std::uint32_t count : counted_) all += count;
  // While nobody is heard of, leases that run out do not make the node any healthier.
  watched_ = anybody_ns_ > watched_at_ns_ ? all : std::max(watched_, all);
  watched_at_ns_ = anybody_ns_;
  summary_.stages = counted_;
  summary_.term_mean_s = all > 0 ? terms_s_ / all : 0.0;
  const bool sick = all >= options_.self_clients &&
                    static_cast<float>(all - calm) >= options_.self_share * static_cast<float>(all);
  if (sick && !summary_.self_suspect) ++summary_.self_suspicions;
  summary_.self_suspect = sick;
}

void RenewalPolicy::look(std::size_t index, const ProfileGlance* glance, Nanoseconds now_ns) {
  if (options_.mode == PredictionMode::kOff) return;
  Watch& watch = watches_[index];
  const bool other = glance == nullptr || glance->session_id != watch.session_id;
  if (other && watch.session_id != 0) {
    // What is over is told by the lease: a session that was closed, or whose place another has.
    close(watch, RenewalOutcome::kGone, now_ns);
    watch = Watch{};
  }
  if (glance == nullptr || glance->term_ns == 0) return;
  if (watch.session_id == 0) {
    if (glance->lease_end_ns < now_ns) return;  // over before it was seen
    watch.session_id = glance->session_id;
    watch.liveness = AdaptiveLiveness(options_.floor_ns);
    clients_[index] = glance->client_id;
  }
  if (glance->last_tai_ns > watch.heard_ns) hear(index, *glance, now_ns);
  if (glance->lease_end_ns < now_ns) {
    close(watch, RenewalOutcome::kExpired, now_ns);
    watch.decide_ns = kNever;
    return;  // not counted: it is no longer anybody's holder
  }
  if (now_ns >= watch.decide_ns) decide(index, now_ns);
  if (now_ns >= watch.renew_ns) keep_term_ahead(index, now_ns);
  ++counted_[static_cast<std::size_t>(watch.stage)];
  terms_s_ += static_cast<double>(watch.term_ns) / 1e9;
}

// Whose term it is, the Engine's first answer tells.
void RenewalPolicy::keep_term_ahead(std::size_t index, Nanoseconds now_ns) {
  Watch& watch = watches_[index];
  watch.renew_ns = now_ns + watch.term_ns / kTermParts;
  if (watch.term != TermKind::kUnknown && watch.term != TermKind::kAsked) return;
  term_orders_.push_back({.session_id = watch.session_id,
                          .session = static_cast<std::uint32_t>(index),
                          .kind = OrderKind::kTerms,
                          .rehearsal = options_.mode != PredictionMode::kAct});
}

void RenewalPolicy::hear(std::size_t index, const ProfileGlance& glance, Nanoseconds now_ns) {
  Watch& watch = watches_[index];
  if (glance.term_ns != watch.term_ns) watch.term = TermKind::kUnknown;
  if (glance.lease_end_ns != watch.lease_end_ns) {
    watch.renew_ns = glance.last_tai_ns + glance.term_ns / kTermParts;
  }
  watch.term_ns = glance.term_ns;
  watch.lease_end_ns = glance.lease_end_ns;
  watch.revoked = 0;
  watch.heard_ns = glance.last_tai_ns;
  watch.liveness.arrived(glance.last_tai_ns);
  anybody_ns_ = std::max(anybody_ns_, glance.last_tai_ns);
  if (watch.stage != Stage::kCalm) {
    const float took_us = us(std::max<Nanoseconds>(glance.last_tai_ns - watch.acted_ns, 0));
    watch.answer_us += kAnswerWeight * (took_us - watch.answer_us);
    if (!watch.rehearsal) {
      watch.slowest_us = std::max(watch.slowest_us, us(glance.last_tai_ns - watch.asked_ns));
    }
    const bool failed = watch.stage == Stage::kFailed;
    if (failed && !watch.rehearsal) {
      orders_.push_back({.session_id = watch.session_id,
                         .session = static_cast<std::uint32_t>(index),
                         .kind = OrderKind::kRestore});
      ++summary_.actions[static_cast<std::size_t>(OrderKind::kRestore)][0];
    }
    close(watch, failed ? RenewalOutcome::kRecovered : RenewalOutcome::kAnswered, now_ns);
  }
  plan_decision(watch, now_ns);
}

void RenewalPolicy::plan_decision(Watch& watch, Nanoseconds now_ns) {
  const Nanoseconds at_ns = watch.liveness.suspect_at(options_.silence_rate);
  watch.decide_ns =
      at_ns == kNever ? kNever : std::max(at_ns, saturating_add(watch.heard_ns, options_.floor_ns));
  watch.decide_ns = std::min(watch.decide_ns, overdue_at(watch));
  if (watch.score > 0.0F) watch.decide_ns = now_ns;
}

// Whatever its requests teach, a client renews at a third of its term.
Nanoseconds RenewalPolicy::overdue_at(const Watch& watch) const {
  const float late_us = std::max(2.0F * us(options_.floor_ns), 3.0F * watch.answer_us);
  return watch.heard_ns + renewal_due_after(watch.term_ns) + ns(static_cast<double>(late_us));
}

// The action under way has come to an end.
void RenewalPolicy::close(Watch& watch, RenewalOutcome outcome, Nanoseconds now_ns) {
  if (watch.stage == Stage::kCalm) return;
  const OrderKind action = watch.stage == Stage::kAskedLow      ? OrderKind::kAskLow
                           : watch.stage == Stage::kAskedNormal ? OrderKind::kAskNormal
                                                                : OrderKind::kFail;
  ++summary_.outcomes[static_cast<std::size_t>(action)][static_cast<std::size_t>(outcome)];
  if (records_.size() < kRecordsMax) {
    const auto index = static_cast<std::size_t>(&watch - watches_.data());
    records_.push_back({watch.session_id, clients_[index], action, outcome, watch.rehearsal,
                        watch.acted_ns - watch.heard_ns, now_ns - watch.acted_ns, watch.strangeness,
                        watch.revoked});
  }
  watch.stage = Stage::kCalm;
}

void RenewalPolicy::decide(std::size_t index, Nanoseconds now_ns) {
  Watch& watch = watches_[index];
  if (watch.stage == Stage::kFailed) {
    watch.decide_ns = kNever;  // the lease's end, or a word of the client's, tells
    return;
  }
  if (summary_.self_suspect) {
    watch.decide_ns = now_ns + options_.patience_ns;
    return;
  }
  switch (watch.stage) {
    case Stage::kCalm:
      if (!watch.budget.take(now_ns, options_.client_per_second, kClientBurst) ||
          !total_.take(now_ns, options_.total_per_second, options_.total_per_second)) {
        ++summary_.out_of_budget;
        watch.decide_ns = now_ns + options_.patience_ns;
        return;
      }
      return act(index, OrderKind::kAskLow, now_ns);
    case Stage::kAskedLow:
      close(watch, RenewalOutcome::kUnanswered, now_ns);
      return act(index, OrderKind::kAskNormal, now_ns);
    case Stage::kAskedNormal:
      if (watch.term == TermKind::kAsked) {
        watch.decide_ns = kNever;
        return;
      }
      if (watched_ >= options_.self_clients && anybody_ns_ <= watch.asked_ns) {
        watch.decide_ns = now_ns + options_.interval_ns;  // is it the node that hears nobody?
        return;
      }
      close(watch, RenewalOutcome::kUnanswered, now_ns);
      return act(index, OrderKind::kFail, now_ns);
    case Stage::kFailed:
      return;
  }
}

void RenewalPolicy::act(std::size_t index, OrderKind kind, Nanoseconds now_ns) {
  Watch& watch = watches_[index];
  watch.rehearsal =
      options_.mode != PredictionMode::kAct || (kind != OrderKind::kAskLow && watch.rehearsal);
  watch.strangeness = std::max(watch.score, strangeness_of(watch, now_ns));
  watch.score = 0.0F;
  watch.acted_ns = now_ns;
  if (kind == OrderKind::kAskLow) watch.asked_ns = now_ns;
  watch.stage = kind == OrderKind::kAskLow      ? Stage::kAskedLow
                : kind == OrderKind::kAskNormal ? Stage::kAskedNormal
                                                : Stage::kFailed;
  watch.decide_ns = now_ns + patience_of(watch);
  ++summary_.actions[static_cast<std::size_t>(kind)][watch.rehearsal ? 1 : 0];
  orders_.push_back({.session_id = watch.session_id,
                     .session = static_cast<std::uint32_t>(index),
                     .kind = kind,
                     .rehearsal = watch.rehearsal,
                     .strangeness = watch.strangeness});
}

// What the client has needed before, it may need again.
Nanoseconds RenewalPolicy::patience_of(const Watch& watch) const {
  const double own_us = 3.0 * static_cast<double>(watch.answer_us);
  return std::max(options_.patience_ns, ns(own_us)) + options_.interval_ns;
}

// In steps of half a decade, which is as finely as thresholds are meant.
float RenewalPolicy::strangeness_of(const Watch& watch, Nanoseconds now_ns) const {
  double rate = options_.silence_rate;
  const double step = std::sqrt(0.1);
  const bool overdue = now_ns >= overdue_at(watch);
  if (watch.liveness.suspect_at(rate) > now_ns) {
    return overdue ? static_cast<float>(-std::log(rate)) : 0.0F;
  }
  for (int i = 0; i < 12 && watch.liveness.suspect_at(rate * step) <= now_ns; ++i) rate *= step;
  return static_cast<float>(-std::log(rate));
}

void RenewalPolicy::take_outcome(const OrderOutcome& outcome, Nanoseconds now_ns) {
  if (outcome.session >= watches_.size()) return;
  Watch& watch = watches_[outcome.session];
  if (watch.session_id != outcome.session_id) return;
  watch.term = outcome.term;
  summary_.revoked += outcome.revoked;
  const bool rehearsed = outcome.result == OrderResult::kRehearsed;
  // These orders are no stage of a silence.
  const bool stands_alone =
      outcome.kind == OrderKind::kTerms || outcome.kind >= OrderKind::kStepDown;
  if (stands_alone && (rehearsed || outcome.result == OrderResult::kDone)) {
    ++summary_.actions[static_cast<std::size_t>(outcome.kind)][rehearsed ? 1 : 0];
  }
  if (outcome.kind == OrderKind::kStepDown && outcome.result == OrderResult::kDone)
    watch.asked_to_step_down = true;
  if (stands_alone || outcome.kind == OrderKind::kRestore || watch.stage == Stage::kCalm) return;
  watch.revoked += outcome.revoked;
  if (rehearsed) watch.rehearsal = true;
  if (outcome.result == OrderResult::kNoSession || outcome.result == OrderResult::kNotHolder ||
      outcome.result == OrderResult::kBelowThreshold) {
    close(watch, RenewalOutcome::kDeclined, now_ns);
    // Nobody suffers yet; it may be asked to wait, or its silence grow.
    watch.decide_ns = now_ns + std::max(kSecond, 4 * options_.patience_ns);
  }
}

void RenewalPolicy::take_scores(std::span<const ClientScore> scores) {
  if (options_.mode == PredictionMode::kOff) return;
  for (const ClientScore& score : scores) {
    if (!score.suspect || score.index >= watches_.size()) continue;
    Watch& watch = watches_[score.index];
    if (watch.session_id != score.session_id || watch.stage != Stage::kCalm) continue;
    watch.score = std::max(score.strangeness, 1e-3F);
    watch.decide_ns = std::min(watch.decide_ns, turned_ns_);
  }
}

// The order is repeated with each scoring: its push may be lost, and a waiter may come later.
void RenewalPolicy::take_failing(std::span<const ClientScore> scores) {
  if (options_.mode == PredictionMode::kOff) return;
  const auto earlier_orders = std::ssize(orders_);
  for (const ClientScore& score : scores) {
    if (score.index >= watches_.size()) continue;
    Watch& watch = watches_[score.index];
    // A waiter is watched only from its first renewal on.
    const bool is_of_another = watch.session_id != 0 && watch.session_id != score.session_id;
    const bool is_failing = score.is_failing || score.is_no_successor;
    if (is_of_another || (!is_failing && !watch.is_failing)) continue;
    watch.is_failing = is_failing;
    watch.asked_to_step_down &= is_failing;
    // The lcore must know of an unfit waiter before it asks the holder.
    orders_.insert(score.is_no_successor ? orders_.begin() + earlier_orders : orders_.end(),
                   {.session_id = score.session_id,
                    .session = score.index,
                    .kind = is_failing ? OrderKind::kStepDown : OrderKind::kRecovered,
                    .rehearsal = options_.mode != PredictionMode::kAct});
  }
}

Conduct RenewalPolicy::take_conduct(std::size_t index, std::uint64_t session_id) {
  Watch& watch = watches_[index];
  if (watch.session_id != session_id) return {};
  if (watch.stage != Stage::kCalm && !watch.rehearsal) {
    watch.slowest_us = std::max(watch.slowest_us, us(turned_ns_ - watch.asked_ns));
  }
  const int asked = std::min(static_cast<int>(watch.stage), 2);
  return {.slowest_answer_us = static_cast<std::uint32_t>(std::exchange(watch.slowest_us, 0.0F)),
          .revoked = static_cast<std::uint16_t>(watch.revoked),
          .unanswered = static_cast<std::uint8_t>(watch.rehearsal ? 0 : asked),
          .never_renews = watch.term == TermKind::kFixed,
          .asked_to_step_down = watch.asked_to_step_down};
}

std::vector<RenewalRecord> RenewalPolicy::take_records() {
  std::vector<RenewalRecord> records;
  records.swap(records_);
  return records;
}

}  // namespace driftlock
