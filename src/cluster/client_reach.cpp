#include "src/cluster/client_reach.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::cluster {
namespace {

constexpr int kQuestionsIn = 2;   // one question may be lost
constexpr int kQuestionsOut = 4;  // a proof takes two renewals
constexpr Nanoseconds kQuestionOutNs = 250 * kMillisecond;
constexpr Nanoseconds kTurnNs = 20 * kMillisecond;  // between two turns, as a rule
constexpr Nanoseconds kWaryNs = kSecond;
constexpr Nanoseconds kUnheardNs = 200 * kMillisecond;
constexpr Nanoseconds kReportLastsNs = 500 * kMillisecond;  // a client repeats it sooner
constexpr Nanoseconds kPauseMinNs = 20 * kSecond;
constexpr Nanoseconds kPauseMaxNs = 3600 * kSecond;
constexpr Nanoseconds kGapNs = 2 * kSecond;  // between two series of reports from one host
constexpr Nanoseconds kRefutedNs = 10 * kSecond;
// With the default term, a client reports a silent node this soon after its last renewal.
constexpr Nanoseconds kJustArrivedNs = 2500 * kMillisecond;
constexpr Nanoseconds kClientsPauseNs = 2 * kSecond;
constexpr std::size_t kHostsMax = 4096;

// False if the clock was set back.
bool is_within(Nanoseconds since_ns, Nanoseconds span_ns, Nanoseconds now_ns) {
  return since_ns <= now_ns && now_ns < saturating_add(since_ns, span_ns);
}

}  // namespace

ClientReach::Step ClientReach::carry_on(Check& check, bool begins, int questions,
                                        Nanoseconds every_ns, const Facts& facts) const {
  if (check.questions == 0 ? !begins : facts.now_ns < check.due_ns) return Step::kNone;
  if (check.questions == 0) check = {.began_ns = facts.now_ns, .pushed = facts.pushed};
  // A client that stalls takes the node for silent, and then answers no question. Only a client
  // that runs repeats its report, so the last question waits for that.
  if (check.questions == questions - 1 && is_within(check.began_ns, every_ns / 2, reported_ns_))
    return Step::kNone;
  if (check.questions++ < questions) {
    check.due_ns = saturating_add(facts.now_ns, every_ns);
    return Step::kAskClients;
  }
  check.questions = 0;
  const bool had_nobody_to_ask = facts.pushed == check.pushed && !is_on_trial();
  const bool is_believed = check.believed_ns >= saturating_add(check.began_ns, every_ns / 2);
  return had_nobody_to_ask || !is_believed ? Step::kNone : Step::kYield;
}

// The pause is counted turn by turn, so that no step of the clock prolongs it.
ClientReach::Step ClientReach::wait_for_trial(Nanoseconds before_ns, Nanoseconds now_ns) {
  left_ns_ -= is_within(before_ns, kSecond, now_ns) ? now_ns - before_ns : kTurnNs;
  yielded_ = pause_ns_ != 0 && left_ns_ > 0;
  if (!yielded_) return Step::kReturn;
  const bool asks = is_within(heard_ns_, kWaryNs, now_ns) &&
                    !is_within(way_out_.began_ns, kQuestionOutNs, now_ns);
  if (asks) way_out_.began_ns = now_ns;
  return asks ? Step::kAskClients : Step::kNone;
}

void ClientReach::note_report(Credit credit, Nanoseconds now_ns) {
  reported_ns_ = now_ns;
  if (credit == Credit::kFull) way_in_.believed_ns = now_ns;
  if (credit != Credit::kRefuted) way_out_.believed_ns = now_ns;
}

