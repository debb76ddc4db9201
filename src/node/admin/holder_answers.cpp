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

using SlotBits = std::bitset<kSlotCount>;
using HoldersParts = NodeAnswers<HoldersPart>;

constexpr std::size_t kLocksShownMax = 100'000;
constexpr std::size_t kClaimsOfHottest = 4;  // of each kind, for each lock

std::size_t locks_wanted(const admin::Search& question) {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(question.limit, 1, kLocksShownMax));
}

// The slots of which the lcores know every holder.
class KnownSlots final : public EngineTask {
 public:
  KnownSlots(const Lcores& lcores, const LockFilter& filter) : namespace_id_(filter.namespace_id) {
    for (const auto& lcore : lcores) lcore->shard->ask(*this);
  }

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    const SlotOwnership& ownership = engine.ownership();
    const SlotBits awaited = ownership.awaited_slots(now, {.namespace_id = namespace_id_});
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
      if (ownership.knows_holders(now, slot) || (ownership.serves(now, slot) && !awaited[slot]))
        slots_.set(slot);
    }
    return true;
  }
  [[nodiscard]] const SlotBits& slots() const { return slots_; }

 private:
  const std::optional<std::uint16_t> namespace_id_;
  SlotBits slots_;
};

admin::KeptFor kept_for(const LockLook::Holder& holder) {
  using enum admin::KeptFor;
  if (holder.is_suspended) return kSuspendedHolder;
  if (holder.kind == wire::ClaimantKind::kKeptForGroup) return kGroup;
  return holder.kind == wire::ClaimantKind::kGrantedEarly ? kEarlyGrant : kNothing;
}

admin::Holder holder_of(const HoldsView& view, const LockLook& look, const LockLook::Entry& entry,
                        const LockLook::Holder& holder) {
  const ClockReading& now = look.taken_at();
  HoldRecord hold = record_of(look, entry, holder);
  const bool is_recorded = view.history.complete(hold);
  admin::Holder answer{claimant_of(view.names, *hold.owner)};
  answer.session_id = holder.session_id;
  answer.priority = holder.priority;
  answer.token = holder.token;
  answer.lease_end_ns = holder.lease_end_ns;
  answer.since_ms =
      std::max<Nanoseconds>(hold.arrived_ns - instant_of(hold.began), 0) / kMillisecond;
  answer.permits = holder.permits;
  answer.may_be_older = is_recorded && !hold.has_grant;
  answer.kept_for = kept_for(holder);
  answer.kept_until_ns = holder.kept_until_ns;
  if (now.state != ClockState::kLost) {
    // As the grantor counts: until `earliest` is past the lease's end.
    const Nanoseconds end_ns = std::max(holder.lease_end_ns, holder.kept_until_ns);
    answer.remaining_ms = std::max<Nanoseconds>(end_ns - now.tai.earliest, 0) / kMillisecond;
  }
  return answer;
}

admin::NamedLock name_of(const LockLook& look, const LockLook::Entry& entry) {
  return {{entry.namespace_id}, look.name_of(entry)};
}

admin::ShownLock lock_of(const HoldsView& view, const LockLook& look, const LockLook::Entry& entry,
                         std::size_t claims_max) {
  const std::span holders =
      std::span(look.holders())
          .subspan(entry.holder_first, std::min(entry.holder_count, claims_max));
  admin::ShownLock lock{name_of(look, entry)};
  lock.mode = holders.empty() ? "none" : entry.mode(holders.front());
  if (entry.permits_max == kPoolPermits) lock.mode = "pool";
  lock.lcore = entry.lcore;
  lock.node = view.node_id();
  if (!holders.empty() && entry.permits_max != kRwPermits) lock.permits_max = entry.permits_max;
  for (const LockLook::Holder& holder : holders)
    lock.holders.push_back(holder_of(view, look, entry, holder));
  lock.holder_count = entry.holders;
  lock.waiters = entry.waiters;
  return lock;
}

