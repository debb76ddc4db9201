#include "src/cluster/kept/kept_loader.hpp"

#include <algorithm>
#include <utility>

#include "src/cluster/kept/kept_record.hpp"

namespace driftlock::cluster {
namespace {

// Each request reads a page of each of the keys' ranges in one such part of the slots.
constexpr std::uint16_t kReadParts = 8;
constexpr std::size_t kLoadedPerTurn = 512;
constexpr Nanoseconds kReadRetryNs = 20 * kMillisecond;

}  // namespace

bool KeptLoader::owns(std::uint16_t slot, std::uint32_t epoch) const {
  const SlotEntry& entry = member_.map().slots[slot];
  return entry.owner.node == member_.self().id && entry.epoch == epoch;
}

void KeptLoader::heard(const PeerMessage& message) {
  const Nanoseconds now_ns = member_.time().arrival();
  if (message.brings_kept) {
    bringers_.try_emplace(message.from, Bringer{now_ns}).first->second.heard_ns = now_ns;
  } else {
    bringers_.erase(message.from);
  }
}

// A peer joins a restored coordinator after `grace`. One that is silent, or writes nothing, has
// failed.
bool KeptLoader::must_wait(const ClockReading& now) const {
  const Nanoseconds grace_ns = member_.options().absence_ns();
  return std::ranges::any_of(bringers_, [&](const auto& each) {
    return now.tai.earliest <
           std::min(each.second.heard_ns + grace_ns, each.second.since_ns + 3 * grace_ns);
  });
}

std::vector<CoordinatorRequest> KeptLoader::step(const ClockReading& now) {
  std::erase_if(found_, [this](const auto& each) { return !owns(each.first, each.second.epoch); });
  std::erase_if(early_, [this](const auto& each) { return !owns(each.first, each.second.epoch); });
  if (!brought_.empty()) take_brought();
  deadlines_.turn(later_by(now, now.jumped_ahead_ns));
  const bool can_read = member_.is_member() && now.state != ClockState::kLost &&
                        is_due(failed_at_ns_, kReadRetryNs, now);
  is_paused_ = !can_read || must_wait(now);
  if (!can_read) return {};
  if (!is_paused_) load_all(now);
  std::vector<CoordinatorRequest> requests = begin_reads(is_paused_);
  std::ranges::move(std::exchange(next_pages_, {}), std::back_inserter(requests));
  for (CoordinatorRequest& request : requests) request.page_keys = page_keys_;
  if (lacks_room_) failed_at_ns_ = now.tai.latest;
  return requests;
}

void KeptLoader::load_all(const ClockReading& now) {
  const bool lacked_room = std::exchange(lacks_room_, false);
  for (std::size_t i = 0; i < engines_.all().size() && !found_.empty(); ++i) load(i, now);
  if (lacks_room_ && !lacked_room) notes_.push_back({kNoRoomForKeptText, true});
}

std::vector<std::string> KeptLoader::unloaded() const {
  std::vector<std::string> records;
  for (const auto* slots : {&early_, &found_}) {
    for (const auto& [slot, found] : *slots)
      records.insert(records.end(), found.records.begin(), found.records.end());
  }
  return records;
}

SlotSet KeptLoader::unread(bool counts_early_reads) const {
  SlotSet slots = engines_.awaiting_kept();
  for (const auto& [slot, found] : found_) slots.reset(slot);
  if (counts_early_reads) {
    for (const auto& [slot, found] : early_) slots.reset(slot);
  }
  return slots;
}

std::vector<CoordinatorRequest> KeptLoader::begin_reads(bool are_early) {
  SlotSet wanted = unread(are_early);
  if (wanted.none()) return {};
  for (const auto& [id, read] : reads_) {
    for (const auto& [slot, epoch] : read.asked) {
      if (owns(slot, epoch)) wanted.reset(slot);
    }
  }
  std::vector<CoordinatorRequest> requests;
  for (std::uint16_t slot = 0, part = kReadParts; slot < kSlotCount; ++slot) {
    if (!wanted[slot]) continue;
    const auto its_part = static_cast<std::uint16_t>(slot * kReadParts / kSlotCount);
    if (std::exchange(part, its_part) != its_part) requests.emplace_back().id = ++last_id_;
    std::vector<std::string>& names = requests.back().then;
    if (std::string name = keys_.kept_near(slot); names.empty() || names.back() != name)
      names.push_back(std::move(name));
    reads_[last_id_].asked[slot] = member_.map().slots[slot].epoch;
    reads_[last_id_].is_early = are_early;
  }
  return requests;
}

void KeptLoader::take_events(const CoordinatorAnswer& answer) {
  for (const KeyValue& pair : answer.read) {
    if (!pair.key.starts_with(keys_.kept())) continue;
    if (is_brought(pair.value)) {
      brought_.push_back(pair.value);
      for (auto& [id, peer] : bringers_) peer.since_ns = member_.time().arrival();
    }
    if (const Result<StoredHold> hold = decode_stored_hold(pair.value); hold.ok())
      deadlines_.written(pair.key, hold.value());
  }
  for (const std::string& key : answer.deleted) deadlines_.deleted(key);
}

// It reads nothing if no range has filled its page.
CoordinatorRequest KeptLoader::page_after(const CoordinatorAnswer& answer) const {
  CoordinatorRequest request;
  for (const std::string& name : answer.read_names) {
    std::uint32_t count = 0;
    for (const KeyValue& pair : answer.read) {
      if (!pair.key.starts_with(name) || ++count != page_keys_) continue;
      request.then.push_back(name);
      request.read_after[name] = pair.key;
    }
  }
  return request;
}

void KeptLoader::answered(const CoordinatorAnswer& answer, const ClockReading& now) {
  if (answer.id == 0) return take_events(answer);
  auto found = reads_.extract(answer.id);
  if (found.empty()) return;
  if (!answer.reached) {
    if (!std::exchange(is_failing_, true)) {
      notes_.push_back(
          {"kept locks cannot be read, so their slots grant nothing yet: " + answer.trouble, true});
    }
    failed_at_ns_ = now.tai.latest;
    return;
  }
  Read& read = found.mapped();
  read.pairs.insert(read.pairs.end(), answer.read.begin(), answer.read.end());
  CoordinatorRequest next = page_after(answer);
  if (next.then.empty()) return take_records(read);
  next.id = ++last_id_;
  reads_[next.id] = std::move(read);
  next_pages_.push_back(std::move(next));
}

void KeptLoader::take_records(const Read& read) {
  is_failing_ = false;
  std::map<std::uint16_t, Found>& slots = read.is_early ? early_ : found_;
  Epochs opened;
  for (const auto& [slot, epoch] : read.asked) {
    if (!owns(slot, epoch) || !engines_.awaiting_kept()[slot]) continue;
    opened[slot] = epoch;
    early_.erase(slot);
    slots[slot] = {epoch, {}};
  }
  // What this node has brought is newer than what is stored.
  for (const auto& [key, change] : writer_.unwritten()) {
    if (change.is_brought && !change.record.empty() && opened.contains(change.slot))
      slots[change.slot].records.push_back(change.record);
  }
  for (const KeyValue& pair : read.pairs) {
    const Result<StoredHold> hold = decode_stored_hold(pair.value);
    if (!hold.ok()) {
      notes_.push_back({pair.key + " is ignored: " + hold.error().message, true});
    } else if (const std::uint16_t slot = slot_of(hold->name()); opened.contains(slot)) {
      const auto own = writer_.unwritten().find({hold->namespace_id, hold->token});
      const bool is_deleted =
          own != writer_.unwritten().end() && own->second.is_brought && own->second.record.empty();
      if (!is_deleted) slots[slot].records.push_back(pair.value);
      if (pair.must_be_rewritten) slots[slot].must_be_rewritten = true;
    }
  }
}

// A record for a slot that is still being read waits for that read, which may have missed it.
void KeptLoader::take_brought() {
  std::erase_if(brought_, [this](const std::string& record) {
    const Result<StoredHold> hold = decode_stored_hold(record);
    if (!hold.ok()) return true;
    const std::uint16_t slot = slot_of(hold->name());
    const std::uint32_t epoch = member_.map().slots[slot].epoch;
    if (!member_.is_member() || !owns(slot, epoch)) return true;
    if (engines_.awaiting_kept()[slot] && !found_.contains(slot)) {
      if (reads_.empty() && early_.contains(slot)) early_[slot].records.push_back(record);
      return reads_.empty();
    }
    found_[slot].epoch = epoch;
    found_[slot].records.push_back(record);
    return true;
  });
}

// Goes on after the slots of the last turn, so that one that does not fit holds up no other.
void KeptLoader::load(std::size_t lcore, const ClockReading& now) {
  const SteadyTime& time = member_.time();
  const Nanoseconds ahead_ns = writer_.store().has_steady_times ? time.jumped() : time.ahead();
  bool are_corrected = false;
  SlotSet slots;
  std::vector<StoredHold> holds;
  for (std::size_t i = 0; i < kSlotCount && holds.size() < kLoadedPerTurn; ++i) {
    next_slot_ = static_cast<std::uint16_t>((next_slot_ + 1) % kSlotCount);
    const auto found = found_.find(next_slot_);
    if (found == found_.end()) continue;
    if (member_.self().lcore_of(member_.map().slots[next_slot_].owner.shard) != lcore) continue;
    slots.set(next_slot_);
    are_corrected = are_corrected || (found->second.must_be_rewritten && member_.map().is_sealed);
    for (const std::string& record : found->second.records) {
      StoredHold& hold = holds.emplace_back(decode_stored_hold(record).value());
      const Nanoseconds end_ns =
          deadlines_.end_of(keys_.kept(next_slot_, hold.token), hold, ahead_ns);
      are_corrected = are_corrected || end_ns > saturating_add(hold.until_ns, kSecond);
      hold.until_ns = end_ns;
    }
  }
  if (slots.none()) return;
  const EngineAccess& access = engines_.all()[lcore];
  LoadTask task(holds, slots, **access.duties);
  task.date(now, are_corrected);
  access.run(task);
  engines_.note_loaded(task.loaded());
  lacks_room_ = lacks_room_ || task.lacks_room();
  std::erase_if(found_, [&task](const auto& each) { return task.loaded()[each.first]; });
}

}  // namespace driftlock::cluster
