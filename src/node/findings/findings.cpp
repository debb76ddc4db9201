#include "src/node/findings/findings.hpp"

#include <algorithm>
#include <cstdlib>

#include "src/node/findings/finding_words.hpp"
#include "src/node/lcore/session_survey.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

// As `holders` and `force-release` take it.
std::string pasteable_name(const ShortText& lock) {
  return (lock.namespace_id == 0 ? "" : std::to_string(lock.namespace_id) + ":") +
         printable(lock.view());
}

constexpr const char* kBacksOff = "the node backs off: an earlier run has stepped down already";

bool lacks_successor(const ClientScore& score, const SessionFacts& facts) {
  return facts.waiters != 0 && score.is_failing && !facts.has_healthy_waiter;
}

std::string what_was_done(const ClientScore& score, const SessionFacts& facts,
                          PredictionMode mode) {
  const Conduct& conduct = score.conduct;
  std::string done = mode == PredictionMode::kAct ? "nothing done" : "nothing done: mode shadow";
  if (score.is_failing && mode == PredictionMode::kAct)
    done = conduct.asked_to_step_down != 0 ? "asked to step down" : "goes behind healthy waiters";
  if (lacks_successor(score, facts)) done = "stays, because no waiter is healthier";
  if (score.warning && score.warning->backs_off) done = kBacksOff;
  if (conduct.unanswered > 0) {
    done =
        conduct.unanswered == 1 ? "asked to renew, no answer" : "asked to renew twice, no answer";
  }
  if (conduct.revoked > 0) done += ", locks revoked: " + std::to_string(conduct.revoked);
  if (score.cause == Feature::kSilence)
    done += ", lease ends in " + duration_words(facts.lease_left_ns);
  return done;
}

ClientFinding about(const SessionFacts& facts, ClientFinding::Kind kind, std::string cause) {
  ClientFinding finding;
  finding.kind = kind;
  finding.client_id = facts.client_id;
  finding.session_id = facts.session_id;
  finding.name = printable(facts.name.view());
  const std::string number = std::to_string(facts.client_id);
  if (finding.name.empty() || finding.name == number) finding.name = "client " + number;
  finding.program = ClientDescription::of(facts.description.view()).for_people();
  finding.cause = std::move(cause);
  finding.holds = facts.holds;
  finding.waiters = facts.waiters;
  for (std::size_t i = 0; i < std::min<std::size_t>(facts.holds, facts.locks.size()); ++i) {
    finding.locks.push_back(pasteable_name(facts.locks[i]));
  }
  return finding;
}

ClientFinding suspect_finding(const SessionFacts& facts, const ClientScore& score,
                              PredictionMode mode) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kSuspect, to_string(score.cause));
  finding.for_ns = std::max<Nanoseconds>(facts.now_ns - score.trend.since_ns, 0);
  // The score dates from the last step, and the client may have been heard since.
  if (score.cause == Feature::kSilence && facts.heard_ns > score.trend.since_ns) {
    finding.what = "was silent, and is heard again";
    return finding;
  }
  finding.what = cause_words(score, finding.for_ns);
  finding.lacks_successor = lacks_successor(score, facts);
  finding.done = what_was_done(score, facts, mode);
  if (score.warning && score.warning->cause == score.cause) finding.warning = score.warning;
  return finding;
}

ClientFinding repeat_finding(const SessionFacts& facts, const Warning& warning) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kRepeat, to_string(warning.cause));
  finding.for_ns = static_cast<Nanoseconds>(warning.lasted_s) * kSecond;
  finding.what = forecast_words(warning);
  finding.done = kBacksOff;
  finding.warning = warning;
  return finding;
}

ClientFinding peers_finding(const SessionFacts& facts, const Difference& difference,
                            Nanoseconds since_ns) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kPeers, to_string(Feature::kPeers));
  finding.for_ns = std::max<Nanoseconds>(facts.now_ns - since_ns, 0);
  finding.what = difference_words(difference);
  return finding;
}

ClientFinding workload_finding(const SessionFacts& facts, const WorkloadChange& change) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kWorkload, to_string(change.cause));
  if (change.cause == Feature::kMix) {
    finding.what =
        change.has_stopped ? "has stopped asking for locks" : "asks for other locks than usual";
  } else {
    finding.for_ns = std::max<Nanoseconds>(facts.now_ns - change.trend.since_ns, 0);
    finding.what = cause_words({.cause = change.cause, .trend = change.trend}, finding.for_ns);
  }
  return finding;
}

