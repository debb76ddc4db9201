#include "src/cluster/kept/kept_writer.hpp"

#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/member/absence.hpp"

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kBatchRetryNs = 10 * kMillisecond;
constexpr Nanoseconds kBatchLateNs = kSecond;
constexpr double kScarceWritesPerSecond = 10;  // of one namespace at this node

}  // namespace

KeptWriter::KeptWriter(Member& member, const Engines& engines, KeptCopies& copies,
                       const StoreTraits& store, std::span<const std::string> brought,
                       std::vector<std::string> at_stop)
    : member_(member),
      engines_(engines),
      copies_(copies),
      store_(store),
      keys_{member.options().prefix},
      at_stop_(std::move(at_stop)),
      changes_seen_(engines.all().size()) {
  bring(brought);
}

void KeptWriter::bring(std::span<const std::string> records) {
  has_brought_ = has_brought_ || !records.empty();
  for (const std::string& record : records) {
    StoredHold hold = decode_stored_hold(record).value();
    hold.resume_ns = 0;  // the cluster may have granted the lock meanwhile
    unwritten_[{hold.namespace_id, hold.token}] = {.slot = slot_of(hold.name()),
                                                   .record = encode(hold),
                                                   .receipt = {hold.token, 0, hold.until_ns},
                                                   .is_brought = true};
  }
}

// The map is still that of the lost state.
void KeptWriter::bring_copies() {
  recovered_epoch_ = member_.map().highest_epoch() + kEpochsLeftOut;
  for (const std::string& record : copies_.take()) {
    const StoredHold hold = decode_stored_hold(record).value();
    const Key key{hold.namespace_id, hold.token};
    const std::uint16_t slot = slot_of(hold.name());
    const NodeId owner = member_.map().slots[slot].owner.node;
    const bool is_in_engine = owner == member_.self().id && !engines_.awaiting_kept()[slot];
    if (owner == 0 || is_in_engine || unwritten_.contains(key)) continue;
    bring({&record, 1});
    unwritten_.at(key).copied_from = owner;
    copied_from_.insert(owner);
  }
}

// A member may have loaded the copies already. If the first peer that is heard has skipped epochs,
// the cluster has recovered without this node, and may have released those locks since.
void KeptWriter::heard(const PeerMessage& message) {
  if (copied_from_.empty() || member_.is_member()) return;
  const bool is_late = message.highest_epoch >= std::exchange(recovered_epoch_, UINT32_MAX);
  if (is_late) copied_from_.clear();
  if (!is_late && (!message.brings_kept || copied_from_.erase(message.from) == 0)) return;
  std::erase_if(unwritten_, [this](const auto& each) {
    return each.second.copied_from != 0 && !copied_from_.contains(each.second.copied_from);
  });
}

// The slot's next owner, or this node under the new epoch, knows only what is stored.
bool KeptWriter::is_void(const Unwritten& change) const {
  const SlotEntry& slot = member_.map().slots[change.slot];
  return !change.is_brought && (slot.owner.node != member_.self().id || slot.epoch != change.epoch);
}

void KeptWriter::follow_member() {
  if (must_bring_from_stop()) bring(std::exchange(at_stop_, {}));
  if (member_.is_member()) at_stop_.clear();
  if (std::exchange(put_backs_, member_.counters().put_backs) != member_.counters().put_backs) {
    DRIFTLOCK_MARK("kept-over-a-restore", member_.map().has_kept);
    for (auto& [key, change] : unwritten_) change.is_brought = has_brought_ = true;
    bring_copies();
    StoreAllTask store_all;
    engines_.run_on_all(store_all);
  }
  if (std::exchange(map_changes_, member_.view().map_changes()) == member_.view().map_changes())
    return;
  std::erase_if(unwritten_, [this](const auto& each) { return is_void(each.second); });
  failed_at_ns_ = kLongAgo;
  if (std::exchange(was_sealed_, member_.map().is_sealed) || !was_sealed_) return;
  StoreAllTask store_all;
  engines_.run_on_all(store_all);
}

