#include "src/node/admin/holder_answers.hpp"

#include <algorithm>
#include <bitset>
#include <set>
#include "src/base/printable.hpp"
#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

json owner_answer(const HoldsView& view, const HoldOwner& owner) {
  json answer;
  describe_owner(view.names, owner,
                 [&answer](const char* name, const auto& value) { answer[name] = value; });
  return answer;
}
using SlotBits = std::bitset<kSlotCount>;

constexpr std::size_t kLocksShownMax = 100'000;
constexpr std::size_t kClaimsOfHottest = 4;  // of each kind, for each lock

std::size_t locks_wanted(const json& question) {
  return static_cast<std::size_t>(
      std::clamp<std::int64_t>(question.value("limit", std::int64_t{100}), 1, kLocksShownMax));
}

// The slots of which the lcores know every holder. If a lock is named, only that lock counts.
class KnownSlots final : public EngineTask {
 public:
  KnownSlots(const Lcores& lcores, const LockFilter& filter)
      : namespace_id_(filter.namespace_id), key_(key_of_name(filter.key)) {
    for (const auto& lcore : lcores) lcore->shard->ask(*this);
  }

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    const SlotOwnership& ownership = engine.ownership();
    const SlotBits awaited = ownership.awaited_slots(now, {.namespace_id = namespace_id_});
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
      if (ownership.knows_holders(now, slot) || (ownership.serves(now, slot) && !awaited[slot]))
        slots_.set(slot);
    }
    const LockKey name{namespace_id_.value_or(0),
                       {reinterpret_cast<const std::uint8_t*>(key_.data()), key_.size()}};
    if (!key_.empty() && engine.ownership().may_grant(now, name) == wire::Status::kOk)
      slots_.set(slot_of(name));
    return true;
  }
  [[nodiscard]] const SlotBits& slots() const { return slots_; }

 private:
  const std::optional<std::uint16_t> namespace_id_;
  const std::string key_;
  SlotBits slots_;
};

json holder_answer(const HoldsView& view, const LockLook& look, const LockLook::Entry& entry,
                   const LockLook::Holder& holder) {
  const ClockReading& now = look.taken_at();
  HoldRecord hold = record_of(look, entry, holder);
  const bool is_recorded = view.history.complete(hold);
  json answer = owner_answer(view, *hold.owner);
  answer.update({{"session_id", holder.session_id},
                 {"token", holder.token},
                 {"lease_end_ns", holder.lease_end_ns},
                 {"since_ms", std::max<Nanoseconds>(hold.arrived_ns - instant_of(hold.began), 0) /
                                  kMillisecond},
                 {"permits", holder.permits}});
  if (is_recorded && !hold.has_grant) answer["may_be_older"] = true;
  if (holder.kind == wire::ClaimantKind::kKeptForGroup) answer["kept_for"] = "group";
  if (holder.kind == wire::ClaimantKind::kGrantedEarly) answer["kept_for"] = "early grant";
  if (holder.is_suspended) answer["kept_for"] = "suspended holder";
  if (holder.kept_until_ns != 0) answer["kept_until_ns"] = holder.kept_until_ns;
  if (now.state != ClockState::kLost) {
    // As the grantor counts: until `earliest` is past the lease's end.
    answer["remaining_ms"] =
        std::max<Nanoseconds>(
            std::max(holder.lease_end_ns, holder.kept_until_ns) - now.tai.earliest, 0) /
        kMillisecond;
  }
  return answer;
}

json entry_answer(const HoldsView& view, const LockLook& look, const LockLook::Entry& entry,
                  std::size_t claims_max) {
  const std::span holders =
      std::span(look.holders())
          .subspan(entry.holder_first, std::min(entry.holder_count, claims_max));
  json answer{{"namespace", entry.namespace_id},
              {"key", look.name_of(entry)},
              {"lcore", entry.lcore},
              {"mode", holders.empty() ? "none" : entry.mode(holders.front())},
              {"holders", json::array()},
              {"holder_count", entry.holders},
              {"waiters", entry.waiters}};
  for (const LockLook::Holder& holder : holders)
    answer["holders"].push_back(holder_answer(view, look, entry, holder));
  if (answer["mode"] == "semaphore") answer["permits_max"] = entry.permits_max;
  if (!view.is_alone()) answer["node"] = view.node_id();
  return answer;
}

