#include "src/lock/failover/roster.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::uint32_t kRecordsPerTurn = 512;  // sessions and claims that a scan reads
constexpr std::uint32_t kNewsPerTurn = 16;
constexpr std::uint8_t kWakesMax = 8;  // then a session's names stay for 2 << 8 scans

bool may_hold(const Session& session) {
  return session.state == SessionState::kActive || session.state == SessionState::kDelayed;
}

bool is_renewed(const Session& session) {
  return session.state == SessionState::kActive && session.has_client();
}

std::uint64_t mixed(std::uint64_t value) {
  value = (value + 1) * 0x9E3779B97F4A7C15ULL;
  return (value ^ (value >> 32)) * 0xD6E8FEB86659FD93ULL;
}

// A single node has news only of its long sessions.
std::size_t room_for_news(const EngineOptions& options) {
  const std::size_t most = options.has_standby ? 256 : options.roster_copy != nullptr ? 64 : 1;
  return std::min<std::size_t>(most, options.sessions.sessions_max / 8 + 1);
}

}  // namespace

Roster::Roster(const EngineOptions& options, const Ledger& ledger,
               std::pmr::memory_resource* memory)
    : ledger_(ledger),
      copy_(options.roster_copy),
      is_kept_(options.has_standby || copy_ != nullptr),
      due_(is_kept_ ? options.sessions.sessions_max : 0, memory),
      news_(room_for_news(options)) {
  DRIFTLOCK_ASSERT(copy_ == nullptr || !options.has_peers);
  lines_.reserve(due_.size());
}

void Roster::carry(const FormerRoster& former) {
  DRIFTLOCK_ASSERT(copy_ != nullptr);
  if (former.sessions.size() + former.carried.size() <= due_.size()) copy_->carry(former);
}

void Roster::session_began(std::uint32_t session, bool is_fixed) {
  if (!is_kept_) return;
  if (session >= lines_.size()) lines_.resize(session + 1);
  Line& line = lines_[session];
  line.begin_list(Scope::kNames);
  line.wakes = 0;
  line.digest = 0;
  line.is_fixed = is_fixed;
  line.term_us = line.next_term_us = ledger_.sessions.at(session).term_us;
}

void Roster::take_confirmation(Line& line) const {
  if (!is_told(line)) return;
  line.confirmed = line.count;
  line.term_us = line.next_term_us;
}

[[gnu::noinline]] bool Roster::ask(std::uint32_t session, std::uint64_t key_hash,
                                   const LockKey& name) {
  Line& line = lines_[session];
  take_confirmation(line);
  if (line.count == kAskedMax && !line.has(line.key_of(key_hash, name))) {
    // If a change costs no wait, a session that asks for new names slowly can stay exact.
    if (!line.must_wait && line.was_scanned && line.scope == Scope::kNames &&
        !has_many_claims(session)) {
      line.begin_list(Scope::kNames);
    } else {
      widen(session);
    }
    if (line.count == kAskedMax) widen(session);
    if (line.has(line.key_of(key_hash, name))) make_due(session);
  }
  const std::uint64_t key = line.key_of(key_hash, name);
  if (!line.has(key)) {
    const bool wakes = line.count == 0 && line.scope == Scope::kNames;
    line.prints[line.count] = print_of(name);
    line.spaces[line.count] = name.namespace_id;
    line.asked[line.count++] = key;
    if (line.next_term_us == 0) line.next_term_us = ledger_.sessions.at(session).term_us;
    make_due(session);
    if (wakes && line.must_wait && line.wakes < kWakesMax) ++line.wakes;
  }
  take_confirmation(line);
  return line.confirmed == line.count;
}

// Too many to list them together with a new round of names.
bool Roster::has_many_claims(std::uint32_t session) const {
  const LockTable& locks = ledger_.locks;
  std::uint32_t claim = locks.last_of_session(ledger_.sessions.at(session).claims);
  for (std::size_t left = kListedLocksMax - kAskedMax; claim != kNil && left != 0; --left)
    claim = locks.next_of_session(claim);
  return claim != kNil;
}

// Adds the namespaces of all its claims. If they are too many, it lists none, which means all.
void Roster::list_namespaces(SessionNews& news) const {
  const LockTable& locks = ledger_.locks;
  for (std::uint32_t claim = locks.last_of_session(ledger_.sessions.at(news.session).claims);
       claim != kNil; claim = locks.next_of_session(claim)) {
    if (news.add_namespace(locks.namespace_of(locks.lock_of(claim)))) continue;
    news.namespace_count = 0;
    return;
  }
}

