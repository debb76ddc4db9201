#include "src/lock/failover/roster.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::uint32_t kRecordsPerTurn = 512;  // sessions and claims that a scan reads
constexpr std::uint32_t kNewsPerTurn = 16;
constexpr std::size_t kNewsMax = 256;
constexpr std::uint8_t kWakesMax = 8;  // then a session stays busy for 2 << 8 scans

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

}  // namespace

Roster::Roster(const EngineOptions& options, const Ledger& ledger,
               std::pmr::memory_resource* memory)
    : ledger_(ledger),
      lines_(options.has_standby ? options.sessions.sessions_max : 0, memory),
      due_(lines_.size(), memory),
      news_(options.has_standby ? std::min(kNewsMax, lines_.size() / 8 + 1) : 1) {}

void Roster::session_began(std::uint32_t session) {
  if (!is_kept()) return;
  Line& line = lines_[session];
  const std::uint32_t term_us = ledger_.sessions.at(session).term_us;
  line = {.term_us = term_us, .next_term_us = term_us, .due = line.due, .listed = line.listed};
}

void Roster::session_ended(std::uint32_t session) {
  if (!is_kept()) return;
  lines_[session].stage = Stage::kQuiet;
  if (lines_[session].listed) make_due(session);
}

bool Roster::wake(std::uint32_t session) {
  Line& line = lines_[session];
  if (line.stage == Stage::kQuiet) {
    line.stage = Stage::kWaking;
    if (line.wakes < kWakesMax) ++line.wakes;
    make_due(session);
  } else if (is_told(line)) {
    line.stage = Stage::kBusy;
  }
  return line.stage == Stage::kBusy;
}

std::uint32_t Roster::allow_term(std::uint32_t session, std::uint32_t term_us) {
  if (!is_kept()) return term_us;
  Line& line = lines_[session];
  if (is_told(line)) line.term_us = line.next_term_us;
  if (term_us > line.next_term_us) {
    line.next_term_us = term_us;
    if (line.stage == Stage::kQuiet && ledger_.sessions.at(session).claims.empty()) {
      line.term_us = term_us;  // reported with the session's next lock
    } else {
      make_due(session);
    }
  }
  return std::min(term_us, line.term_us);
}

void Roster::make_due(std::uint32_t session) {
  if (std::exchange(lines_[session].due, true)) return;
  due_[(due_first_ + due_count_++) % due_.size()] = session;
}

void Roster::follow(const Duties* before, const Duties& after) {
  if (!is_kept()) return;
  std::uint32_t highest_epoch = 0;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    const SlotDuty& duty = after.slots[slot];
    highest_epoch = std::max(highest_epoch, duty.epoch);
    const bool served = duty.state != DutyState::kForeign;
    const bool kept = served && before != nullptr && before->slots[slot].epoch == duty.epoch;
    if (!kept) candidates_.slots.reset(slot);
    unsettled_[slot] = served && !candidates_.slots[slot];
  }
  listed_.slots &= candidates_.slots;
  listed_.highest_epoch = candidates_.highest_epoch = highest_epoch;
  slots_due_ = true;
}

void Roster::work() {
  for (std::uint32_t read = 0; scanning_ && read < kRecordsPerTurn; ++cursor_) {
    if (cursor_ >= ledger_.sessions.used()) break;
    read += scan(cursor_);
  }
  tell_due();
  if (!scanning_ || cursor_ < ledger_.sessions.used() || due_count_ != 0) return;
  scanning_ = false;
  cursor_ = 0;
  if (listed_ == candidates_) return;
  listed_ = candidates_;
  slots_due_ = true;
  tell_due();
}

// Returns how many records it has read.
std::uint32_t Roster::scan(std::uint32_t index) {
  const Session& session = ledger_.sessions.at(index);
  Line& line = lines_[index];
  if (!may_hold(session)) return 1;
  if (line.stage == Stage::kWaking && !wake(index)) return 1;
  if (line.stage == Stage::kBusy && line.calm_scans++ < 2U << line.wakes) return 1;
  line.calm_scans = 0;
  const LockTable& locks = ledger_.locks;
  std::uint64_t digest = 0;
  std::uint32_t count = 0;
  for (std::uint32_t claim = locks.last_of_session(session.claims); claim != kNil;
       claim = locks.next_of_session(claim)) {
    if (++count > kListedLocksMax && session.has_client()) return count;  // it stays busy
    digest += mixed(locks.claim(claim).holds() ? locks.claim(claim).token : locks.lock_of(claim));
    if (count > kListedLocksMax) break;
  }
  if (count != 0 && !is_renewed(session)) digest += mixed(session.lease_end_ns);
  if (line.stage == Stage::kBusy || digest != line.digest) make_due(index);
  line.stage = Stage::kQuiet;
  line.digest = digest;
  return count + 1;
}

SessionNews Roster::describe(std::uint32_t index) const {
  const Session& session = ledger_.sessions.at(index);
  SessionNews news;
  news.session = index;
  if (!may_hold(session)) return news;
  const Nanoseconds delay_ns = session.lock_delay_ms * kMillisecond;
  news.lease = {
      .client_id = session.client_id,
      .client_life = ledger_.sessions.origin(session).client_life,
      .until_ns = saturating_add(session.lease_end_ns, delay_ns - jumped_ns_),
      .term_ns = is_renewed(session) ? lines_[index].next_term_us * kMicrosecond + delay_ns : 0,
      .any_lock = lines_[index].stage != Stage::kQuiet};
  const LockTable& locks = ledger_.locks;
  for (std::uint32_t claim = locks.last_of_session(session.claims);
       claim != kNil && !news.lease.any_lock; claim = locks.next_of_session(claim)) {
    if (news.lock_count == kListedLocksMax) {
      news.lease.any_lock = true;
      news.lock_count = 0;
    } else {
      news.locks[news.lock_count++] = ledger_.print_of_lock(locks.lock_of(claim));
    }
  }
  return news;
}

bool Roster::tell(const RosterNews& news) {
  if (!news_.push(news)) return false;
  told_.store(news_told() + 1, std::memory_order_release);
  return true;
}

void Roster::tell_due() {
  if (slots_due_ && !tell(listed_)) return;
  slots_due_ = false;
  for (std::uint32_t i = 0; i < kNewsPerTurn && due_count_ != 0; ++i) {
    const SessionNews news = describe(due_[due_first_]);
    if (!tell(news)) return;
    Line& line = lines_[news.session];
    line.due = false;
    line.news = news_told();
    line.listed = news.lease.any_lock || news.lock_count != 0;
    due_first_ = (due_first_ + 1) % due_.size();
    --due_count_;
  }
}

}  // namespace driftlock