ClientReach::Step ClientReach::turn(const Facts& facts) {
  const Nanoseconds now_ns = facts.now_ns;
  const Facts before = std::exchange(last_, facts);
  const bool heard = facts.received != before.received;
  const bool was_heard = facts.answers_arrived != before.answers_arrived;
  // Time in which this process was paused does not count as client silence.
  const Nanoseconds away_ns = saturating_add(now_ns, -saturating_add(before.now_ns, kTurnNs + 1));
  if (heard) heard_ns_ = now_ns;
  if (facts.reported) note_report(facts.credit, now_ns);
  const bool reports_have_ended = !is_within(reported_ns_, kReportLastsNs, now_ns);
  if (heard || away_ns >= silence_ns_ / 2 || reports_have_ended) way_in_.questions = 0;
  // In an old round, the answer that a renewal proves may be old too.
  const bool is_recent = way_out_.questions != 0 || is_within(way_out_.began_ns, kWaryNs, now_ns);
  if (was_heard && is_recent) answered_ns_ = now_ns;
  if (was_heard || away_ns >= kQuestionOutNs || reports_have_ended) way_out_.questions = 0;
  if (was_heard) pause_ns_ = 0;
  if (yielded_) return wait_for_trial(before.now_ns, now_ns);
  const bool hears_some = is_within(heard_ns_, kUnheardNs, now_ns);
  const bool checks_in =
      facts.reported && !heard && !(hears_some && is_within(way_in_.began_ns, kWaryNs, now_ns));
  const bool checks_out = facts.reported && !is_within(answered_ns_, kQuestionOutNs, now_ns) &&
                          !is_within(way_out_.began_ns, kWaryNs, now_ns);
  if (checks_out && way_out_.questions == 0) ++round_;
  const Step in = carry_on(way_in_, checks_in, kQuestionsIn, silence_ns_ / kQuestionsIn, facts);
  const Step out = carry_on(way_out_, checks_out, kQuestionsOut,
                            std::max(kQuestionOutNs, silence_ns_ / kQuestionsIn), facts);
  if (in != Step::kYield && out != Step::kYield) return in == Step::kNone ? out : in;
  way_in_.questions = way_out_.questions = 0;
  yielded_ = true;
  left_ns_ = pause_ns_ = std::clamp(4 * pause_ns_, kPauseMinNs, kPauseMaxNs);
  return Step::kYield;
}

Credit ReportingHosts::judge(std::span<const Report> reports, const ClientReach& reach,
                             Nanoseconds now_ns) {
  constexpr Nanoseconds kBetweenChecksNs = kWaryNs + kQuestionOutNs;
  const Nanoseconds answered_ns = reach.answered_at();
  if (hosts_.size() >= kHostsMax) hosts_.clear();
  Credit credit = Credit::kRefuted;
  for (const Report& report : reports) {
    Host& host = hosts_[report.host];
    if (!is_within(host.last_ns, kGapNs, now_ns)) host.since_ns = now_ns;
    host.last_ns = now_ns;
    if (host.first_answer_ns < host.since_ns) host.first_answer_ns = answered_ns;
    // An answer soon after the first report may precede a fault of the node. A report soon after
    // an answer may be the last of a fault that is over.
    const bool is_between =
        answered_ns >= host.since_ns + kReportLastsNs && now_ns - answered_ns >= kUnheardNs;
    // But the reporting client would have heard that first answer too.
    const bool has_missed_it = host.first_answer_ns >= host.since_ns &&
                               report.answered_ns < host.since_ns &&
                               now_ns - host.first_answer_ns >= kReportLastsNs;
    if (is_between || has_missed_it) {
      host.refuted_ns = answered_ns;
      // Each client that hears the node answers in every check.
      host.deaf_since_ns = std::max(host.since_ns + kUnheardNs, answered_ns - kBetweenChecksNs);
    }
    if (is_within(report.arrived_ns, kJustArrivedNs, now_ns)) host.had_path_ns = now_ns;
    const bool is_too_new =
        host.had_path_ns < host.since_ns && is_within(host.since_ns, kClientsPauseNs, now_ns);
    if (is_too_new && !reach.is_on_trial()) continue;
    const bool hears_too = host.deaf_since_ns <= report.answered_ns && report.answered_ns <= now_ns;
    if (hears_too) credit = std::max(credit, Credit::kSlowPath);
    if (!is_within(host.refuted_ns, kRefutedNs, now_ns)) credit = Credit::kFull;
  }
  return credit;
}

}  // namespace driftlock::cluster