json queue_answer(const HoldsView& view, const LockLook& look, const LockLook::Entry& entry,
                  std::size_t claims_max) {
  json queue = json::array();
  for (const auto& waiter :
       std::span(look.waiters())
           .subspan(entry.waiter_first, std::min(entry.waiter_count, claims_max))) {
    queue.push_back(owner_answer(view, {waiter.client_id, waiter.session_id,
                                        look.text(waiter.description), waiter.address}));
    queue.back()["waited_ms"] = waiter.waited_us / 1000;
  }
  return queue;
}

void add_forecast(const std::vector<ContendedLock>& contended, json& lock) {
  const auto& name = lock["key"].get_ref<const std::string&>();
  for (const ContendedLock& each : contended) {
    if (each.name != name || lock["namespace"] != each.namespace_id) continue;
    lock["rising"] = each.is_rising();
    if (each.expected_wait_ns != 0) lock["expected_wait_ns"] = each.expected_wait_ns;
  }
}

json deadlocks_answer(const LockLook& look) {
  json deadlocks = json::array();
  for (const std::vector<WaitEdge>& cycle : find_deadlocks(look.wait_edges())) {
    json edges = json::array();
    for (const WaitEdge& edge : cycle) {
      const LockLook::Entry& entry = look.entries()[edge.lock];
      edges.push_back({{"session_id", edge.waiter},
                       {"waits_for", edge.blocker},
                       {"namespace", entry.namespace_id},
                       {"key", look.name_of(entry)},
                       {"waited_ms", edge.waited_ms}});
    }
    deadlocks.push_back(std::move(edges));
  }
  return deadlocks;
}

// Room for every lock that has a waiter, with all its claims.
std::size_t room_for_all_queues(const Lcores& lcores) {
  const std::uint64_t claims =
      sum_of(lcores, &EngineGauges::waiters) + sum_of(lcores, &EngineGauges::holders) / 4;
  return std::min<std::size_t>(claims + claims / 8 + 64, kLocksShownMax);
}

LockFilter filter_of(const HoldsView& view, const json& question) {
  LockFilter filter{.key = question.value("key", ""),
                    .prefix = question.value("prefix", ""),
                    .search = search_of(view, question),
                    .visible = visible_to(question),
                    .skip = question.value("skip", std::size_t{0})};
  if (question.contains("namespace")) filter.namespace_id = question["namespace"];
  if (question.contains("skips"))
    filter.page = question["skips"].value(std::to_string(view.node_id()), std::uint64_t{0});
  filter.with_queues = question.value("queues", false);
  return filter;
}

bool is_visible(const AccessRules& visible, const json& entry) {
  return visible.allow(entry.value("namespace", std::uint16_t{0}), Access::kWatch);
}

// Peers of release 0.2.0 answer for all namespaces.
void hide_other_teams(const AccessRules& visible, json& joined) {
  const auto is_seen = std::bind_front(is_visible, std::cref(visible));
  std::erase_if(joined["locks"].get_ref<json::array_t&>(), std::not_fn(is_seen));
  if (!joined.contains("deadlocks")) return;
  std::erase_if(joined["deadlocks"].get_ref<json::array_t&>(),
                [&](const json& cycle) { return !std::ranges::all_of(cycle, is_seen); });
}

// For each slot, the answer that has all its holders; null if there is none.
using SlotSources = std::array<const NodeAnswer*, kSlotCount>;

SlotSources sources_of(const NodeAnswers& answers) {
  SlotSources sources{};
  for (const NodeAnswer& each : answers) {
    const std::string known = each.answer.value("known_slots", "");
    for (std::size_t slot = 0; slot < kSlotCount && known.size() == kSlotCount; ++slot) {
      if (known[kSlotCount - 1 - slot] == '1') sources[slot] = &each;
    }
  }
  return sources;
}