// Replaces the session's names by the namespaces of its claims, or its namespaces by all. It reads
// all claims once: a session with many claims does not go back to names.
void Roster::widen(std::uint32_t session) {
  Line& line = lines_[session];
  if (line.scope == Scope::kNames) {
    SessionNews found{.session = session, .lease = {}};
    list_namespaces(found);
    line.begin_list(Scope::kNamespaces);
    for (const std::uint16_t space : std::span(found.namespaces).first(found.namespace_count))
      line.asked[line.count++] = space;
    if (line.count != 0 || ledger_.sessions.at(session).claims.empty()) return;
  }
  line.begin_list(Scope::kAll);
  line.asked[line.count++] = 0;
}

std::uint32_t Roster::allow_term(std::uint32_t session, std::uint32_t term_us) {
  if (!is_kept_) return term_us;
  Line& line = lines_[session];
  if (term_us > line.next_term_us && line.next_term_us != 0) {
    take_confirmation(line);
    line.next_term_us = term_us;
    if (line.count == 0 && ledger_.sessions.at(session).claims.empty()) {
      line.term_us = term_us;  // reported with the session's next lock
    } else {
      make_due(session);
    }
  }
  take_confirmation(line);
  return std::min(term_us, line.term_us != 0 ? line.term_us : ledger_.sessions.at(session).term_us);
}

bool Roster::renews_long(const Session& session) const {
  if (copy_ == nullptr) return false;
  const Line& line = lines_[SessionTable::index_of(session)];
  return (is_told(line) ? line.next_term_us : line.term_us) != 0 &&
         is_long({.term_ns = session.term_ns() + session.lock_delay_ms * kMillisecond});
}

bool Roster::is_long(const ListedLease& lease) const {
  const Nanoseconds usual_ns = ledger_.options.term_default_ns + kLongFromNs;
  // The last turn may be a moment older than the lease.
  return lease.term_ns > usual_ns || lease.until_ns > now_.latest + usual_ns + kScanNs;
}

void Roster::make_due(std::uint32_t session) {
  Line& line = lines_[session];
  line.must_wait = true;
  if (copy_ != nullptr) {
    const SessionNews news = describe(session);
    copy_->put(news, now_.earliest);
    line.is_listed = !news.empty();
    line.must_wait = line.is_listed && is_long(news.lease);
    if (!line.must_wait && !line.is_in_news) return;
  }
  if (std::exchange(line.is_due, true)) return;
  due_[(due_first_ + due_count_++) % due_.size()] = session;
}

void Roster::follow(const Duties* before, const Duties& after) {
  if (!is_kept_) return;
  std::uint32_t highest_epoch = 0;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    const SlotDuty& duty = after.slots[slot];
    highest_epoch = std::max(highest_epoch, duty.epoch);
    const bool served = duty.state != DutyState::kForeign;
    const bool kept = served && before != nullptr && before->slots[slot].epoch == duty.epoch;
    if (!kept) candidates_.slots.reset(slot);
    if (!kept && served && duty.handed_over) hurry();
    unsettled_[slot] = served && !candidates_.slots[slot];
  }
  listed_.slots &= candidates_.slots;
  listed_.highest_epoch = candidates_.highest_epoch = highest_epoch;
  tell_slots();
}

void Roster::work() {
  for (std::uint32_t read = 0; scanning_ && read < kRecordsPerTurn; ++cursor_) {
    if (cursor_ >= lines_.size()) break;
    read += scan(cursor_);
  }
  tell_due();
  if (!scanning_ || cursor_ < lines_.size() || (due_count_ != 0 && copy_ == nullptr)) return;
  scanning_ = false;
  cursor_ = 0;
  if (listed_ == candidates_) return;
  listed_ = candidates_;
  tell_slots();
  tell_due();
}

