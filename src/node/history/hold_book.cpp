#include "src/node/history/hold_book.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::size_t kGapsMax = 16;

std::uint64_t hash_of(const HoldRecord& hold) {
  const auto* key = reinterpret_cast<const std::uint8_t*>(hold.key.data());
  return LockTable::hash_under(0, {hold.namespace_id, {key, hold.key.size()}});
}

Nanoseconds length_of(const HoldRecord& hold) {
  return instant_of(hold.ended) - instant_of(hold.began);
}

// Searches from both ends: a reader is either nearly up to date, or so far behind that the row has
// dropped its place.
template <typename Row>
auto first_changed_after(std::uint64_t change, const Row& row) {
  auto front = row.begin();
  for (auto back = row.end(); front != back && front->change <= change; ++front, --back) {
    if (std::prev(back)->change <= change) return back;
  }
  return front;
}

}  // namespace

bool HoldQuery::matches(const HoldRecord& hold) const {
  return is_failed_wait(hold.step) == of_waits && (key.empty() || is_meant_by(hold.key, key)) &&
         visible.allow(hold.namespace_id, Access::kWatch) &&
         namespace_id.value_or(hold.namespace_id) == hold.namespace_id &&
         search.matches(hold.key, hold.owner->client_id, hold.owner->description,
                        hold.owner->address);
}

bool HoldQuery::stands_alone(const HoldRecord& hold) const {
  return hold.step == HoldStep::kReleased && !hold.has_travelled() &&
         hold.ended.latest >= time.earliest;
}

bool HoldQuery::is_too_old(const HoldRecord& hold) const {
  return instant_of(hold.began) < enough_since_ns && stands_alone(hold);
}

HoldBook::Shelf HoldBook::shelf_for(const HoldRecord& hold) {
  if (!is_end(hold.step)) return kLasting;
  return hold.is_short() ? kShort : kNotable;
}

const HoldRecord* HoldBook::find(const HoldRecord& hold) const {
  const Place* found = by_hold_.find(hash_of(hold) + hold.token);
  return found == nullptr ? nullptr : &(*found)->hold;
}

void HoldBook::prefetch(const HoldEvent& event) const {
  const std::uint64_t lock_hash = LockTable::hash_under(0, {event.name.namespace_id, event.key()});
  by_hold_.prefetch(lock_hash + event.token);
  if (is_end(event.step)) runs_.prefetch(lock_hash);
}

void HoldBook::note(HoldRecord& hold) {
  bool is_copied = false;
  const std::uint64_t lock_hash = hash_of(hold);
  if (const Place* known = by_hold_.find(lock_hash + hold.token)) {
    const HoldRecord& before = (*known)->hold;
    hold.inherit(before);
    if (is_end(hold.step)) {
      hold.mode = before.mode;
      hold.arrived_ns = before.arrived_ns;
    }
    is_copied = (*known)->is_copied;
    erase(*known);
  }
  const Shelf shelf = shelf_for(hold);
  if (is_failed_wait(hold.step)) return put(hold, lock_hash, shelf);
  // A copy that has the beginning must get the end, under the same token.
  const bool may_run = shelf == kShort && !is_copied && length_of(hold) < kRunHoldNs;
  if (!may_run || !extends_run(hold, lock_hash)) put(hold, lock_hash, shelf);
  if (shelf == kLasting) return;
  Holds& row = row_of(hold, shelf);
  row.back().is_copied = is_copied;
  if (may_run) {
    runs_.set(lock_hash, std::prev(row.end()));
  } else {
    runs_.erase(lock_hash);
  }
}