std::string why_unknown(const NodeAnswers& answers, cluster::NodeId owner) {
  if (owner == 0) return "this node knows of no owner";
  const std::string who = "node " + std::to_string(owner);
  const auto found = std::ranges::find(answers, owner, &NodeAnswer::node);
  if (found == answers.end()) return who + " serves such locks, and was not asked";
  if (!found->ok()) return found->failure();
  if (!found->answer.value("serving", true)) return who + " serves no locks now";
  return "holders from before a move or a failover may not have reclaimed at " + who + " yet";
}

void note_unknown_slots(const HoldsView& view, const json& question, const NodeAnswers& answers,
                        const SlotSources& sources, json& joined) {
  const ClusterReport report = view.cluster.report();
  const bool is_named = !question.value("key", "").empty();
  const std::uint16_t named = is_named ? slot_named_by(question) : 0;
  std::set<cluster::NodeId> owners;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (sources[slot] == nullptr && (!is_named || slot == named))
      owners.insert(report.map.slots[slot].owner.node);
  }
  for (const cluster::NodeId owner : owners) {
    note_incomplete(joined, view.is_alone()
                                ? "holders from before this node's start may not have reclaimed yet"
                                : why_unknown(answers, owner));
  }
}

void note_undecided(const NodeAnswers& answers, json& joined) {
  std::size_t count = 0;
  for (const NodeAnswer& each : answers) count += each.answer.value("undecided", std::size_t{0});
  if (count == 0) return;
  note_incomplete(joined, std::to_string(count) +
                              " more locks may have the prefix, but only the first 28 to 31 bytes "
                              "of their names are known; give a shorter prefix, or --client");
}

// The next page goes on after such a lock.
void note_cut_locks(json& page) {
  for (const json& lock : page["locks"]) {
    if (lock["holders"].size() < lock.value("holder_count", std::size_t{0})) {
      note_incomplete(page, printable(lock.value("key", "")) +
                                " has more holders than a page can list; ask for it by name");
    }
  }
}

// Takes from the nodes in turn, so that a limit leaves out none of them. A former owner may still
// list a lock.
json::array_t joined_locks(NodeAnswers& answers, const SlotSources& sources) {
  json::array_t locks;
  std::size_t longest = 0;
  for (NodeAnswer& each : answers) longest = std::max(longest, each.answer["locks"].size());
  for (std::size_t i = 0; i < longest; ++i) {
    for (NodeAnswer& each : answers) {
      json& listed = each.answer["locks"];
      if (i >= listed.size()) continue;
      const NodeAnswer* source = sources[slot_named_by(listed[i])];
      if (source == nullptr || source == &each) locks.push_back(std::move(listed[i]));
    }
  }
  return locks;
}

// A node that has not answered stays where it was.
json next_skips(json skips, const NodeAnswers& answers) {
  for (const NodeAnswer& each : answers) {
    if (each.answer.contains("next_skip"))
      skips[std::to_string(each.node)] = each.answer["next_skip"];
  }
  return skips;
}

}  // namespace

AccessRules visible_to(const json& question) {
  if (!question.contains("namespaces")) return {};
  std::vector<AccessRules::Range> ranges;
  for (const json& range : question["namespaces"]) {
    if (ranges.size() < AccessRules::kRangesMax)
      ranges.push_back({range.at(0), range.at(1), Access::kWatch});
  }
  return AccessRules(std::move(ranges));
}

HoldRecord record_of(const LockLook& look, const LockLook::Entry& entry,
                     const LockLook::Holder& holder) {
  HoldRecord hold;
  hold.namespace_id = entry.namespace_id;
  hold.key = entry.key_text();
  hold.token = hold.last_token = holder.token;
  hold.mode = mode_of(holder.permits, entry.permits_max);
  hold.has_grant = false;
  hold.began = {0, kNever};
  if (const ClockReading& now = look.taken_at(); now.state != ClockState::kLost) {
    hold.arrived_ns = now.tai.middle();
    hold.began =
        Interval::around(hold.arrived_ns - holder.held_us * kMicrosecond, now.tai.half_width());
  }
  hold.owner = std::make_shared<HoldOwner>(HoldOwner{
      holder.client_id, holder.session_id, look.text(holder.description), holder.address});
  return hold;
}