// A stopped node has no record. If it has shared the kept locks so far, it may come back with a
// release that cannot decrypt them.
bool KeptWriter::may_seal(const ClockReading& now) const {
  if (!member_.self().seals_kept || member_.map().is_sealed) return false;
  const auto objects = [&](const auto& peer) {
    return !peer.second.record.seals_kept &&
           (member_.map().has_kept || seems_alive(peer.second, now) ||
            member_.map().count_of(peer.first) != 0);
  };
  const auto is_stopped = [this](const auto& voter) {
    return voter.first != member_.self().id && !member_.peers().contains(voter.first);
  };
  return std::ranges::none_of(member_.peers(), objects) &&
         (!member_.map().has_kept ||
          std::ranges::none_of(member_.tenure().quorum().voters(), is_stopped));
}

// After a step, a node knows a kept lock's exact end only if it has seen it being written. So all
// records are written again for a node that starts then, and once more when the step is forgotten.
void KeptWriter::follow_clock() {
  std::uint64_t witnesses = 0;
  if (member_.time().spread() > kSecond) {
    witnesses = member_.self().start;
    for (const auto& [id, peer] : member_.peers()) witnesses += peer.record.start;
  }
  const std::uint64_t before = std::exchange(witnesses_, witnesses);
  if (before == 0 || before == witnesses) return;
  StoreAllTask store_all;
  engines_.run_on_all(store_all);
}

void KeptWriter::note(const KeptChange& change, std::size_t lcore, const ClockReading& now) {
  const std::uint64_t token = change.hold.token;
  const auto [place, is_new] = unwritten_.try_emplace({change.hold.namespace_id, token});
  Unwritten& next = place->second;
  if (is_new) {
    next.since_ns = now.tai.latest;
    next.may_be_stored = !change.is_first;
  }
  next.slot = slot_of(change.hold.name());
  StoredHold written = change.hold;
  if (written.until_ns != 0) {
    const Nanoseconds behind_ns = member_.time().shift_out() - change.jumped_ns;
    written.until_ns = saturating_add(written.until_ns, store_.has_steady_times
                                                            ? -change.jumped_ns
                                                            : std::max<Nanoseconds>(0, behind_ns));
  }
  next.record = change.is_deleted ? "" : encode(written);
  next.epoch = change.epoch;
  next.lcore = lcore;
  next.copied_from = 0;
  next.receipt = {token, change.version, change.hold.until_ns};
  next.is_brought = next.is_brought || member_.phase() == MemberPhase::kPutBack;
  has_brought_ = has_brought_ || next.is_brought;
  // So that holds that come and go while the coordinator is away take no memory.
  if (is_void(next) || (change.is_last && !next.may_be_stored)) unwritten_.erase(place);
}

void KeptWriter::take_changes(std::size_t lcore, const ClockReading& now) {
  const EngineAccess& access = engines_.all()[lcore];
  const std::uint64_t changes = access.engine->kept().changes();
  if (std::exchange(changes_seen_[lcore], changes) == changes) return;
  do {
    access.run(taking_);
    for (const KeptChange& change : taking_.changes()) note(change, lcore, now);
  } while (!taking_.has_all());
}

wire::Obstacle KeptWriter::find_obstacle(const ClockReading& now) const {
  if (unwritten_.empty()) return wire::Obstacle::kNone;
  const bool is_late = has_failed_ || member_.requests().is_late(now) ||
                       is_due(unwritten_.begin()->second.since_ns, kBatchLateNs, now);
  return is_late ? store_.obstacle : wire::Obstacle::kNone;
}

std::optional<CoordinatorRequest> KeptWriter::step(StoreRoom room, const ClockReading& now) {
  follow_member();
  follow_clock();
  for (std::size_t i = 0; i < changes_seen_.size(); ++i) take_changes(i, now);
  if (const wire::Obstacle found = find_obstacle(now); std::exchange(obstacle_, found) != found) {
    for (const EngineAccess& lcore : engines_.all()) lcore.engine->kept().set_obstacle(found);
  }
  has_brought_ = has_brought_ && std::ranges::any_of(unwritten_, [](const auto& each) {
                   return each.second.is_brought;
                 });
  gets_on_ = room == StoreRoom::kPlenty;
  member_.giver().want_kept(!unwritten_.empty(), may_seal(now));
  const bool may_write = member_.is_member() && member_.map().has_kept && !batch_ &&
                         is_due(failed_at_ns_, kBatchRetryNs, now);
  if (!may_write || unwritten_.empty()) return std::nullopt;
  const std::vector<Key> chosen = choose_batch(room, now);
  return chosen.empty() ? std::nullopt : std::optional(begin_batch(chosen));
}

