// Monitor: what must be true of priorities, yields, switch-overs and pools.
#include <algorithm>

#include "src/lock/yields.hpp"
#include "tests/sim/simulator/keys.hpp"
#include "tests/sim/simulator/monitor.hpp"

namespace driftlock::sim {
namespace {

// The node times it by `latest`, which moves ahead when its bound widens.
constexpr Nanoseconds kSettleSlackNs = 2 * kSecond;

const wire::AcquireRequest& acquire_in(const wire::Request& request) {
  return wire::as<wire::AcquireRequest>(request);
}

}  // namespace

std::uint8_t Monitor::priority_of(const Asked& asked) {
  return asked.request.op == wire::Op::kAcquire ? wire::priority_of(acquire_in(asked.request)) : 0;
}

void Monitor::note_rank(Asked& asked, std::span<const std::uint8_t> records) {
  wire::Request& request = asked.request;
  if (!wire::acquires_one(request.op)) return;
  Key& key = key_of(request.key_bytes(), request.namespace_id);
  if (request.op == wire::Op::kAcquireItem) {
    const auto more = wire::load<wire::More>(records.data() + wire::kRecordBytes);
    request.op = wire::Op::kAcquire;
    wire::as<wire::AcquireRequest>(request).standing = more.body.front();
    asked.items = as_text(std::span(more.body).subspan(1));
    asked.pool = &key;
  }
  if (priority_of(asked) != 0) ++key.passes_left;
  if ((request.flags & wire::kAsksYield) != 0) key.yield_askers.push_back(&asked);
  // A waiter that returns to its place may delay the turn of an overdue one.
  for (auto& [arrival, waiter] : key.waiting)
    waiter->ahead += (request.flags & wire::kWaitedBefore) != 0 ? 2 : 0;
}

void Monitor::see_item(Asked& asked, const wire::Reply& reply) {
  const auto& granted = wire::as<wire::ItemReply>(reply);
  const KeyText item = ItemList(asked.items).at(granted.item);
  const ItemKey key{asked.pool->name, item.view(), granted.suffix};
  if (item.view().empty() ||
      key.suffix != suffix_of_item({kWaitNamespace, asked.request.key_bytes()}, key.item))
    return events_.violate("pool", "no listed item: " + describe(asked.session, asked.request));
  asked.members.front().key = &key_of(key.text().bytes(), kWaitNamespace);
  ++totals_.items;
}

void Monitor::choose_a_waiter(std::uint64_t random,
                              const std::function<bool(const LockKey&, std::uint64_t)>& choose) {
  if (keys_.empty()) return;
  Key& key = std::next(keys_.begin(), static_cast<std::ptrdiff_t>(random % keys_.size()))->second;
  if (key.waiting.empty()) return;
  const Asked& last = *key.waiting.rbegin()->second;
  if (!choose({last.request.namespace_id, last.request.key_bytes()}, last.session)) return;
  key.once_chosen.insert(last.session);
  // The engine chooses a session's first wait. If that is a parked one, no datagram tells its end.
  const bool is_parked_too = std::ranges::any_of(places_, [&](const auto& entry) {
    const Asked* const parked = entry.second;
    return parked != nullptr && parked->session == last.session &&
           parked->members.front().key == &key;
  });
  key.chosen = is_parked_too ? 0 : last.session;
  for (auto& [arrival, waiter] : key.waiting) waiter->ahead += 2;
  ++totals_.switch_overs;
}

// The engine chooses a session's first wait, which may have come to the item from its pool.
void Monitor::end_choice_at_items(std::uint64_t session, const Key& pool) {
  for (auto& [name, key] : keys_) {
    const std::optional<ItemKey> item = ItemKey::parse(key.name);
    if (key.chosen == session && item && item->pool == pool.name) key.chosen = 0;
  }
}

void Monitor::check_priorities(const Granted& granted) {
  const Asked& asked = *granted.asked;
  Key& key = *granted.member->key;
  // A group is told of a lock some time after it got it. A try may wait for an early grant to end.
  if (asked.request.op != wire::Op::kAcquire || acquire_in(asked.request).wait_ns == 0) return;
  const auto violate = [&](const char* check, const Asked& waiter) {
    events_.violate(check, "granted " + describe(granted.session, asked.request) + " before " +
                               describe(waiter.session, waiter.request));
  };
  const Asked* higher = nullptr;
  for (const auto& [arrival, waiter] : key.waiting) {
    if (arrival > arrivals_before_turn_ || may_be_passed(*waiter, asked)) continue;
    if (waiter->session == key.chosen) return violate("switch-over", *waiter);
    if (priority_of(*waiter) > priority_of(asked)) higher = waiter;
    if (priority_of(*waiter) >= priority_of(asked) || arrival > asked.arrival) continue;
    ++totals_.passes;
    if (priority_of(*waiter) == 0 && !wire::stands_by(acquire_in(waiter->request)) &&
        ++waiter->passed > Ranks::kPassesMax * (waiter->ahead + 2))
      return violate("starved", *waiter);
  }
  if (higher == nullptr) return;
  if (key.passes_left < Ranks::kPassesMax || wire::stands_by(acquire_in(asked.request)))
    return violate("priority", *higher);
  key.passes_left -= Ranks::kPassesMax;
}

// A waiter that was passed may have been given another item, whose grant waits for the disk.
void Monitor::check_pool_order(const Granted& granted) {
  const Asked& asked = *granted.asked;
  const auto lists = [](const Asked& waiter, const Key& item) {
    const auto key = ItemKey::parse(item.name);
    return key && ItemList(waiter.items).index_of(key->item);
  };
  for (const auto& [arrival, waiter] : asked.pool->waiting) {
    const auto may_be_its_item = [&](const auto& entry) {
      const Key& item = entry.second;
      return &item != granted.member->key && lists(*waiter, item) &&
             std::ranges::none_of(item.stakes,
                                  [&](const auto& its) { return is_live(its.second); });
    };
    const bool has_seen_all_items =
        std::ranges::count_if(keys_, [&](const auto& entry) {
          return lists(*waiter, entry.second);
        }) == static_cast<std::ptrdiff_t>(ItemList(waiter->items).size());
    if (lists(*waiter, *granted.member->key) && is_before(*waiter, asked) && has_seen_all_items &&
        std::ranges::none_of(keys_, may_be_its_item)) {
      return events_.violate("pool", "granted " + describe(granted.session, asked.request) +
                                         " before " + describe(waiter->session, waiter->request));
    }
  }
}

void Monitor::check_yield(std::uint64_t session, std::uint64_t token) {
  if (gives_way_.contains(session)) return;  // the predictor may have asked
  for (auto& [name, key] : keys_) {
    const auto stake = key.stakes.find(token);
    if (stake == key.stakes.end() || stake->second.session != session) continue;
    const auto is_cause = [&](const Asked* asker) {
      const bool waits = !asker->final || asker->answer.status == wire::Status::kParked ||
                         asker->answered_ns == events_.now_ns();
      const bool has_settled =
          !wire::stands_by(acquire_in(asker->request)) || clock_set_ ||
          events_.now_ns() + kSettleSlackNs >= asker->queued_ns + Yields::kSettle.count();
      return waits && has_settled && priority_of(*asker) > stake->second.priority;
    };
    ++totals_.yields;
    if (std::ranges::any_of(key.yield_askers, is_cause)) return;
    const auto item = ItemKey::parse(key.name);
    const auto pool = item ? keys_.find(std::string(item->pool) + name.back()) : keys_.end();
    if (pool != keys_.end() && std::ranges::any_of(pool->second.yield_askers, is_cause)) return;
    return events_.violate("yield", "the holder of " + key.name + " is asked to yield for nobody");
  }
}

}  // namespace driftlock::sim
