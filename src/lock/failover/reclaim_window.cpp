#include "src/lock/failover/reclaim_window.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace driftlock {
namespace {

constexpr int kSlotBits = std::countr_zero(kSlotCount);

std::uint32_t place_of(LockPrint lock) {
  return std::rotr(lock, kSlotBits);
}

constexpr auto kByClient = [](const auto& each) {
  return std::pair(each.client_id, each.client_life);
};

}  // namespace

ReclaimWindow::ReclaimWindow(std::uint32_t map_version, const Epochs& epochs,
                             std::span<const RosterEntry> sessions)
    : map_version_(map_version), epochs_(epochs) {
  std::vector<const RosterEntry*> sorted;
  for (const RosterEntry& entry : sessions) sorted.push_back(&entry);
  std::ranges::sort(sorted, {}, [](const RosterEntry* entry) { return kByClient(entry->lease); });
  for (const RosterEntry* entry : sorted) {
    const auto session = static_cast<std::uint32_t>(sessions_.size());
    sessions_.push_back({entry->lease.client_id, entry->lease.client_life, entry->lease.until_ns,
                         entry->namespaces});
    if (entry->lease.any_lock && entry->namespaces.empty())
      busy_[kAllNamespaces].push_back(session);
    for (const std::uint16_t space : entry->namespaces) {
      if (entry->lease.any_lock) busy_[space].push_back(session);
    }
    for (const LockPrint lock : entry->locks) {
      if (epochs[slot_of(lock)] != 0) holds_.push_back({place_of(lock), session});
    }
    const bool has_hold = !holds_.empty() && holds_.back().session == session;
    if (has_hold || entry->lease.any_lock) holders_.push_back(session);
  }
  std::ranges::sort(holds_, {}, &Hold::place);
  const auto end_of = [this](std::uint32_t each) { return sessions_[each].until_ns; };
  for (auto& [space, busy] : busy_) std::ranges::sort(busy, {}, end_of);
  std::ranges::sort(holders_, {}, end_of);
}

void ReclaimWindow::take(const ReclaimsComplete& word) {
  if (word.map_version < map_version_ || word.client_life == 0 || word.client_life == kStandInLife)
    return;
  auto session = std::ranges::lower_bound(sessions_, kByClient(word), {}, kByClient);
  for (; session != sessions_.end() && kByClient(*session) == kByClient(word); ++session) {
    session->until_ns = kLongAgo;
  }
  const auto drop_returned = [this](std::vector<std::uint32_t>& sessions) {
    while (!sessions.empty() && last_end(sessions) == kLongAgo) sessions.pop_back();
  };
  for (auto& [space, busy] : busy_) drop_returned(busy);
  drop_returned(holders_);
}

bool ReclaimWindow::keeps(LockPrint lock, std::uint16_t namespace_id,
                          Nanoseconds earliest_ns) const {
  for (const std::uint32_t space : {kAllNamespaces, std::uint32_t{namespace_id}}) {
    const auto busy = busy_.find(space);
    if (busy != busy_.end() && last_end(busy->second) >= earliest_ns) return true;
  }
  return is_held(place_of(lock), place_of(lock), earliest_ns);
}

// Peers do not tell the namespaces of listed locks. Then only the rights of the key limit them.
bool ReclaimWindow::concerns(const LockInterest& question, const Keyring& keyring,
                             Nanoseconds earliest_ns) const {
  return std::ranges::any_of(holders_, [&](std::uint32_t index) {
    const Awaited& each = sessions_[index];
    if (each.until_ns < earliest_ns ||
        question.client_id.value_or(each.client_id) != each.client_id)
      return false;
    if (!question.namespace_id) return true;
    if (!each.namespaces.empty())
      return std::ranges::contains(each.namespaces, *question.namespace_id);
    return keyring.find(each.client_id) == nullptr ||
           keyring.allows(each.client_id, *question.namespace_id, Access::kRead);
  });
}

bool ReclaimWindow::reserves_slot(std::uint16_t slot, Nanoseconds earliest_ns) const {
  return any_lock_until() >= earliest_ns ||
         is_held(place_of(slot), place_of(slot) | (~std::uint32_t{0} >> kSlotBits), earliest_ns);
}

Nanoseconds ReclaimWindow::any_lock_until() const {
  Nanoseconds until_ns = kLongAgo;
  for (const auto& [space, busy] : busy_) until_ns = std::max(until_ns, last_end(busy));
  return until_ns;
}

bool ReclaimWindow::is_held(std::uint32_t first, std::uint32_t last,
                            Nanoseconds earliest_ns) const {
  const auto is_awaited = [&](std::uint32_t each) {
    return sessions_[each].until_ns >= earliest_ns;
  };
  const auto from = std::ranges::lower_bound(holds_, first, {}, &Hold::place);
  const auto to = std::ranges::upper_bound(holds_, last, {}, &Hold::place);
  return std::any_of(from, to, [&](const Hold& hold) { return is_awaited(hold.session); });
}

void ReclaimWindows::open(std::unique_ptr<ReclaimWindow>& window, std::uint32_t sessions_used) {
  for (std::size_t i = 0; i < std::min<std::size_t>(sessions_used, words_.size()); ++i) {
    window->take(words_[i]);
  }
  for (const ReclaimsComplete& death : deaths_) window->take(death);
  windows_[opened_++ % windows_.size()].swap(window);
}

void ReclaimWindows::take(std::uint32_t session, const ReclaimsComplete& word) {
  if (!words_.empty() && word.map_version != 0) words_[session] = word;
  tell_windows(word);
}

void ReclaimWindows::take_death(std::uint64_t client_id, std::uint64_t client_life) {
  const ReclaimsComplete word{client_id, client_life, ~std::uint32_t{0}};
  if (!deaths_.empty()) deaths_[died_++ % deaths_.size()] = word;
  tell_windows(word);
}

void ReclaimWindows::tell_windows(const ReclaimsComplete& word) {
  for (const auto& window : windows_) {
    if (window != nullptr) window->take(word);
  }
}

const ReclaimWindow* ReclaimWindows::of(std::uint16_t slot, std::uint32_t epoch) const {
  for (const auto& window : windows_) {
    if (window != nullptr && window->is_of(slot, epoch)) return window.get();
  }
  return nullptr;
}

}  // namespace driftlock
