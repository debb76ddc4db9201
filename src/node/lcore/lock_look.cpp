#include "src/node/lcore/lock_look.hpp"

#include <map>
#include <set>
#include <utility>

#include "src/lock/ops/claimants.hpp"

namespace driftlock {
namespace {

// docs/protocol.md, "Opening a session".
std::uint64_t life_of(const Engine& engine, const Session& session) {
  return engine.sessions().origin(session).client_life;
}

std::uint32_t count_holders(const LockTable& locks, std::uint32_t lock) {
  std::uint32_t count = 0;
  for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) ++count;
  return count;
}

}  // namespace

class LockLook::Names {
 public:
  explicit Names(bool several_lcores) : several_lcores_(several_lcores) {}
  template <typename Claimant>
  [[nodiscard]] std::uint64_t of(const Claimant& who) {
    if (!several_lcores_) return who.session_id;
    return ids_.try_emplace({who.client_id, who.client_life}, who.session_id).first->second;
  }

 private:
  const bool several_lcores_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> ids_;
};

const char* LockLook::Entry::mode(const Holder& holder) const {
  if (permits_max != kRwPermits) return "semaphore";
  return holder.permits == kRwPermits ? "exclusive" : "shared";
}

LockLook::LockLook(std::size_t locks_max, bool waiting, LockFilter filter)
    : waiting_(waiting), filter_(std::move(filter)), filter_key_(key_of_name(filter_.key)) {
  constexpr std::size_t kTextPerLock = 256;
  entries_.reserve(locks_max);
  texts_.reserve(locks_max * kTextPerLock + kNameBytesMax);
  holders_.reserve(locks_max * kClaimsPerLock);
  if (waiting || filter_.with_queues) waiters_.reserve(locks_max * kClaimsPerLock);
}

bool LockLook::run(Engine& engine, const ClockReading& now) {
  taken_at_ = now;
  const std::uint64_t first = filter_.page.value_or(0);
  if (lcores_ < first >> 32U) cursor_ = engine.locks().locks_max();
  if (lcores_ == first >> 32U)
    cursor_ = std::max(cursor_, static_cast<std::uint32_t>(std::min<std::uint64_t>(
                                    first & UINT32_MAX, engine.locks().locks_max())));
  cursor_ = engine.visit_locks(cursor_, kRecordsPerTurn, [&](std::uint32_t lock) {
    if ((truncated_ && filter_.page) || (waiting_ && !engine.locks().has_waiters(lock))) return;
    const Match match = match_of(engine, lock);
    if (match == Match::kPerhaps) ++undecided_;
    if (match == Match::kYes && skipped_++ >= filter_.skip) copy(engine, lock, now);
  });
  if (!truncated_ && cursor_ < engine.locks().locks_max()) return false;
  cursor_ = 0;
  ++lcores_;
  return true;
}

LockLook::Match LockLook::match_of(const Engine& engine, std::uint32_t lock_index) const {
  const LockTable& locks = engine.locks();
  if (filter_.namespace_id && locks.namespace_of(lock_index) != *filter_.namespace_id)
    return Match::kNo;
  if (!filter_.visible.allow(locks.namespace_of(lock_index), Access::kWatch)) return Match::kNo;
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes;
  const std::size_t length = locks.copy_key(lock_index, bytes);
  const std::string_view key(reinterpret_cast<const char*>(bytes.data()), length);
  if (!filter_key_.empty() && !is_meant_by(key, filter_key_)) return Match::kNo;
  const std::string_view name = engine.descriptions().name_of(key);
  if (!may_begin_with(name, filter_.prefix) ||
      !(filter_.search.matches_all() || has_match(engine, lock_index, name)))
    return Match::kNo;
  return name.starts_with(filter_.prefix) ? Match::kYes : Match::kPerhaps;
}

bool LockLook::has_match(const Engine& engine, std::uint32_t lock_index,
                         std::string_view name) const {
  const LockTable& locks = engine.locks();
  const auto is_theirs = [&](std::uint32_t claim) {
    const Session& session = engine.ledger().owner_of(locks.claim(claim));
    return filter_.search.matches(name, session.client_id,
                                  engine.ledger().description_of(locks.claim(claim)), session.peer);
  };
  for (std::uint32_t i = locks.first_holder(lock_index); i != kNil; i = locks.next_holder(i)) {
    if (is_theirs(i)) return true;
  }
  for (std::uint32_t i = locks.first_waiter(lock_index); i != kNil; i = locks.next_waiter(i)) {
    if (is_theirs(i)) return true;
  }
  return false;
}

LockLook::Text LockLook::keep(std::string_view text) {
  if (text.size() > texts_.capacity() - texts_.size()) return {};
  const Text kept{static_cast<std::uint32_t>(texts_.size()),
                  static_cast<std::uint32_t>(text.size())};
  texts_ += text;
  return kept;
}

bool LockLook::has_room_for(const LockTable& locks, std::uint32_t lock_index) const {
  if (entries_.size() == entries_.capacity()) return false;
  if (!filter_.page || entries_.empty()) return true;
  return count_holders(locks, lock_index) <= holders_.capacity() - holders_.size() &&
         (waiters_.capacity() == 0 ||
          locks.waiters(lock_index) <= waiters_.capacity() - waiters_.size());
}