bool HoldBook::extends_run(const HoldRecord& hold, std::uint64_t lock_hash) {
  const Place* found = runs_.find(lock_hash);
  if (found == nullptr) return false;
  Holds& row = row_of((*found)->hold, kShort);
  // Programs tend to take their locks in the same order as last time.
  if (const auto next = std::next(*found); next != row.end()) prefetch_node(*next);
  HoldRecord& run = (*found)->hold;
  if (run.owner->session_id != hold.owner->session_id || run.mode != hold.mode ||
      run.namespace_id != hold.namespace_id || hold.token < run.last_token ||
      run.count == UINT32_MAX || instant_of(hold.began) - instant_of(run.ended) >= kRunPauseNs) {
    return false;
  }
  ++run.count;
  run.last_token = hold.token;
  run.ended = hold.ended;
  run.waited_us = std::max(run.waited_us, hold.waited_us);
  (*found)->change = ++changes_;
  row.splice(row.end(), row, *found);
  return true;
}

std::vector<const HoldBook::Holds*> HoldBook::rows() const {
  std::vector<const Holds*> all;
  for (const Rows& shelf : shelves_) {
    for (const auto& [id, row] : shelf.by_namespace) all.push_back(&row);
  }
  return all;
}

// With many namespaces, one search serves for many drops.
HoldBook::Holds& HoldBook::longest_row(Shelf shelf) {
  Rows& rows = shelves_[shelf];
  if (rows.drops++ % (rows.by_namespace.size() / 8 + 1) == 0 || rows.longest->empty()) {
    rows.longest = &std::ranges::max_element(rows.by_namespace, {}, [](const auto& each) {
                      return each.second.size();
                    })->second;
  }
  return *rows.longest;
}

void HoldBook::put(HoldRecord hold, std::uint64_t lock_hash, Shelf shelf) {
  const std::uint64_t hash = lock_hash + hold.token;
  if (const Place* known = by_hold_.find(hash)) erase(*known);
  Holds& holds = row_of(hold, shelf);
  if (shelves_[shelf].size >= holds_max_) {
    Holds& longest = longest_row(shelf);
    if (shelf == kLasting) {
      const bool gives_way = longest.size() > holds.size() + 1;
      const Nanoseconds arrived_ns = (gives_way ? longest.front().hold : hold).arrived_ns;
      note_gap(HistoryGap::Cause::kOverload, {arrived_ns, arrived_ns});
      if (!gives_way) return;
    } else {
      const Interval& end = longest.front().hold.ended;
      note_gap(shelf == kShort ? HistoryGap::Cause::kShortGone : HistoryGap::Cause::kAllGone,
               {kLongAgo, end.latest == kNever ? known_until_ns_ : end.latest});
    }
    erase(longest.begin());
  }
  ++shelves_[shelf].size;
  by_hold_.set(hash, holds.insert(holds.end(), {std::move(hold), lock_hash, shelf, ++changes_}));
}

void HoldBook::erase(Place place) {
  by_hold_.erase(place->lock_hash + place->hold.token);
  if (place->shelf == kShort) {
    const Place* run = runs_.find(place->lock_hash);
    if (run != nullptr && *run == place) runs_.erase(place->lock_hash);
  }
  --shelves_[place->shelf].size;
  row_of(place->hold, place->shelf).erase(place);
}

// Gaps that are close together become one, and so do the oldest if there are too many.
void HoldBook::note_gap(HistoryGap::Cause cause, const Interval& time) {
  const auto widen = [](Interval& gap, const Interval& by) {
    gap = {std::min(gap.earliest, by.earliest), std::max(gap.latest, by.latest)};
  };
  for (HistoryGap& gap : gaps_) {
    if (gap.cause == cause &&
        time.overlaps({gap.time.earliest, saturating_add(gap.time.latest, kSecond)}))
      return widen(gap.time, time);
  }
  gaps_.push_back({cause, time});
  const auto first = std::ranges::find(gaps_, cause, &HistoryGap::cause);
  const auto second = std::ranges::find(first + 1, gaps_.end(), cause, &HistoryGap::cause);
  if (gaps_.size() <= kGapsMax || second == gaps_.end()) return;
  widen(first->time, second->time);
  gaps_.erase(second);
}