// In turn, from behind the last one that was served.
std::vector<std::uint16_t> KeptWriter::waiting_namespaces() const {
  std::vector<std::uint16_t> spaces;
  for (std::uint16_t space = last_namespace_; spaces.size() < store_.batch_max;) {
    const auto next = unwritten_.upper_bound({space, UINT64_MAX});
    space = (next == unwritten_.end() ? unwritten_.begin() : next)->first.first;
    if (!spaces.empty() && space == spaces.front()) break;
    spaces.push_back(space);
  }
  return spaces;
}

// A deletion makes room, and is always written.
std::vector<KeptWriter::Key> KeptWriter::choose_batch(StoreRoom room, const ClockReading& now) {
  const std::vector<std::uint16_t> spaces = waiting_namespaces();
  std::vector<Key> chosen;
  for (const std::uint16_t space : spaces) {
    Tenant& tenant = tenants_[last_namespace_ = space];
    auto next = unwritten_.upper_bound({space, tenant.last_token});
    const auto end = unwritten_.upper_bound({space, UINT64_MAX});
    auto first = end;
    for (std::size_t left = store_.batch_max / spaces.size(); left > 0; --left, ++next) {
      if (next == end) next = unwritten_.lower_bound({space, 0});
      if (next == first) break;
      if (first == end) first = next;
      const bool may = next->second.record.empty() || room == StoreRoom::kPlenty ||
                       (room == StoreRoom::kScarce &&
                        tenant.scarce_writes.take(now.tai.middle(), kScarceWritesPerSecond,
                                                  kScarceWritesPerSecond));
      if (may) chosen.push_back(next->first);
      if (may || room == StoreRoom::kNone) tenant.last_token = next->first.second;
    }
  }
  return chosen;
}

CoordinatorRequest KeptWriter::begin_batch(const std::vector<Key>& chosen) {
  const std::string mark = keys_.kept_mark(member_.self().id);
  CoordinatorRequest request;
  request.id = ++last_id_;
  request.expected = {{keys_.map(), member_.view().revisions().map}, {mark, mark_revision_}};
  request.puts = {{mark, "DLB1", 0}};
  request.otherwise = {mark};
  batch_ = {request.id, {}};
  for (const Key& key : chosen) {
    const std::uint64_t token = key.second;
    Unwritten& change = unwritten_.at(key);
    DRIFTLOCK_ASSERT_IN_TESTS(!is_void(change));
    if (change.record.empty()) {
      request.deletes.push_back(keys_.kept(change.slot, token));
    } else {
      request.puts.push_back({keys_.kept(change.slot, token), change.record, 0});
      if (change.is_brought) mark_as_brought(request.puts.back().value);
    }
    change.may_be_stored = true;
    batch_->receipts.emplace_back(key, change.receipt);
  }
  return request;
}

void KeptWriter::answered(const CoordinatorAnswer& answer, const ClockReading& now) {
  if (!batch_ || answer.id != batch_->id) return;
  const Batch batch = *std::exchange(batch_, std::nullopt);
  has_failed_ = has_failed_ || !answer.reached;
  if (answer.reached && answer.succeeded) {
    has_failed_ = false;
    mark_revision_ = answer.revision;
    // The batch may have gone to the state that was lost.
    if (member_.is_member() && put_backs_ == member_.counters().put_backs) confirm(batch);
    return;
  }
  const std::int64_t found = answer.read.empty() ? 0 : answer.read.front().mod_revision;
  const bool has_learned = answer.reached && std::exchange(mark_revision_, found) != found;
  if (!has_learned) failed_at_ns_ = now.tai.latest;
}

void KeptWriter::confirm(const Batch& batch) {
  std::vector<std::vector<KeptReceipt>> receipts(changes_seen_.size());
  for (const auto& [key, receipt] : batch.receipts) {
    const auto found = unwritten_.find(key);
    if (found == unwritten_.end()) continue;
    receipts[found->second.lcore].push_back(receipt);
    if (found->second.receipt.version == receipt.version) unwritten_.erase(found);
  }
  for (std::size_t i = 0; i < receipts.size(); ++i) {
    ReceiptTask task(receipts[i]);
    if (!receipts[i].empty()) engines_.all()[i].run(task);
  }
}

}  // namespace driftlock::cluster