void LockLook::copy(const Engine& engine, std::uint32_t lock_index, const ClockReading& now) {
  const LockTable& locks = engine.locks();
  const bool fits = has_room_for(locks, lock_index);
  next_page_ = (std::uint64_t{lcores_} << 32U) + lock_index + (fits ? 1 : 0);
  if (!fits) {
    truncated_ = true;
    return;
  }
  const LockRecord& lock = locks.lock(lock_index);
  Entry& entry = entries_.emplace_back();
  entry.key_length = locks.copy_key(lock_index, entry.key);
  entry.namespace_id = locks.namespace_of(lock_index);
  const std::string_view key(reinterpret_cast<const char*>(entry.key.data()), entry.key_length);
  const std::string_view name = engine.descriptions().name_of(key);
  if (name.size() > key.size()) entry.full_name = keep(name);
  entry.permits_max = lock.permits_max;
  entry.lcore = lcores_;
  entry.waiters = locks.waiters(lock_index);
  entry.holders = count_holders(locks, lock_index);
  const auto now_us = static_cast<std::uint32_t>(now.tai.middle() / kMicrosecond);
  copy_holders(engine, lock_index, now_us);
  if (waiters_.capacity() != 0) copy_waiters(engine, lock_index, now_us);
}

void LockLook::copy_holders(const Engine& engine, std::uint32_t lock_index, std::uint32_t now_us) {
  const LockTable& locks = engine.locks();
  Entry& entry = entries_.back();
  entry.holder_first = holders_.size();
  for (std::uint32_t at = locks.first_holder(lock_index); at != kNil; at = locks.next_holder(at)) {
    if (holders_.size() == holders_.capacity()) {
      truncated_ = true;
      break;
    }
    const Claim& claim = locks.claim(at);
    const Session& session = engine.ledger().owner_of(claim);
    const KeptHold* const stored = engine.ledger().kept.find(claim.token);
    holders_.push_back({.client_id = session.client_id,
                        .session_id = session.id,
                        .client_life = life_of(engine, session),
                        .token = claim.token,
                        .lease_end_ns = session.lease_end_ns,
                        .held_us = claim.since_us == 0 ? 0 : now_us - claim.since_us,
                        .permits = claim.permits,
                        .kind = kind_of(claim),
                        .address = session.peer,
                        .description = keep(engine.ledger().description_of(claim)),
                        .kept_until_ns = stored != nullptr ? stored->stored.until_ns : 0,
                        .is_suspended = stored != nullptr && stored->is_suspended(),
                        .priority = engine.ledger().priority_of(at)});
  }
  entry.holder_count = holders_.size() - entry.holder_first;
}

void LockLook::copy_waiters(const Engine& engine, std::uint32_t lock_index, std::uint32_t now_us) {
  const LockTable& locks = engine.locks();
  Entry& entry = entries_.back();
  entry.waiter_first = waiters_.size();
  std::uint32_t at = locks.first_waiter(lock_index);
  while (at != kNil) {
    if (waiters_.size() == waiters_.capacity()) {
      truncated_ = true;
      break;
    }
    const Claim& claim = locks.claim(at);
    const Session& session = engine.sessions().at(claim.session);
    waiters_.push_back(
        {.client_id = session.client_id,
         .session_id = session.id,
         .client_life = life_of(engine, session),
         .waited_us = now_us - claim.since_us,
         .address = session.peer,
         .description = keep(engine.descriptions().of_session(claim.session, session.id)),
         .priority = engine.ledger().priority_of(at)});
    at = locks.next_waiter(at);
  }
  entry.waiter_count = waiters_.size() - entry.waiter_first;
}

template <typename Name>
std::vector<WaitEdge> LockLook::edges_by(const Name& name_of_claimant) const {
  std::vector<WaitEdge> edges;
  for (std::size_t lock = 0; lock < entries_.size(); ++lock) {
    const Entry& entry = entries_[lock];
    // A client counts at its first place. Its threads before and behind another one are no cycle.
    std::set<std::uint64_t> queued;
    std::optional<std::uint64_t> last;
    // The first place of an exclusive holder is its hold, even if its other threads wait.
    if (entry.holder_count == 1 && holders_[entry.holder_first].permits == entry.permits_max)
      queued.insert(name_of_claimant(holders_[entry.holder_first]));
    for (std::size_t i = 0; i < entry.waiter_count; ++i) {
      const Waiter& waiter = waiters_[entry.waiter_first + i];
      WaitEdge edge{.waiter = name_of_claimant(waiter),
                    .blocker = 0,
                    .lock = static_cast<std::uint32_t>(lock),
                    .waited_ms = waiter.waited_us / 1000};
      if (!queued.insert(edge.waiter).second) continue;
      if (const std::optional<std::uint64_t> before = std::exchange(last, edge.waiter)) {
        edge.blocker = *before;
        edges.push_back(edge);
        continue;
      }
      for (std::size_t h = 0; h < entry.holder_count; ++h) {
        edge.blocker = name_of_claimant(holders_[entry.holder_first + h]);
        // Who waits for the rest of a lock that it holds itself waits for the others.
        if (edge.blocker != edge.waiter) edges.push_back(edge);
      }
    }
  }
  return edges;
}

std::vector<WaitEdge> LockLook::wait_edges() const {
  Names names(lcores_ > 1);
  return edges_by([&names](const auto& who) { return names.of(who); });
}

std::vector<WaitEdge> LockLook::wait_edges_of_clients() const {
  return edges_by([](const auto& who) { return who.client_life + who.client_id; });
}

}  // namespace driftlock