json holders_part(const HoldsView& view, const json& question) {
  const LockFilter filter = filter_of(view, question);
  const bool wants_hottest = question.value("hottest", false);
  const bool waiting = wants_hottest || question.value("waiting", false);
  const std::size_t limit = locks_wanted(question);
  LockLook look(wants_hottest ? room_for_all_queues(view.lcores) : limit, waiting, filter);
  // A slot may come or go during the scan.
  SlotBits known = KnownSlots(view.lcores, filter).slots();
  for (const auto& lcore : view.lcores) lcore->shard->ask_in_slices(look);
  known &= KnownSlots(view.lcores, filter).slots();
  view.history.catch_up();
  const std::vector<ContendedLock> contended = view.predictor.report().contended;
  std::vector<const LockLook::Entry*> entries;
  for (const LockLook::Entry& entry : look.entries()) entries.push_back(&entry);
  if (wants_hottest) std::ranges::stable_sort(entries, std::greater(), &LockLook::Entry::waiters);
  entries.resize(std::min(entries.size(), limit));
  const std::size_t claims_max = wants_hottest ? kClaimsOfHottest : SIZE_MAX;
  json locks = json::array();
  for (const LockLook::Entry* entry : entries) {
    locks.push_back(entry_answer(view, look, *entry, claims_max));
    if (entry->waiters != 0) add_forecast(contended, locks.back());
    if (waiting || filter.with_queues)
      locks.back()["queue"] = queue_answer(view, look, *entry, claims_max);
  }
  return {{"next_skip", look.next_page()},
          {"locks", std::move(locks)},
          {"truncated", look.truncated() || look.entries().size() > limit},
          {"deadlocks", deadlocks_answer(look)},
          {"known_slots", known.to_string()},
          {"serving", view.cluster.report().serving},
          {"undecided", look.undecided()}};
}

json holders_answer(const HoldsView& view, const json& question) {
  const bool is_wide = is_for_cluster(view, question);
  const std::size_t skip = is_wide ? question.value("skip", std::size_t{0}) : 0;
  const std::size_t limit = locks_wanted(question);
  if (skip > kLocksShownMax - limit)
    return {{"error", "in a cluster, skip and limit add up to 100000 at most"}};
  json asked = question;
  if (is_wide) asked.update({{"skip", 0}, {"limit", skip + limit}});
  NodeAnswers answers = gather(view, asked, holders_part(view, asked));
  const SlotSources sources = sources_of(answers);
  json::array_t locks = joined_locks(answers, sources);
  if (question.value("hottest", false))
    std::ranges::stable_sort(locks, std::greater(),
                             [](const json& lock) { return lock.value("waiters", 0); });
  const bool is_page = question.contains("skips");  // then the limit is for each node
  const std::size_t end = is_page ? locks.size() : std::min(locks.size(), skip + limit);
  json joined{{"locks", json::array()}, {"truncated", locks.size() > end}};
  for (std::size_t i = skip; i < end; ++i) joined["locks"].push_back(std::move(locks[i]));
  if (is_page) joined["skips"] = next_skips(question["skips"], answers);
  json deadlocks = json::array();
  std::set<cluster::NodeId> heard;
  for (NodeAnswer& each : answers) {
    if (each.ok()) heard.insert(each.node);
    if (each.answer.value("truncated", false)) joined["truncated"] = true;
    for (const json& cycle : each.answer["deadlocks"]) deadlocks.push_back(cycle);
  }
  note_unknown_slots(view, question, answers, sources, joined);
  note_undecided(answers, joined);
  if (is_page) note_cut_locks(joined);
  if (question.value("waiting", false))
    add_deadlocks_of_cluster(view, heard, joined["deadlocks"] = deadlocks);
  hide_other_teams(visible_to(question), joined);
  return joined;
}

}  // namespace driftlock
