#include "src/node/threads/findings.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "src/node/lcore/session_survey.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

std::string formatted(const char* format, double number) {
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), format, number);
  return text.data();
}

std::string duration(Nanoseconds duration_ns) {
  const auto ms = static_cast<double>(duration_ns) / 1e6;
  if (ms < 1000.0) return formatted(ms < 10.0 ? "%.2g ms" : "%.0f ms", ms);
  return formatted(ms < 10'000.0 ? "%.1f s" : "%.0f s", ms / 1e3);
}

std::string amount(Feature feature, float value) {
  const auto number = static_cast<double>(value);
  switch (feature) {
    case Feature::kPace:
      return formatted("%.0f", std::exp2(number) - 1.0);
    case Feature::kRepeats:
    case Feature::kPressure:
    case Feature::kProbeUnanswered:
      return formatted("%.0f%%", 100.0 * number);
    default:
      return duration(static_cast<Nanoseconds>(std::exp2(number)));
  }
}

std::string percent_of_whole(std::uint16_t share) {
  const double percent = 100.0 * share / HostSigns::kWhole;
  return formatted(percent < 10.0 ? "%.2g%%" : "%.0f%%", percent);
}

const char* if_stopped(const HostSigns& host) {
  if (host.state == HostSigns::kFrozen) return " (its control group is frozen)";
  return host.state == HostSigns::kStopped ? " (its process is stopped)" : "";
}

std::string what_is_unlike(const ClientScore& score, Nanoseconds for_ns) {
  if (score.cause == Feature::kSilence)
    return "silent for " + duration(for_ns) + if_stopped(score.host);
  if (score.cause == Feature::kMemory) {
    return "reaches its memory limit in about " +
           formatted("%.0f s (", std::ceil(static_cast<double>(score.memory_left_s))) +
           percent_of_whole(score.host.memory) + " used)";
  }
  if (score.cause == Feature::kStopped)
    return "has been stopped for much of the last " + duration(for_ns) + if_stopped(score.host);
  if (score.cause == Feature::kThrottled && score.host.processor_limit % HostSigns::kWhole != 0) {
    return "is throttled to " + percent_of_whole(score.host.processor_limit) +
           " of a processor, since " + duration(for_ns) + " ago";
  }
  struct Words {
    const char* before;
    const char* after;
  };
  constexpr std::array<Words, kFeatures> kWords{{{"", ""},
                                                 {"pauses for ", ""},
                                                 {"keeps locks for ", ""},
                                                 {"sends ", " operations between two scorings"},
                                                 {"repeats ", " of its requests"},
                                                 {"gets answers after ", ""},
                                                 {"gets no answer to ", " of its requests"},
                                                 {"", ""},
                                                 {"is throttled for ", " a second"},
                                                 {"is stalled for ", " of the time"},
                                                 {"waits ", " for a processor"},
                                                 {"", ""}}};
  const Words& words = kWords[static_cast<std::size_t>(score.cause)];
  return words.before + amount(score.cause, score.trend.recent) + words.after + " (usually up to " +
         amount(score.cause, score.trend.usual + score.trend.deviation) + "), since " +
         duration(for_ns) + " ago";
}

std::string what_was_done(const ClientScore& score, const SessionFacts& facts,
                          PredictionMode mode) {
  const Conduct& conduct = score.conduct;
  std::string done = mode == PredictionMode::kAct ? "nothing done" : "nothing done: mode shadow";
  if (score.is_failing && mode == PredictionMode::kAct)
    done = conduct.asked_to_step_down != 0 ? "asked to step down" : "goes behind healthy waiters";
  if (conduct.unanswered > 0) {
    done =
        conduct.unanswered == 1 ? "asked to renew, no answer" : "asked to renew twice, no answer";
  }
  if (conduct.revoked > 0) done += ", locks revoked: " + std::to_string(conduct.revoked);
  if (score.cause == Feature::kSilence) done += ", lease ends in " + duration(facts.lease_left_ns);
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
    finding.locks.push_back(printable(facts.locks[i].view()));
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
  finding.what = what_is_unlike(score, finding.for_ns);
  finding.done = what_was_done(score, facts, mode);
  return finding;
}

ClientFinding clock_finding(const SessionFacts& facts) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kClock, "clock");
  finding.clock_off_ns = facts.clock_off_ns;
  finding.what = "has its clock " + duration(std::abs(facts.clock_off_ns)) +
                 (facts.clock_off_ns > 0 ? " ahead" : " behind");
  return finding;
}

ClientFinding overlong_finding(const SessionFacts& facts) {
  ClientFinding finding = about(facts, ClientFinding::Kind::kOverlongHold, "overlong_hold");
  const std::string lengths =
      " for " + duration(facts.held_ns) +
      (facts.predicted_ns > 0 ? " (predicted " + duration(facts.predicted_ns) + ")" : "");
  if (facts.ended_ns == 0) {
    finding.for_ns = facts.held_ns;
    if (facts.is_long_awaited) finding.cause = "long_wait";
    finding.what = "has held " + printable(facts.overlong_lock.view()) + lengths;
  } else {
    finding.for_ns = std::max<Nanoseconds>(facts.now_ns - facts.ended_ns, 0);
    finding.what = "held a lock" + lengths + " until " + duration(finding.for_ns) + " ago";
  }
  return finding;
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
                                         PredictionMode mode) {
  std::vector<std::uint64_t> wanted;
  for (const ClientScore& score : scores) {
    if (score.suspect) wanted.push_back(score.session_id);
  }
  std::ranges::sort(wanted);
  std::vector<ClientFinding> findings;
  for (const auto& lcore : lcores) {
    SessionSurvey survey(*lcore->profiles, wanted);
    lcore->shard->ask(survey);
    for (const SessionFacts& facts : survey.found()) {
      const auto score = std::ranges::find(scores, facts.session_id, &ClientScore::session_id);
      if (score != scores.end() && score->suspect) {
        findings.push_back(suspect_finding(facts, *score, mode));
      }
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
