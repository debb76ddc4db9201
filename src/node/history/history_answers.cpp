#include "src/node/history/history_answers.hpp"

#include <algorithm>
#include "src/base/json_names.hpp"
#include "src/node/admin/answer_line.hpp"
#include "src/node/admin/holder_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/history/hold_story.hpp"
#include "src/node/history/json_text.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

HoldQuery query_of(const HoldsView& view, const json& question) {
  HoldQuery query;
  query.key = key_of_name(question.value("key", ""));
  if (question.contains("namespace")) query.namespace_id = question["namespace"];
  query.search = search_of(view, question);
  query.time = {question.value("from_ns", kLongAgo), question.value("to_ns", kNever)};
  query.limit = static_cast<std::size_t>(
      std::clamp<std::int64_t>(question.value("limit", std::int64_t{100}), 1, 10'000));
  query.visible = visible_to(question);
  return query;
}

// An end that is not known is left out.
std::string interval_answer(const Interval& time) {
  JsonText answer;
  if (time.earliest > 0) answer.add("earliest_ns", time.earliest);
  if (time.latest != kNever) answer.add("latest_ns", time.latest);
  return answer.finish();
}

std::string hold_answer(const HoldsView& view, const Tenants& tenants,
                        const HoldStory::Whole& whole) {
  const HoldRecord& hold = whole.hold;
  JsonText answer;
  describe_owner(view.names, *hold.owner,
                 [&](const char* name, const auto& value) { answer.add(name, value); });
  answer.add("session_id_text", std::to_string(hold.owner->session_id))
      .add("namespace", hold.namespace_id)
      .add("key", hold.key)
      .add("mode", wire::to_string(hold.mode))
      .add("state", to_string(hold.step))
      .add_raw("began", interval_answer(hold.began));
  const bool is_wait = is_failed_wait(hold.step);
  if (!is_wait) {
    answer.add("token", hold.token)
        .add("token_text", std::to_string(hold.token))
        .add("last_token", hold.last_token)
        .add("last_token_text", std::to_string(hold.last_token))
        .add("count", hold.count);
  }
  if (const std::string name = tenants.name_of_namespace(hold.namespace_id); !name.empty())
    answer.add("namespace_name", name);
  if (!is_utf8(hold.key)) answer.add_bytes("key_bytes", hold.key);
  if (is_end(hold.step)) answer.add_raw("ended", interval_answer(hold.ended));
  if (!reason_of(hold.step).empty()) answer.add("reason", reason_of(hold.step));
  if (!hold.cause().empty()) answer.add("cause", hold.cause());
  if (!hold.successor().empty()) answer.add("successor", hold.successor());
  if (hold.suspensions != 0) answer.add("suspensions", hold.suspensions);
  if (hold.has_grant)
    answer.add("waited_us", is_wait
                                ? (instant_of(hold.ended) - instant_of(hold.began)) / kMicrosecond
                                : hold.waited_us);
  if (!hold.has_grant) answer.add_raw("may_be_older", "true");
  if (!view.is_alone()) answer.add_list("nodes", whole.nodes);
  return answer.finish();
}

std::string list_answer(const HoldsView& view, const Tenants& tenants, const HoldStory& story) {
  std::string list = "[";
  for (const HoldStory::Whole& whole : story.holds)
    list.append(list.size() == 1 ? "" : ",").append(hold_answer(view, tenants, whole));
  return std::move(list) + "]";
}

HoldQuery for_waits(HoldQuery query) {
  query.of_waits = true;
  return query;
}

json gap_answer(const HistoryGap& gap) {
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
  json answer = json::parse(interval_answer(gap.time));
  answer.update(
      {{"cause", cause},
       {"node", gap.node},
       {"text", (gap.node == 0 ? "" : "node " + std::to_string(gap.node) + ": ") + text}});
  return answer;
}

}  // namespace

json history_part(const HoldsView& view, const json& question) {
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
  return {{"excerpts", view.history.select(query, held)},
          {"waits", view.history.select(for_waits(query), {})},
          {"loading", is_loading}};
}

std::string history_answer(const HoldsView& view, const Tenants& tenants, const json& question) {
  const Nanoseconds tai_offset_ns = view.clock.report().tai_offset_ns;
  json asked = question;
  for (const std::string end : {"from", "to"}) {
    if (!question.contains(end + "_unix_ms")) continue;
    const auto unix_ms = question[end + "_unix_ms"].get<std::int64_t>();
    asked[end + "_ns"] = saturating_add(
        std::clamp<std::int64_t>(unix_ms, 0, kNever / kMillisecond) * kMillisecond, tai_offset_ns);
  }
  std::vector<HoldExcerpt> excerpts;
  std::vector<HoldExcerpt> of_waits;
  json answer{{"gaps", json::array()}, {"tai_offset_ns", tai_offset_ns}};
  for (const NodeAnswer& each : gather(view, asked, history_part(view, asked))) {
    if (!each.ok()) note_incomplete(answer, each.failure());
    if (each.answer.value("loading", false)) {
      answer["loading"] = true;
      note_incomplete(
          answer,
          "node " + each.name +
              " is still reading its history's files, so earlier holds are missing: ask again");
    }
    std::ranges::move(decode_excerpts(each.answer.value("excerpts", "")),
                      std::back_inserter(excerpts));
    of_waits.append_range(decode_excerpts(each.answer.value("waits", "")));
  }
  if (is_for_cluster(view, asked) && view.cluster.report().map.version == 0)
    note_incomplete(answer,
                    "this node has not joined its cluster, so it knows no other node to ask");
  const HoldStory story = join_excerpts(excerpts, query_of(view, asked));
  const HoldStory waits = join_excerpts(of_waits, for_waits(query_of(view, asked)));
  for (const HistoryGap& gap : story.gaps) {
    if (gap.cause != HistoryGap::Cause::kStart || !answer.contains("loading"))
      answer["gaps"].push_back(gap_answer(gap));
  }
  answer["truncated"] = story.is_truncated;
  answer["waits_truncated"] = waits.is_truncated;
  return R"({"holds":)" + list_answer(view, tenants, story) + R"(,"failed_waits":)" +
         list_answer(view, tenants, waits) + "," +
         answer_line(tenants, std::move(answer)).substr(1);
}

}  // namespace driftlock