// Returns how many records it has read.
std::uint32_t Roster::scan(std::uint32_t index) {
  const Session& session = ledger_.sessions.at(index);
  Line& line = lines_[index];
  if (!may_hold(session)) return 1;
  take_confirmation(line);
  line.was_scanned = true;
  const bool was_quiet = line.count == 0;
  if (line.confirmed != line.count || (!was_quiet && line.calm_scans++ < 2U << line.wakes))
    return 1;
  line.calm_scans = 0;
  const LockTable& locks = ledger_.locks;
  std::uint64_t digest = 0;
  std::uint32_t count = 0;
  bool waits = false;
  for (std::uint32_t claim = locks.last_of_session(session.claims);
       claim != kNil && count <= kListedLocksMax; claim = locks.next_of_session(claim), ++count) {
    waits = waits || !locks.claim(claim).holds();
    digest += mixed(locks.claim(claim).holds() ? locks.claim(claim).token : locks.lock_of(claim));
  }
  if (count > kListedLocksMax && session.has_client()) {
    if (line.scope != Scope::kNames) return count;
    widen(index);
    make_due(index);
    return count;
  }
  if (count != 0 && !is_renewed(session)) digest += mixed(session.lease_end_ns);
  // Nothing extends its lease any more, so the disk can have the exact end.
  if (copy_ != nullptr && line.is_fixed && !waits) line.term_us = line.next_term_us = 0;
  line.begin_list(Scope::kNames);
  if (std::exchange(line.digest, digest) != digest || !was_quiet) make_due(index);
  return count + 1;
}

SessionNews Roster::describe(std::uint32_t index) const {
  const Session& session = ledger_.sessions.at(index);
  const Line& line = lines_[index];
  SessionNews news;
  news.session = index;
  if (!may_hold(session)) return news;
  const Nanoseconds delay_ns = session.lock_delay_ms * kMillisecond;
  const Nanoseconds term_ns = std::max(line.next_term_us, session.term_us) * kMicrosecond;
  news.lease = {.client_id = session.client_id,
                .client_life = session.has_client() ? ledger_.sessions.origin(session).client_life
                                                    : kStandInLife,
                .until_ns = saturating_add(session.lease_end_ns, delay_ns - jumped_ns_),
                .term_ns = is_renewed(session) ? term_ns + delay_ns : 0,
                .any_lock = line.scope != Scope::kNames};
  for (std::size_t i = 0; i < line.count && line.scope != Scope::kAll; ++i) {
    if (line.scope == Scope::kNames) {
      news.locks[news.lock_count++] = line.prints[i];
    } else {
      news.namespaces[news.namespace_count++] = static_cast<std::uint16_t>(line.asked[i]);
    }
  }
  const std::span asked(news.locks.data(), news.lock_count);
  const LockTable& locks = ledger_.locks;
  std::size_t claims = 0;
  for (std::uint32_t claim = locks.last_of_session(session.claims);
       claim != kNil && !news.lease.any_lock; claim = locks.next_of_session(claim)) {
    const LockPrint lock = ledger_.print_of_lock(locks.lock_of(claim));
    if (news.lock_count == kListedLocksMax || ++claims > kListedLocksMax) {
      news.lease.any_lock = true;
      news.lock_count = 0;
    } else if (std::ranges::find(asked, lock) == asked.end()) {
      news.locks[news.lock_count++] = lock;
    }
  }
  if (line.scope != Scope::kNames) return news;
  for (const std::uint16_t space : std::span(line.spaces).first(line.count))
    static_cast<void>(news.add_namespace(space));
  list_namespaces(news);
  return news;
}

bool Roster::tell(const RosterNews& news) {
  if (!news_.push(news)) return false;
  told_.store(news_told() + 1, std::memory_order_release);
  return true;
}

void Roster::tell_slots() {
  if (copy_ != nullptr) return copy_->put(listed_);
  slots_due_ = true;
}

void Roster::tell_due() {
  if (slots_due_ && !tell(listed_)) return;
  slots_due_ = false;
  for (std::uint32_t i = 0; i < kNewsPerTurn && due_count_ != 0; ++i) {
    SessionNews news = describe(due_[due_first_]);
    Line& line = lines_[news.session];
    if (!line.must_wait) news = {.session = news.session, .lease = {}};  // no longer long
    if (line.next_term_us == 0) news.lease.term_ns = 0;
    if (!tell(news)) return;
    line.is_due = false;
    line.news = news_told();
    line.is_in_news = !news.empty();
    if (copy_ == nullptr) line.is_listed = line.is_in_news;
    due_first_ = (due_first_ + 1) % due_.size();
    --due_count_;
  }
}

}  // namespace driftlock
