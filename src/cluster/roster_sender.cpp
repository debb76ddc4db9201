#include "src/cluster/roster_sender.hpp"

#include <algorithm>

namespace driftlock::cluster {
namespace {

constexpr std::size_t kUpdatesAtOnce = 16;
constexpr Nanoseconds kRepeatNs = 10 * kMillisecond;  // doubles, up to 640 ms
constexpr std::uint32_t kDoublingsMax = 6;

// A backward step of the clock causes no delay.
bool has_passed(Nanoseconds since_ns, Nanoseconds span_ns, Nanoseconds now_ns) {
  return now_ns < since_ns || now_ns >= saturating_add(since_ns, span_ns);
}

}  // namespace

RosterSender::RosterSender(Member& member, const std::vector<Roster*>& rosters) : member_(member) {
  for (Roster* roster : rosters) sources_.emplace_back().roster = roster;
}

void RosterSender::received(const RosterReceipt& receipt) {
  const auto peer = member_.peers().find(receipt.from);
  if (peer == member_.peers().end()) return;
  const auto found = receivers_.find(peer->second.record.start);
  if (found == receivers_.end() || receipt.received > version_) return;
  Receiver& receiver = found->second;
  RosterReceipt& has = receiver.has;
  // A standby that answers without progress counts as silent.
  const bool gets_on = !std::exchange(receiver.has_answered, true) ||
                       receipt.received > has.received || receipt.kept > has.kept ||
                       receipt.record_end_ns > has.record_end_ns;
  if (!gets_on) return;
  has.received = std::max(has.received, receipt.received);
  has.kept = std::max(has.kept, receipt.kept);
  has.record_end_ns = std::max(has.record_end_ns, receipt.record_end_ns);
  receiver.was_prompt = !is_late(receiver, member_.now().tai.middle());
  receiver.unanswered_since_ns = kNever;
  receiver.repeats = 0;
}

void RosterSender::prepare_record(const ClockReading& now) {
  const bool misses_receipt = std::ranges::any_of(receivers_, [&](const auto& each) {
    return has_fallen_silent(each.second, now.tai.middle());
  });
  if (!recorded_.is_wanted(misses_receipt, now) || !owns_slots_) return recorded_.clear();
  if (!recorded_.has(version_)) recorded_.set(version_, encode_whole());
}

std::string RosterSender::encode_whole() const {
  constexpr std::size_t kUpdatesMax = kRecordedRosterBytesMax / (wire::kDatagramBytesMax / 4);
  RosterUpdate head;
  head.from = member_.self().id;
  head.through = head.newest = version_;
  head.slots = listed_slots();
  head.map_version = map_version_;
  std::vector<RosterUpdate> updates{head};
  for (const auto& [place, each] : entries_) {
    if (each.entry.empty()) continue;
    if (!updates.back().has_room_for(each.entry)) updates.push_back(head);
    if (updates.size() > kUpdatesMax) return {};
    updates.back().entries.emplace_back(place, each.entry);
  }
  return encode_roster(updates);
}

std::vector<RosterUpdate> RosterSender::step(const ClockReading& now) {
  take_news();
  std::vector<RosterUpdate> updates;
  wake_at_ns_ = kNever;
  for (const auto& [id, peer] : member_.peers()) {
    if (peer.record.is_too_old() || peer.mod_revision == 0) continue;
    Receiver& receiver = receivers_[peer.record.start];
    receiver.node = id;
    receiver.start = peer.record.start;
    if (now.state != ClockState::kLost) serve(receiver, now.tai.middle(), updates);
  }
  if (receivers_.size() > member_.peers().size() && !recorded_.oldest()) {
    std::erase_if(receivers_, [this](const auto& each) {
      return is_gone(each.second) && !is_waited_for(each.second);
    });
  }
  for (const auto& [start, receiver] : receivers_) leave_behind(receiver, now.tai.middle());
  confirm();
  return updates;
}

// A node that has lost all its slots freezes its roster, because their next owners rely on it. So
// does a node that may have lost them: clients that know of the take-over may end their sessions.
void RosterSender::take_news() {
  if (std::exchange(map_changes_, member_.view().map_changes()) != member_.view().map_changes()) {
    owns_slots_ = member_.map().count_of(member_.self().id) != 0;
    if (owns_slots_) map_version_ = std::max(map_version_, member_.map().version);
  }
  for (std::size_t lcore = 0; owns_slots_ && lcore < sources_.size(); ++lcore) {
    Source& source = sources_[lcore];
    const std::uint64_t told = source.roster->news_told();
    if (source.taken == told) continue;
    if (!member_.tenure().lease().is_in_force(member_.now())) return;
    for (RosterNews news; source.taken < told && source.roster->next_news(news); ++source.taken) {
      ++version_;
      const auto* session = std::get_if<SessionNews>(&news);
      if (session == nullptr) {
        source.slots = *std::get_if<ListedSlots>(&news);
        continue;
      }
      const RosterPlace place = RosterPlace{lcore} << 32 | session->session;
      Versioned& kept = entries_[place];
      changes_.erase(kept.version);
      if (kept.entry.lease.any_lock) --busy_sessions_;
      if (session->lease.any_lock) ++busy_sessions_;
      kept = {session->entry(), version_};
      changes_.emplace(version_, place);
    }
    source.unconfirmed.emplace_back(version_, source.taken);
  }
}

bool RosterSender::is_waited_for(const Receiver& receiver) const {
  const auto peer = member_.peers().find(receiver.node);
  if (peer != member_.peers().end() && peer->second.retired_start == receiver.start) return false;
  return receiver.told_end_ns != kLongAgo &&
         receiver.told_end_ns >= member_.tenure().lease().written().lease_end_ns;
}

bool RosterSender::is_gone(const Receiver& receiver) const {
  const auto peer = member_.peers().find(receiver.node);
  return peer == member_.peers().end() || peer->second.mod_revision == 0 ||
         peer->second.record.start != receiver.start;
}

bool RosterSender::is_late(const Receiver& receiver, Nanoseconds now_ns) const {
  return receiver.unanswered_since_ns != kNever &&
         has_passed(receiver.unanswered_since_ns, member_.options().renew_ns / 2, now_ns);
}

// A distant standby is late as a rule. After two renewals, the promises show who is silent.
bool RosterSender::has_fallen_silent(const Receiver& receiver, Nanoseconds now_ns) const {
  return receiver.was_prompt && is_late(receiver, now_ns) && !is_gone(receiver) &&
         !has_passed(receiver.unanswered_since_ns, 2 * member_.options().renew_ns, now_ns);
}

// A node that is restarted at once never lets its promises run out, so the next renewal may be a
// second away. No new session gets a lock until then, and no moved lock is reclaimed.
void RosterSender::leave_behind(const Receiver& receiver, Nanoseconds now_ns) {
  const bool holds_up = is_waited_for(receiver) && receiver.has.kept < version_ &&
                        receiver.told_end_ns >= member_.self().lease_end_tai_ns;
  if (!holds_up) return;
  if (is_gone(receiver) || is_late(receiver, now_ns)) return member_.tenure().renew_soon();
  wake_at_ns_ = std::min(
      wake_at_ns_, saturating_add(receiver.unanswered_since_ns, member_.options().renew_ns / 2));
}

void RosterSender::confirm() {
  std::uint64_t kept = version_;
  const std::uint64_t recorded = recorded_.oldest().value_or(version_);
  bool awaits_record = false;
  for (const auto& [start, receiver] : receivers_) {
    if (is_waited_for(receiver)) kept = std::min(kept, receiver.has.kept);
    kept = std::min(kept, std::max(recorded, receiver.has.kept));
    if (!is_waited_for(receiver) && std::max(recorded, receiver.has.kept) < version_)
      awaits_record = true;
  }
  // After a failed write, the usual pause applies.
  const bool is_written =
      member_.tenure().lease().written().lease_end_ns == member_.self().lease_end_tai_ns;
  if (awaits_record && is_written) member_.tenure().renew_now();
  for (auto& [start, receiver] : receivers_) {
    if (receiver.has.kept < kept) receiver.awaited_from = std::max(receiver.awaited_from, kept + 1);
  }
  for (Source& source : sources_) {
    while (!source.unconfirmed.empty() && source.unconfirmed.front().first <= kept) {
      source.roster->confirm(source.unconfirmed.front().second);
      source.unconfirmed.pop_front();
      ++confirmations_;
    }
  }
}

void RosterSender::serve(Receiver& receiver, Nanoseconds now_ns,
                         std::vector<RosterUpdate>& updates) {
  const Nanoseconds record_end_ns = member_.self().lease_end_tai_ns;
  const RosterReceipt& has = receiver.has;
  if (has.kept == version_ && has.record_end_ns >= record_end_ns) return;
  const bool answers = receiver.has_answered && !is_late(receiver, now_ns);
  const bool has_news =
      answers && (receiver.sent < version_ || receiver.told_end_ns < record_end_ns);
  const auto repeat_ns = [&] { return kRepeatNs << std::min(receiver.repeats, kDoublingsMax); };
  const bool repeats = has_passed(receiver.sent_ns, repeat_ns(), now_ns);
  const std::uint64_t sent = repeats ? has.received : std::max(receiver.sent, has.received);
  // In a long backlog, each part waits for the receipt of the previous one.
  const bool is_held_up = !repeats && receiver.is_in_backlog && has.received < receiver.sent;
  if (repeats || (has_news && !is_held_up)) {
    // Wait only for a standby that has nearly caught up.
    const Nanoseconds end_ns = answers ? record_end_ns : kLongAgo;
    receiver.sent = sent;
    std::size_t count = 0;
    do {
      updates.push_back(update_after(receiver.sent, receiver));
      receiver.sent = updates.back().through;
    } while (!updates.back().is_last() && answers && ++count < kUpdatesAtOnce);
    receiver.is_in_backlog = !updates.back().is_last();
    if (!receiver.is_in_backlog) receiver.told_end_ns = std::max(receiver.told_end_ns, end_ns);
    updates.back().record_end_ns = receiver.told_end_ns;
    if (repeats && receiver.unanswered_since_ns != kNever) ++receiver.repeats;
    receiver.sent_ns = now_ns;
    receiver.unanswered_since_ns = std::min(receiver.unanswered_since_ns, now_ns);
  }
  wake_at_ns_ = std::min(wake_at_ns_, receiver.sent_ns + repeat_ns());
}

RosterUpdate RosterSender::update_after(std::uint64_t version, const Receiver& receiver) const {
  RosterUpdate update;
  update.from = member_.self().id;
  update.to = receiver.node;
  update.after = update.through = version;
  update.newest = version_;
  for (auto change = changes_.upper_bound(version); change != changes_.end(); ++change) {
    const RosterEntry& entry = entries_.find(change->second)->second.entry;
    if (!update.has_room_for(entry)) return update;
    update.entries.emplace_back(change->second, entry);
    update.through = change->first;
  }
  update.through = version_;
  update.slots = listed_slots();
  update.map_version = map_version_;
  update.awaited_from = receiver.awaited_from;
  return update;
}

ListedSlots RosterSender::listed_slots() const {
  ListedSlots listed{.slots = {}, .highest_epoch = kEpochEnd};
  for (const Source& source : sources_) {
    listed.slots |= source.slots.slots;
    listed.highest_epoch = std::min(listed.highest_epoch, source.slots.highest_epoch);
  }
  return listed;
}

WholeRoster RosterSender::whole() const {
  WholeRoster roster{{}, listed_slots(), map_version_};
  for (const auto& [place, each] : entries_) {
    if (!each.entry.empty()) roster.sessions.push_back(each.entry);
  }
  return roster;
}

std::size_t RosterSender::standbys() const {
  return static_cast<std::size_t>(std::ranges::count_if(receivers_, [this](const auto& each) {
    return each.second.has.record_end_ns >= member_.tenure().lease().written().lease_end_ns &&
           is_waited_for(each.second);
  }));
}

}  // namespace driftlock::cluster