void add_score_findings(const SessionFacts& facts, const ClientScore& score, PredictionMode mode,
                        std::vector<ClientFinding>& findings) {
  if (score.suspect) findings.push_back(suspect_finding(facts, score, mode));
  if (score.warning && score.warning->backs_off && !score.warning->is_suspect)
    findings.push_back(repeat_finding(facts, *score.warning));
  if (score.workload) findings.push_back(workload_finding(facts, *score.workload));
  if (score.difference && !(score.suspect && score.cause == Feature::kPeers))
    findings.push_back(peers_finding(facts, *score.difference, score.differs_ns));
}

ClientFinding clock_finding(const SessionFacts& facts) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kClock, "clock");
  finding.clock_off_ns = facts.clock_off_ns;
  finding.what = "has its clock " + duration_words(std::abs(facts.clock_off_ns)) +
                 (facts.clock_off_ns > 0 ? " ahead" : " behind");
  return finding;
}

ClientFinding overlong_finding(const SessionFacts& facts) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kOverlongHold, "overlong_hold");
  const std::string lengths =
      " for " + duration_words(facts.held_ns) +
      (facts.predicted_ns > 0 ? " (predicted " + duration_words(facts.predicted_ns) + ")" : "");
  if (facts.ended_ns == 0) {
    finding.for_ns = facts.held_ns;
    finding.predicted_ns = facts.predicted_ns;
    if (facts.is_long_awaited) finding.cause = "long_wait";
    finding.what = "has held " + pasteable_name(facts.overlong_lock) + lengths;
  } else {
    finding.for_ns = std::max<Nanoseconds>(facts.now_ns - facts.ended_ns, 0);
    finding.what = "held a lock" + lengths + " until " + duration_words(finding.for_ns) + " ago";
  }
  return finding;
}

// A holder that hung before its lock moved is named again as soon as a waiter has followed it.
void add_time_before_move(const MovedHoldBegan& began, SessionFacts& facts) {
  const SessionFacts::YoungHold& hold = facts.young;
  if (hold.token == 0) return;
  const Nanoseconds began_ns = began(hold.namespace_id, hold.key.view(), hold.token);
  if (began_ns == kNever || facts.now_ns - began_ns < hold.long_wait_ns) return;
  facts.held_ns = facts.now_ns - began_ns;
  facts.predicted_ns = facts.ended_ns = 0;
  facts.is_long_awaited = true;
  facts.overlong_lock = hold.name;
}

}  // namespace

std::string ClientFinding::sentence() const {
  std::string text = name + (program.empty() ? " " : " (" + program + ") ") + what + ", holds ";
  for (std::size_t i = 0; i < locks.size(); ++i) text += (i == 0 ? "" : ", ") + locks[i];
  if (holds == 0) text += "nothing";
  if (holds > locks.size()) text += " and " + std::to_string(holds - locks.size()) + " more";
  if (holds > 0) {
    text += waiters == 0 ? ", nobody" : ", " + std::to_string(waiters);
    text += waiters > 1 ? " wait" : " waits";
  }
  return done.empty() ? text : text + "; " + done;
}

std::vector<ClientFinding> find_findings(const Lcores& lcores, std::span<const ClientScore> scores,
                                         PredictionMode mode, const MovedHoldBegan& began) {
  std::vector<std::uint64_t> wanted;
  for (const ClientScore& score : scores) {
    if (score.is_noted()) wanted.push_back(score.session_id);
  }
  std::ranges::sort(wanted);
  std::vector<ClientFinding> findings;
  for (const auto& lcore : lcores) {
    SessionSurvey survey(*lcore->profiles, wanted);
    lcore->shard->ask(survey);
    for (SessionFacts facts : survey.found()) {
      add_time_before_move(began, facts);
      const auto score = std::ranges::find(scores, facts.session_id, &ClientScore::session_id);
      if (score != scores.end()) add_score_findings(facts, *score, mode, findings);
      if (facts.clock_off_ns != 0) findings.push_back(clock_finding(facts));
      if (facts.held_ns != 0) findings.push_back(overlong_finding(facts));
    }
  }
  std::ranges::stable_sort(findings, [](const ClientFinding& a, const ClientFinding& b) {
    return a.kind != b.kind ? a.kind < b.kind : a.waiters > b.waiters;
  });
  return findings;
}

}  // namespace driftlock