std::vector<admin::Waiter> queue_of(const HoldsView& view, const LockLook& look,
                                    const LockLook::Entry& entry, std::size_t claims_max) {
  std::vector<admin::Waiter> queue;
  for (const auto& waiter :
       std::span(look.waiters())
           .subspan(entry.waiter_first, std::min(entry.waiter_count, claims_max))) {
    queue.push_back({claimant_of(view.names, {waiter.client_id, waiter.session_id,
                                              look.text(waiter.description), waiter.address}),
                     waiter.waited_us / 1000});
    queue.back().priority = waiter.priority;
  }
  return queue;
}

void add_forecast(const std::vector<ContendedLock>& contended, admin::ShownLock& lock) {
  for (const ContendedLock& each : contended) {
    if (each.name != lock.key || each.namespace_id != lock.namespace_id) continue;
    lock.rising = each.is_rising();
    lock.expected_wait_ns = each.expected_wait_ns;
  }
}

std::vector<admin::Deadlock> deadlocks_of(const LockLook& look) {
  std::vector<admin::Deadlock> deadlocks;
  for (const std::vector<WaitEdge>& cycle : find_deadlocks(look.wait_edges())) {
    admin::Deadlock& edges = deadlocks.emplace_back();
    for (const WaitEdge& edge : cycle) {
      edges.push_back(
          {name_of(look, look.entries()[edge.lock]), edge.waiter, edge.blocker, edge.waited_ms});
    }
  }
  return deadlocks;
}

// Room for every lock that has a waiter, with all its claims.
std::size_t room_for_all_queues(const Lcores& lcores) {
  const std::uint64_t claims =
      sum_of(lcores, &EngineGauges::waiters) + sum_of(lcores, &EngineGauges::holders) / 4;
  return std::min<std::size_t>(claims + claims / 8 + 64, kLocksShownMax);
}

LockFilter filter_of(const HoldsView& view, const admin::HoldersQuestion& question) {
  LockFilter filter{.key = question.key,
                    .prefix = question.prefix,
                    .search = search_of(view, question),
                    .namespace_id = question.namespace_id,
                    .visible = visible_to(question),
                    .skip = question.skip,
                    .with_queues = question.queues};
  if (question.skips) {
    const auto own = question.skips->find(std::to_string(view.node_id()));
    filter.page = own == question.skips->end() ? 0 : own->second;
  }
  return filter;
}

// Peers of release 0.2.0 answer for all namespaces.
void hide_other_teams(const AccessRules& visible, admin::Holders& joined) {
  const auto is_hidden = [&](const admin::NamedLock& lock) {
    return !visible.allow(lock.namespace_id, Access::kWatch);
  };
  std::erase_if(joined.locks, is_hidden);
  if (!joined.deadlocks) return;
  std::erase_if(*joined.deadlocks, [&](const admin::Deadlock& cycle) {
    return std::ranges::any_of(cycle, is_hidden);
  });
}

// For each slot, the node that has all its holders; null if there is none.
using SlotSources = std::array<const HoldersPart*, kSlotCount>;

SlotSources sources_of(const std::vector<HoldersPart*>& parts) {
  SlotSources sources{};
  for (const HoldersPart* part : parts) {
    const std::string& known = part->known_slots;
    for (std::size_t slot = 0; slot < kSlotCount && known.size() == kSlotCount; ++slot) {
      if (known[kSlotCount - 1 - slot] == '1') sources[slot] = part;
    }
  }
  return sources;
}

std::string why_unknown(const HoldersParts& answers, cluster::NodeId owner) {
  if (owner == 0) return "this node knows of no owner";
  const std::string who = "node " + std::to_string(owner);
  const auto found = std::ranges::find(answers, owner, &NodeAnswer<HoldersPart>::node);
  if (found == answers.end()) return who + " serves such locks, and was not asked";
  if (!found->ok()) return found->failure();
  if (!found->answer->serving) return who + " serves no locks now";
  return "holders from before a move or a failover may not have reclaimed at " + who + " yet";
}

