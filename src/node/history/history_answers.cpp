#include "src/node/history/history_answers.hpp"

#include <algorithm>

#include "src/node/admin/holder_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/history/hold_story.hpp"

namespace driftlock {
namespace {

HoldQuery query_of(const HoldsView& view, const admin::HistoryQuestion& question) {
  return {.key = key_of_name(question.key),
          .namespace_id = question.namespace_id,
          .search = search_of(view, question),
          .time = {question.from_ns.value_or(kLongAgo), question.to_ns.value_or(kNever)},
          .limit = static_cast<std::size_t>(std::clamp<std::int64_t>(question.limit, 1, 10'000)),
          .visible = visible_to(question)};
}

admin::TimeSpan span_of(const Interval& time) {
  admin::TimeSpan span;
  if (time.earliest > 0) span.earliest_ns = time.earliest;
  if (time.latest != kNever) span.latest_ns = time.latest;
  return span;
}

admin::PastClaim past_claim_of(const HoldsView& view, const HoldStory::Whole& whole) {
  const HoldRecord& hold = whole.hold;
  admin::PastClaim claim{claimant_of(view.names, *hold.owner), {{hold.namespace_id}, hold.key}};
  claim.priority = hold.priority();
  claim.mode = wire::to_string(hold.mode);
  claim.state = to_string(hold.step);
  claim.began = span_of(hold.began);
  if (is_end(hold.step)) claim.ended = span_of(hold.ended);
  if (is_failed_wait(hold.step)) {
    claim.waited_us = (instant_of(hold.ended) - instant_of(hold.began)) / kMicrosecond;
  } else {
    claim.token = hold.token;
    claim.last_token = hold.last_token;
    claim.count = hold.count;
    if (hold.has_grant) claim.waited_us = hold.waited_us;
  }
  claim.reason = reason_of(hold.step);
  claim.cause = hold.cause();
  claim.successor = hold.successor();
  claim.suspensions = hold.suspensions;
  claim.may_be_older = !hold.has_grant;
  if (!view.is_alone()) claim.nodes = whole.nodes;
  return claim;
}

std::vector<admin::PastClaim> past_claims_of(const HoldsView& view, const HoldStory& story) {
  std::vector<admin::PastClaim> claims;
  claims.reserve(story.holds.size());
  for (const HoldStory::Whole& whole : story.holds) claims.push_back(past_claim_of(view, whole));
  return claims;
}

HoldQuery for_waits(HoldQuery query) {
  query.of_waits = true;
  return query;
}

admin::Gap gap_of(const HistoryGap& gap) {
  constexpr std::array<std::pair<const char*, const char*>, 6> kCauses{
      {{"start", "the history begins here"},
       {"silent", "the node has ended or is silent, and its records of this time are missing"},
       {"overload", "there were too many holds to record them all"},
       {"short_holds_dropped",
        "holds that were released within a second are no longer kept (history.holds_max, "
        "history.disk_max_mb)"},
       {"holds_dropped", "holds are no longer kept (history.holds_max)"},
       {"not_written", "the node could not write the records of this time to its disk"}}};
  const auto& [cause, text] =
      kCauses[std::min(static_cast<std::size_t>(gap.cause), kCauses.size() - 1)];
  return {span_of(gap.time), cause, gap.node,
          (gap.node == 0 ? "" : "node " + std::to_string(gap.node) + ": ") + text};
}

// The nodes compare TAI.
admin::HistoryQuestion in_tai(admin::HistoryQuestion question, Nanoseconds tai_offset_ns) {
  const auto tai_of = [tai_offset_ns](std::int64_t unix_ms) {
    return saturating_add(
        std::clamp<std::int64_t>(unix_ms, 0, kNever / kMillisecond) * kMillisecond, tai_offset_ns);
  };
  if (question.from_unix_ms) question.from_ns = tai_of(*question.from_unix_ms);
  if (question.to_unix_ms) question.to_ns = tai_of(*question.to_unix_ms);
  return question;
}

}  // namespace

HistoryPart history_part(const HoldsView& view, const admin::HistoryQuestion& question) {
  const HoldQuery query = query_of(view, question);
  const bool is_loading = !view.history.has_read_files();
  // The table also has the holds whose beginning there was no room to record.
  LockLook look(query.limit, false,
                {.key = query.key, .search = query.search, .namespace_id = query.namespace_id});
  for (const auto& lcore : view.lcores) lcore->shard->ask_in_slices(look);
  std::vector<HoldRecord> held;
  for (const LockLook::Entry& entry : look.entries()) {
    for (const auto& holder :
         std::span(look.holders()).subspan(entry.holder_first, entry.holder_count)) {
      if (holder.kind == wire::ClaimantKind::kHolds) held.push_back(record_of(look, entry, holder));
    }
  }
  return {view.history.select(query, held), view.history.select(for_waits(query), {}), is_loading};
}

admin::PastClaims history_answer(const HoldsView& view, const admin::HistoryQuestion& question) {
  admin::PastClaims answer;
  answer.tai_offset_ns = view.clock.report().tai_offset_ns;
  const admin::HistoryQuestion asked = in_tai(question, answer.tai_offset_ns);
  std::vector<HoldExcerpt> excerpts;
  std::vector<HoldExcerpt> of_waits;
  for (const auto& each : gather<HistoryPart>(view, asked, history_part(view, asked))) {
    if (!each.ok()) {
      answer.note_incomplete(each.failure());
      continue;
    }
    if (each.answer->loading) {
      answer.loading = true;
      answer.note_incomplete(
          "node " + each.name +
          " is still reading its history's files, so earlier holds are missing: ask again");
    }
    std::ranges::move(decode_excerpts(each.answer->excerpts), std::back_inserter(excerpts));
    of_waits.append_range(decode_excerpts(each.answer->waits));
  }
  if (is_for_cluster(view, asked) && view.cluster.report().map.version == 0)
    answer.note_incomplete(
        "this node has not joined its cluster, so it knows no other node to ask");
  const HoldStory story = join_excerpts(excerpts, query_of(view, asked));
  const HoldStory waits = join_excerpts(of_waits, for_waits(query_of(view, asked)));
  for (const HistoryGap& gap : story.gaps) {
    if (gap.cause != HistoryGap::Cause::kStart || !answer.loading)
      answer.gaps.push_back(gap_of(gap));
  }
  answer.holds = past_claims_of(view, story);
  answer.failed_waits = past_claims_of(view, waits);
  answer.truncated = story.is_truncated;
  answer.waits_truncated = waits.is_truncated;
  return answer;
}

}  // namespace driftlock
