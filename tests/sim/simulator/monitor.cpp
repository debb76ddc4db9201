// Monitor: what the node was asked and answered. monitor_checks.cpp judges it.
#include "tests/sim/simulator/monitor.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/lock/ops/lock_operations.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "tests/sim/simulator/keys.hpp"

namespace driftlock::sim {
namespace {

using wire::Op;
using wire::Reply;
using wire::Request;
using wire::Status;

// Not an answer to the request but to its number; the next one may be another.
bool refuses_number(Status status) {
  return status == Status::kStaleSequence || status == Status::kMisordered ||
         status == Status::kFalseRepeat || status == Status::kNoSession;
}

bool acquires(Op op) {
  return op == Op::kAcquire || op == Op::kAcquireGroup;
}

}  // namespace

Monitor::Key& Monitor::key_of(std::span<const std::uint8_t> name, std::uint16_t namespace_id) {
  std::string key(name.begin(), name.end());
  key.push_back(static_cast<char>(namespace_id));
  Key& found = keys_[key];
  if (found.name.empty()) found.name = key.substr(0, key.size() - 1);
  found.fence = namespace_id == kFenceNamespace;
  return found;
}

void Monitor::restarted() {
  ++restarts_;
  forget([](std::uint32_t) { return Tenure::kOver; });
  places_.clear();
  for (auto& [name, key] : keys_) key.yield_askers.clear();
  asked_.clear();
  lives_.clear();
  reclaimed_all_.clear();
  gives_way_.clear();
  newest_earliest_ns_ = kLongAgo;
  highest_latest_ns_ = 0;
  clock_set_ = events_.source_has_stepped;
  ahead_ns_ = events_.source_has_stepped ? kLongAgo / 2 : 0;
}

void Monitor::clock_set_ahead(Nanoseconds by_ns) {
  excuse();
  clock_set_ = true;
  ahead_ns_ += by_ns;
  newest_earliest_ns_ = saturating_add(newest_earliest_ns_, by_ns);
  promised_tai_ns_ = saturating_add(promised_tai_ns_, by_ns);
  for (auto& [session, life] : lives_) life.lease_end_ns = saturating_add(life.lease_end_ns, by_ns);
  for (auto& [name, key] : keys_) {
    key.advance_end_ns = saturating_add(key.advance_end_ns, by_ns);
  }
}

void Monitor::forget(const std::function<Tenure(std::uint32_t)>& tenure_of) {
  for (auto& [name, key] : keys_) {
    const Tenure tenure = key.name.empty() ? Tenure::kOver : tenure_of(key_number(key.name));
    if (tenure == Tenure::kGoesOn) continue;
    if (!key.stakes.empty()) key.former_holders = holders_of(key);
    if (tenure == Tenure::kBegins) key.former_holders.clear();
    key.waiting.clear();
    key.chosen = 0;
    key.stakes.clear();
  }
}

std::vector<Monitor::Holder> Monitor::holders_of(const Key& key) const {
  std::vector<Holder> holders;
  for (const auto& [token, stake] : key.stakes) {
    const auto life = lives_.find(stake.session);
    if (life == lives_.end() || life->second.closed) continue;
    holders.push_back(
        {life->second.client_life,
         saturating_add(life->second.lease_end_ns, life->second.delay_ns - ahead_ns_)});
  }
  return holders;
}

std::vector<Monitor::Holder> Monitor::last_holders(std::uint32_t number, bool is_back) const {
  for (const auto& [name, key] : keys_) {
    if (key.name.empty() || key_number(key.name) != number || is_pool_name(key.name)) continue;
    return is_back || key.stakes.empty() ? key.former_holders : holders_of(key);
  }
  return {};
}

// The locks that a request names: one, or those that the records after a group's name.
void Monitor::note_members(Asked& asked, std::span<const std::uint8_t> records) {
  const Request& request = asked.request;
  const auto permits = [](wire::Mode mode) {
    return mode == wire::Mode::kExclusive ? kRwPermits : std::uint16_t{1};
  };
  if (request.op == Op::kAcquire && (request.flags & wire::kFromPlace) != 0) {
    asked.parked =
        places_[{asked.session, static_cast<std::uint64_t>(
                                    wire::as<wire::AcquireRequest>(request).predicted_release_ns)}];
  }
  if (wire::more_count(request) == 0) {
    const bool semaphore = request.mode == wire::Mode::kSemaphore;
    asked.members.push_back(
        {&key_of({request.key.data(), request.key_length}, request.namespace_id),
         semaphore ? std::uint16_t{wire::as<wire::AcquireRequest>(request).permits}
                   : permits(request.mode),
         semaphore ? std::uint16_t{wire::as<wire::AcquireRequest>(request).permits_max}
                   : kRwPermits,
         {}});
    return;
  }
  std::vector<std::uint8_t> names;
  for (std::size_t i = 1; i <= wire::more_count(request); ++i) {
    const auto more = wire::load<wire::More>(records.data() + i * wire::kRecordBytes);
    names.insert(names.end(), more.body.begin(), more.body.end());
  }
  if (request.op == Op::kReclaim) {
    std::span<const std::uint8_t> entries = names;
    for (wire::ReclaimRequest each; wire::next_reclaim(entries, each);) {
      const PermitsWanted wanted = permits_of(each.mode, each.permits, each.permits_max);
      asked.members.push_back({&key_of(each.key_bytes(), each.namespace_id),
                               wanted.wanted,
                               wanted.size,
                               {each.token, each.ticket}});
    }
    return;
  }
  const std::uint8_t* at = names.data();
  for (std::uint16_t i = 0; i < wire::as<wire::AcquireGroupRequest>(request).lock_count; ++i) {
    const auto mode = static_cast<wire::Mode>(at[2]);
    asked.members.push_back(
        {&key_of({at + wire::kGroupKeyHeadBytes, at[3]}, wire::load<std::uint16_t>(at)),
         permits(mode),
         kRwPermits,
         {}});
    at += wire::kGroupKeyHeadBytes + at[3];
  }
}

// Only a true death excuses the node from a lease.
void Monitor::see_witness(const wire::WitnessRecord& report) {
  if (report.fate != wire::Fate::kGone) return;
  const std::uint64_t client_life = report.client_life;
  const auto death = events_.deaths.find(client_life);
  if (death == events_.deaths.end() || events_.now_ns() < death->second)
    return events_.violate("witness",
                           "a client is said to be gone that lives, or whose lock delay runs");
  see_reclaimed_all(client_life);
  for (auto& [session, life] : lives_) life.closed |= life.client_life == client_life;
}

void Monitor::see_reclaimed_all(std::uint64_t client_life) {
  reclaimed_all_.insert(client_life);
  for (auto& [name, key] : keys_)
    std::erase_if(key.before_crash,
                  [=](const Holder& each) { return each.client_life == client_life; });
}

void Monitor::see_lease(Life& life, Nanoseconds end_ns) {
  promised_this_turn_ns_ = std::max(promised_this_turn_ns_, end_ns);
  life.lease_end_ns = std::max(life.lease_end_ns, end_ns);
  life.true_end_ns =
      std::max(life.true_end_ns, saturating_add(end_ns + events_.now_ns(), -latest_ns_));
}

void Monitor::see_open(std::span<const std::uint8_t> request, std::span<const std::uint8_t> reply) {
  const auto asks = wire::load<wire::OpenRequest>(wire::record(request.data(), 0));
  const auto open = wire::load<wire::OpenReply>(wire::record(reply.data(), 0));
  if (open.status != Status::kOk) return;
  Life& life = lives_[open.session_id];
  see_lease(life, open.lease_end_ns);
  life.client_life = wire::load<std::uint64_t>(asks.client_nonce.data());
  life.delay_ns = Nanoseconds{asks.lock_delay_ms} * kMillisecond;
}

void Monitor::replied(std::span<const std::uint8_t> request, std::span<const std::uint8_t> reply,
                      bool tampered) {
  auto header = wire::load<wire::Header>(reply.data());
  if (header.kind != wire::Kind::kReply) return;
  if (tampered) {
    events_.violate("forgery", "the node answered a datagram that its sender did not sign");
    return;
  }
  const auto open = wire::load<wire::OpenReply>(wire::record(reply.data(), 0));
  if (open.op == Op::kWitness) {
    const auto said = wire::load<wire::WitnessRecord>(wire::record(request.data(), 0));
    if (said.has_closed != 0) return see_reclaimed_all(said.client_life);
    return see_witness(wire::load<wire::WitnessRecord>(wire::record(reply.data(), 0)));
  }
  const bool opens = open.op == Op::kOpen;
  if (opens) {
    see_open(request, reply);
    if (open.status != Status::kOk) return;
    header.session_id = open.session_id;
  }
  for (std::size_t i = opens ? 1 : 0; i < header.op_count; ++i) {
    const auto asks = wire::load<Request>(wire::record(request.data(), i));
    const auto records = reply.subspan(wire::record(reply.data(), i) - reply.data());
    if (asks.op == Op::kMore) continue;
    ++totals_.operations;
    if (asks.op == Op::kReclaimComplete) {
      const std::uint64_t former = wire::as<wire::ReclaimCompleteRequest>(asks).former_life;
      see_reclaimed_all(former != 0 ? former : lives_[header.session_id].client_life);
    }
    if (asks.op == Op::kKeepFor || asks.op == Op::kSetValue) {
      Key& key = key_of(asks.key_bytes(), asks.namespace_id);
      if (key.unspoken.second == wire::as<wire::TextRequest>(asks).token) {
        const auto [session, token] = std::exchange(key.unspoken, {});
        if (token != 0) key.spoken_by_text = {session, token};
      }
    }
    if (asks.op == Op::kKeepFor && asks.sequence == 0)
      events_.violate("kept", "a keep_for has no number, so each copy of it prolongs the lock");
    if (asks.slot == wire::kNoSlot) continue;
    Asked& asked = asked_[{header.session_id, asks.sequence, asks.slot}];
    if (asked.arrival == 0) {
      asked.request = asks;
      asked.arrival = ++arrivals_;
      asked.session = header.session_id;
      const auto sent = request.subspan(wire::record(request.data(), i) - request.data());
      note_rank(asked, sent);
      note_members(asked, sent);
    }
    for (const auto& member : asked.members) {
      if (member.key->unspoken.first == header.session_id) member.key->unspoken = {};
      if (member.key->chosen == header.session_id && !asked.queued) member.key->chosen = 0;
    }
    if (asks.op == Op::kPlace) {
      for (auto& [name, key] : keys_) key.chosen = key.chosen == header.session_id ? 0 : key.chosen;
    }
    if (asks.op == Op::kCancel && wire::load<Reply>(records.data()).status == Status::kOk) {
      see_cancel(header.session_id, asks);
    }
    see(header.session_id, asked, records);
  }
}

void Monitor::see_cancel(std::uint64_t session, const Request& request) {
  const auto& cancel = wire::as<wire::CancelRequest>(request);
  const auto found =
      asked_.find({session, static_cast<std::uint32_t>(cancel.other_sequence), cancel.other_slot});
  if (found == asked_.end()) return;
  Asked& target = found->second;
  const bool had = target.final && target.answer.status == Status::kOk && !target.cancelled;
  target.cancelled = true;
  for (const Member& member : target.members) {
    member.key->waiting.erase(target.arrival);
    if (member.key->chosen == session) member.key->chosen = 0;
    if (had && acquires(target.request.op)) give_back(*member.key, member.grant.token);
  }
}

void Monitor::give_back(Key& key, std::uint64_t token) {
  const auto stake = key.stakes.find(token);
  if (stake != key.stakes.end() && --stake->second.depth == 0) key.stakes.erase(stake);
}

void Monitor::pushed(std::span<const std::uint8_t> push) {
  const auto header = wire::load<wire::Header>(push.data());
  const auto reply = wire::load<Reply>(wire::record(push.data(), 0));
  if (reply.slot == wire::kNoSlot) {
    if (reply.op == Op::kNone && reply.status == Status::kRevoked) {
      return see_revoked(header.session_id, reply.token);
    }
    if (reply.op == Op::kStepDown) check_yield(header.session_id, reply.token);
    if (reply.op == Op::kAdvance) {
      const auto name = wire::load<wire::More>(wire::record(push.data(), 1));
      Key& key = key_of({name.body.data() + wire::kGroupKeyHeadBytes, name.body[3]},
                        wire::load<std::uint16_t>(name.body.data()));
      see_advance(header.session_id, key, reply.token, reply.lease_end_ns);
      promised_this_turn_ns_ = std::max(promised_this_turn_ns_, Nanoseconds{reply.lease_end_ns});
    }
    return;
  }
  const auto found = asked_.find({header.session_id, reply.sequence, reply.slot});
  if (found == asked_.end()) {
    events_.violate("push", "the node pushed an answer that nobody waits for");
    return;
  }
  see(header.session_id, found->second, push.subspan(wire::record(push.data(), 0) - push.data()));
}

void Monitor::see(std::uint64_t session, Asked& asked, std::span<const std::uint8_t> records) {
  const auto reply = wire::load<Reply>(records.data());
  if (refuses_number(reply.status)) return;
  if (reply.lease_end_ns != 0) see_lease(lives_[session], reply.lease_end_ns);
  if (reply.op == Op::kRelease && reply.status == Status::kOk && reply.token != 0) {
    // An early grant, in the first answer alone. It lasts as long as its session.
    Reply plain = reply;
    plain.token = plain.ticket = 0;
    see(session, asked, {reinterpret_cast<const std::uint8_t*>(&plain), sizeof(plain)});
    return see_advance(session, *asked.members.front().key, reply.token, kNever);
  }
  if (asked.final) return compare(asked, records);
  if (reply.status == Status::kQueued) {
    if (!asked.queued) {
      asked.queued = true;
      asked.ahead = wire::as<wire::WaitReply>(reply).waiters_ahead;
      asked.queued_ns = events_.now_ns();
      asked.queued_tai_ns = highest_latest_ns_;
      // A group may hold some of its locks already, beside others: its place is not checked.
      if (asked.request.op == Op::kAcquire) {
        asked.members.front().key->waiting[asked.arrival] = &asked;
      }
    }
    return check_deadline(asked, true);
  }
  if (asked.request.op == Op::kAcquireGroup && reply.status == Status::kOk) {
    for (std::size_t i = 0; i < asked.members.size(); ++i) {
      const auto more = wire::load<wire::More>(records.data() + (1 + i / wire::kGrantsPerRecord) *
                                                                    wire::kRecordBytes);
      asked.members[i].grant = wire::load<wire::Grant>(
          more.body.data() + i % wire::kGrantsPerRecord * sizeof(wire::Grant));
    }
  } else if (!asked.members.empty() && wire::more_count(asked.request) == 0) {
    asked.members.front().grant = {reply.token, reply.ticket};
  }
  see_final(session, asked, reply);
}

void Monitor::see_final(std::uint64_t session, Asked& asked, const Reply& reply) {
  asked.final = true;
  asked.answer = reply;
  asked.answered_ns = events_.now_ns();
  const Request& request = asked.request;
  check_timeout(session, asked);
  if (asked.queued && request.op == Op::kAcquire) {
    asked.members.front().key->waiting.erase(asked.arrival);
    if (asked.members.front().key->chosen == session) asked.members.front().key->chosen = 0;
    if (asked.pool != nullptr) end_choice_at_items(session, *asked.pool);
  }
  if (reply.status == Status::kParked) {
    asked.queued_ns = events_.now_ns();
    asked.queued_tai_ns = highest_latest_ns_;
    places_.try_emplace({session, std::uint64_t{reply.token}}, &asked);
  }
  if (reply.status != Status::kOk) return;
  if (asked.pool != nullptr) see_item(asked, reply);
  const std::uint64_t token = wire::token_of(request);
  const bool kept = request.op == Op::kAdvance || request.op == Op::kConvert;
  if (kept && advances_.contains(token)) {  // so it was used, and the lease keeps it
    Key& key = *asked.members.front().key;
    key.session_of_token[token] = session;
    key.stakes.try_emplace(token, Stake{session, kRwPermits, 1});
  }
  switch (request.op) {
    case Op::kAcquire:
    case Op::kAcquireGroup:
      if (asked.queued) check_deadline(asked, false);
      return see_granted(session, asked);
    case Op::kConvert:
      return see_converted(session, asked);
    case Op::kReclaim:
      if ((request.flags & wire::kResumes) != 0) ++totals_.resumed;
      if (wire::more_count(request) == 0) return see_reclaimed(session, asked.members.front());
      for (std::size_t i = 0; i < reply.token; ++i) see_reclaimed(session, asked.members.at(i));
      return;
    case Op::kRelease:
      return give_back(*asked.members.front().key, token);
    case Op::kClose:
      lives_[session].closed = true;
      return;
    default:
      return;
  }
}

void Monitor::see_granted(std::uint64_t session, Asked& asked) {
  if ((asked.request.flags & wire::kTakeOver) != 0 && !asked.queued) take_over(asked, session);
  for (const Member& member : asked.members) {
    granted_.push_back({&asked, &member, session, asked.queued});
  }
}

// In another mode, and where that takes more than before, under a new token.
void Monitor::see_converted(std::uint64_t session, Asked& asked) {
  const Member& member = asked.members.front();
  const auto stake = member.key->stakes.find(wire::token_of(asked.request));
  if (member.grant.token != wire::token_of(asked.request)) {
    if (stake != member.key->stakes.end()) member.key->stakes.erase(stake);
    member.key->renamed[member.grant.token] = wire::token_of(asked.request);
    granted_.push_back({&asked, &member, session, true});
  } else if (stake != member.key->stakes.end()) {
    stake->second.permits = member.permits;
  }
}

void Monitor::see_reclaimed(std::uint64_t session, const Member& member) {
  Key& key = *member.key;
  key.session_of_token[member.grant.token] = session;
  std::uint32_t used = member.permits;
  for (const auto& [token, stake] : key.stakes) used += stake.permits;
  // A ticket may be older than what others hold by now; they give way to newer ones alone.
  if (used > member.size) {
    key.stakes.erase(key.stakes.begin(), key.stakes.lower_bound(member.grant.token));
  }
  key.stakes[member.grant.token] = {session, member.permits, 1};
}

// What else the session has of it stays.
void Monitor::take_over(const Asked& asked, std::uint64_t session) {
  Key& key = *asked.members.front().key;
  std::erase_if(key.stakes, [session](const auto& each) { return each.second.session != session; });
  taken_over_(key.name, asked.members.front().grant.token - 1);
}

// It may be used without a word, and asked for again: then its token is no surprise.
void Monitor::see_advance(std::uint64_t session, Key& key, std::uint64_t token,
                          Nanoseconds end_ns) {
  if (!advances_.insert(token).second) return;
  ++totals_.advances;
  key.unspoken = {session, token};
  key.lasting_advance = end_ns == kNever ? session : 0;
  if (end_ns != kNever) key.advance_end_ns = std::max(key.advance_end_ns, end_ns);
  if (events_.tracing()) {
    events_.trace("node grants in advance " + short_name(key.name) + " token " +
                  std::to_string(token) + " to session " + std::to_string(session));
  }
}

// By whoever took it over, or because its session is thought to be failing: by the policy `fence`
// alone.
void Monitor::see_revoked(std::uint64_t session, std::uint64_t token) {
  revoked_now_.insert(token);
  for (auto& [name, key] : keys_) {
    if (key.unspoken == std::pair(session, token))
      events_.violate("early", "a lock is taken from who may use it without a word");
    const auto owner = key.session_of_token.find(token);
    if ((owner != key.session_of_token.end() && owner->second == session) ||
        key.spoken_by_text == std::pair(session, token)) {
      return lose(key, session, token);
    }
  }
}

void Monitor::lose(Key& key, std::uint64_t session, std::uint64_t token) {
  if (!key.fence) {
    events_.violate("revoked", key.name + " was taken from session " + std::to_string(session) +
                                   ", and its policy is to wait");
  }
  key.stakes.erase(token);
  revoked_(key.name, token);
  for (auto at = key.renamed.find(token); at != key.renamed.end();
       at = key.renamed.find(at->second)) {
    DRIFTLOCK_MARK("revoked-after-a-conversion", true);
    revoked_(key.name, at->second);
  }
}

}  // namespace driftlock::sim