void note_unknown_slots(const HoldsView& view, const admin::LockSearch& question,
                        const HoldersParts& answers, const SlotSources& sources,
                        admin::Listing& joined) {
  const ClusterReport report = view.cluster.report();
  SlotBits meant;
  if (question.key.empty()) meant.set();
  // POOL,ITEM is in the slot of its pool.
  for (const std::string& name : {question.key, question.key.substr(0, question.key.rfind(','))}) {
    if (!name.empty()) meant.set(slot_of_name(question.namespace_id.value_or(0), name));
  }
  std::set<cluster::NodeId> owners;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (sources[slot] == nullptr && meant[slot]) owners.insert(report.map.slots[slot].owner.node);
  }
  for (const cluster::NodeId owner : owners) {
    joined.note_incomplete(view.is_alone()
                               ? "holders from before this node's start may not have reclaimed yet"
                               : why_unknown(answers, owner));
  }
}

void note_undecided(const std::vector<HoldersPart*>& parts, admin::Listing& joined) {
  std::size_t count = 0;
  for (const HoldersPart* part : parts) count += part->undecided;
  if (count == 0) return;
  joined.note_incomplete(std::to_string(count) +
                         " more locks may have the prefix, but only the first 28 to 31 bytes of "
                         "their names are known; give a shorter prefix, or --client");
}

// The next page goes on after such a lock.
void note_cut_locks(admin::Holders& page) {
  for (const admin::ShownLock& lock : page.locks) {
    if (lock.holders.size() < lock.holder_count) {
      page.note_incomplete(printable(lock.key) +
                           " has more holders than a page can list; ask for it by name");
    }
  }
}

// Takes from the nodes in turn, so that a limit leaves out none of them. A former owner may still
// list a lock.
std::vector<admin::ShownLock*> joined_locks(const std::vector<HoldersPart*>& parts,
                                            const SlotSources& sources) {
  std::vector<admin::ShownLock*> locks;
  std::size_t longest = 0;
  for (const HoldersPart* part : parts) longest = std::max(longest, part->locks.size());
  for (std::size_t i = 0; i < longest; ++i) {
    for (HoldersPart* part : parts) {
      if (i >= part->locks.size()) continue;
      admin::ShownLock& lock = part->locks[i];
      const HoldersPart* source = sources[slot_of_name(lock.namespace_id, lock.key)];
      if (source == nullptr || source == part) locks.push_back(&lock);
    }
  }
  return locks;
}

// A node that has not answered stays where it was.
admin::PagePlaces next_skips(admin::PagePlaces skips, const HoldersParts& answers) {
  for (const NodeAnswer<HoldersPart>& each : answers) {
    if (each.ok()) skips[std::to_string(each.node)] = each.answer->next_skip;
  }
  return skips;
}

std::vector<admin::Deadlock> joined_deadlocks(const PeerView& view, const HoldersParts& answers) {
  std::vector<admin::Deadlock> deadlocks;
  std::set<cluster::NodeId> heard;
  for (const NodeAnswer<HoldersPart>& each : answers) {
    if (!each.ok()) continue;
    heard.insert(each.node);
    deadlocks.append_range(each.answer->deadlocks);
  }
  add_deadlocks_of_cluster(view, heard, deadlocks);
  return deadlocks;
}

}  // namespace

AccessRules visible_to(const admin::Question& question) {
  if (!question.namespaces) return {};
  std::vector<AccessRules::Range> ranges;
  for (const std::vector<std::uint16_t>& range : *question.namespaces) {
    if (ranges.size() < AccessRules::kRangesMax && range.size() == 2)
      ranges.push_back({range[0], range[1], Access::kWatch});
  }
  return AccessRules(std::move(ranges));
}