void HoldBook::inherit(const HoldRecord& earlier) {
  const HoldRecord* own = find(earlier);
  if (own == nullptr || own->has_grant || !earlier.has_grant || is_end(own->step)) return;
  HoldRecord hold = *own;
  hold.inherit(earlier);
  put(std::move(hold), hash_of(earlier), kLasting);
  row_of(earlier, kLasting).back().is_copied = true;
}

std::vector<HoldRecord> HoldBook::lasting() const {
  std::vector<HoldRecord> holds;
  for (const auto& [id, row] : shelves_[kLasting].by_namespace) {
    for (const Shelved& each : row) holds.push_back(each.hold);
  }
  return holds;
}

// Two kinds of holds that ended before the query's time are selected too, because they end another
// node's record: one that came from that node, and the last one of a lock that the query names.
HoldExcerpt HoldBook::select(const HoldQuery& query) const {
  std::vector<const HoldRecord*> found;
  const HoldRecord* last_before = nullptr;
  for (const Holds* row : rows()) {
    for (const Shelved& each : *row) {
      const HoldRecord& hold = each.hold;
      if (hold.began.earliest > query.time.latest || query.is_too_old(hold) || !query.matches(hold))
        continue;
      if (hold.has_travelled() || hold.ended.latest >= query.time.earliest) {
        found.push_back(&hold);
      } else if (!query.key.empty() &&
                 (last_before == nullptr || hold.token > last_before->token)) {
        last_before = &hold;
      }
    }
  }
  const auto is_wanted = [&query](const HoldRecord* hold) {
    return hold->ended.latest >= query.time.earliest;
  };
  std::ranges::sort(found, std::greater(), [&](const HoldRecord* hold) {
    return std::pair(is_wanted(hold), hold->began.earliest);
  });
  HoldExcerpt excerpt{.is_truncated = found.size() > query.limit && is_wanted(found[query.limit]),
                      .known_until_ns = known_until_ns_,
                      .gaps = gaps_,
                      .holds = {}};
  found.resize(std::min(found.size(), query.limit));
  if (last_before != nullptr) found.push_back(last_before);
  for (const HoldRecord* hold : found) excerpt.holds.push_back(*hold);
  return excerpt;
}

HoldExcerpt HoldBook::changes_after(std::uint64_t change, std::size_t count_max) {
  std::vector<const Shelved*> changed;
  for (const Holds* row : rows()) {
    const auto sorted = std::ssize(changed);
    std::size_t needed = 0;
    for (auto each = first_changed_after(change, *row); each != row->end() && needed <= count_max;
         ++each) {
      changed.push_back(&*each);
      needed += each->shelf != kShort ? 1 : 0;
    }
    std::ranges::inplace_merge(changed, changed.begin() + sorted, {}, &Shelved::change);
  }
  HoldExcerpt excerpt{
      .last_change = change, .known_until_ns = known_until_ns_, .gaps = gaps_, .holds = {}};
  Interval skipped{kNever, kLongAgo};
  std::size_t needed = 0;
  std::size_t optional = 0;
  for (const Shelved* each : changed) {
    const bool is_needed = each->shelf != kShort || each->is_copied;
    excerpt.is_truncated = is_needed && ++needed > count_max;
    if (excerpt.is_truncated) break;
    excerpt.last_change = each->change;
    if (is_needed || ++optional <= count_max) {
      each->is_copied = each->is_copied || each->shelf == kLasting;
      excerpt.holds.push_back(each->hold);
    } else {
      skipped = {std::min(skipped.earliest, each->hold.began.earliest), known_until_ns_};
    }
  }
  if (optional > count_max) excerpt.gaps.push_back({HistoryGap::Cause::kOverload, skipped});
  return excerpt;
}

void HoldBook::copy(const HoldExcerpt& changes) {
  if (!changes.is_truncated) known_until_ns_ = changes.known_until_ns;
  for (const HoldRecord& hold : changes.holds) put(hold, hash_of(hold), shelf_for(hold));
  for (const HistoryGap& gap : changes.gaps) note_gap(gap.cause, gap.time);
}

}  // namespace driftlock