admin::ListedClaimant claimant_of(const ClientNames& names, const HoldOwner& owner) {
  const ClientDescription who = ClientDescription::of(owner.description);
  return {.client_id = owner.client_id,
          .name = names.of(owner.client_id),
          .session_id = owner.session_id,
          .address = owner.address.udp_port == 0 ? "" : address_text(owner.address),
          .host = who.host,
          .process = who.process,
          .program = who.program,
          .text = who.text,
          .who = who.empty() ? "" : who.for_people()};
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

HoldersPart holders_part(const HoldsView& view, const admin::HoldersQuestion& question) {
  const LockFilter filter = filter_of(view, question);
  const bool waiting = question.hottest || question.waiting;
  const std::size_t limit = locks_wanted(question);
  LockLook look(question.hottest ? room_for_all_queues(view.lcores) : limit, waiting, filter);
  // A slot may come or go during the scan.
  SlotBits known = KnownSlots(view.lcores, filter).slots();
  for (const auto& lcore : view.lcores) lcore->shard->ask_in_slices(look);
  known &= KnownSlots(view.lcores, filter).slots();
  view.history.catch_up();
  const std::vector<ContendedLock> contended = view.predictor.report().contended;
  std::vector<const LockLook::Entry*> entries;
  for (const LockLook::Entry& entry : look.entries()) entries.push_back(&entry);
  if (question.hottest)
    std::ranges::stable_sort(entries, std::greater(), &LockLook::Entry::waiters);
  entries.resize(std::min(entries.size(), limit));
  const std::size_t claims_max = question.hottest ? kClaimsOfHottest : SIZE_MAX;
  HoldersPart part{.deadlocks = deadlocks_of(look),
                   .truncated = look.truncated() || look.entries().size() > limit,
                   .next_skip = look.next_page(),
                   .known_slots = known.to_string(),
                   .serving = view.cluster.report().serving,
                   .undecided = look.undecided()};
  part.locks.reserve(entries.size());
  for (const LockLook::Entry* entry : entries) {
    admin::ShownLock& lock = part.locks.emplace_back(lock_of(view, look, *entry, claims_max));
    if (entry->waiters != 0) add_forecast(contended, lock);
    if (waiting || filter.with_queues) lock.queue = queue_of(view, look, *entry, claims_max);
    part.truncated = part.truncated || lock.holders.size() < lock.holder_count ||
                     (lock.queue && lock.queue->size() < entry->waiter_count);
  }
  return part;
}

Result<admin::Holders> holders_answer(const HoldsView& view,
                                      const admin::HoldersQuestion& question) {
  const bool is_wide = is_for_cluster(view, question);
  const std::size_t skip = is_wide ? question.skip : 0;
  const std::size_t limit = locks_wanted(question);
  if (skip > kLocksShownMax - limit)
    return Error{"in a cluster, skip and limit add up to 100000 at most", ErrorCode::kTooMany};
  admin::HoldersQuestion asked = question;
  if (is_wide) {
    asked.skip = 0;
    asked.limit = static_cast<std::int64_t>(skip + limit);
  }
  HoldersParts answers = gather<HoldersPart>(view, asked, holders_part(view, asked));
  std::vector<HoldersPart*> parts;
  for (NodeAnswer<HoldersPart>& each : answers) {
    if (each.ok()) parts.push_back(&each.answer.value());
  }
  const SlotSources sources = sources_of(parts);
  std::vector<admin::ShownLock*> locks = joined_locks(parts, sources);
  if (question.hottest) std::ranges::stable_sort(locks, std::greater(), &admin::ShownLock::waiters);
  const std::size_t end = question.skips ? locks.size() : std::min(locks.size(), skip + limit);
  admin::Holders joined;
  joined.truncated = locks.size() > end || std::ranges::any_of(parts, &HoldersPart::truncated);
  joined.locks.reserve(end);
  for (std::size_t i = skip; i < end; ++i) joined.locks.push_back(std::move(*locks[i]));
  note_unknown_slots(view, question, answers, sources, joined);
  note_undecided(parts, joined);
  if (question.skips) {
    joined.skips = next_skips(*question.skips, answers);
    note_cut_locks(joined);
  }
  if (question.waiting) joined.deadlocks = joined_deadlocks(view, answers);
  hide_other_teams(visible_to(question), joined);
  return joined;
}

}  // namespace driftlock
