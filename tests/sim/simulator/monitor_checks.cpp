// Monitor: what must be true of the node's answers.
#include <algorithm>

#include "src/base/mark.hpp"
#include "src/lock/lease_clock.hpp"
#include "src/lock/ranks.hpp"
#include "tests/sim/simulator/keys.hpp"
#include "tests/sim/simulator/monitor.hpp"

namespace driftlock::sim {
namespace {

using wire::Op;
using wire::Reply;
using wire::Request;
using wire::Status;

// A deadline is judged by an interval and a timer wheel of a millisecond, and pushed in a turn.
constexpr Nanoseconds kDeadlineSlackNs = 1500 * kMillisecond;
// Clients say since when they wait by what they know of the node's clock.
constexpr Nanoseconds kSinceSlackNs = 100 * kMillisecond;

std::string text(std::uint64_t number) {
  return std::to_string(number);
}

Nanoseconds wait_of(const Request& request) {
  const std::uint64_t wait =
      request.op == Op::kConvert
          ? static_cast<std::uint64_t>(wire::as<wire::ConvertRequest>(request).wait_ns)
          : std::uint64_t{wire::as<wire::AcquireRequest>(request).wait_ns};
  return static_cast<Nanoseconds>(std::min<std::uint64_t>(wait, 1000ULL * kSecond));
}

}  // namespace

std::string Monitor::describe(std::uint64_t session, const Request& request) const {
  const Op op = request.op;
  return std::string(wire::to_string(op)) + " " +
         std::string(request.key.begin(), request.key.begin() + request.key_length) + " session " +
         text(session) + " slot " + text(request.slot) + " sequence " + text(request.sequence);
}

void Monitor::check_timeout(std::uint64_t session, const Asked& asked) {
  if (asked.answer.status != Status::kTimeout ||
      events_.now_ns() >= asked.queued_ns + wait_of(asked.request)) {
    return;
  }
  events_.violate("deadline", "a wait ended before its time: " + describe(session, asked.request));
}

// A wait that is long over, and nothing that would excuse the node.
void Monitor::check_deadline(const Asked& asked, bool still_waiting) {
  Nanoseconds over_ns = std::max(asked.queued_ns + wait_of(asked.request), excused_until_ns_);
  if (asked.request.op == Op::kAcquire && wait_of(asked.request) == 0) {
    // Who tries is not told `busy` of what another has in advance and may not be using.
    const Key& key = *asked.members.front().key;
    Nanoseconds end_ns = key.advance_end_ns;
    if (const auto life = lives_.find(key.lasting_advance); life != lives_.end()) {
      end_ns = std::max(end_ns, life->second.lease_end_ns);
    }
    // By the node's clock, which may have been set back.
    if (end_ns != kLongAgo && newest_earliest_ns_ != kLongAgo) {
      over_ns = std::max(over_ns, saturating_add(end_ns - newest_earliest_ns_, events_.now_ns()));
    }
    over_ns = std::max(over_ns, tries_excused_until_ns_);
  }
  if (events_.now_ns() <= saturating_add(over_ns, kDeadlineSlackNs)) return;
  events_.violate("deadline", std::string(still_waiting ? "still waiting" : "granted") +
                                  " after the deadline: " + describe(0, asked.request));
}

void Monitor::compare(const Asked& asked, std::span<const std::uint8_t> records) {
  const auto reply = wire::load<Reply>(records.data());
  const Reply& first = asked.answer;
  const bool given_up = reply.status == Status::kCancelled && asked.cancelled;
  const bool ended = reply.status == Status::kSessionEnded && first.status == Status::kOk;
  // What it granted in a slot that has another owner now it sends there.
  const bool moved = reply.status == Status::kWrongOwner && first.status == Status::kOk;
  if (given_up || ended || moved) return;
  // In place of the first residual, a renewal's answer has `cannot_resume`, which is present state.
  bool same = reply.status == first.status && reply.token == first.token &&
              (reply.op == Op::kRenew || reply.clock_residual_ns == first.clock_residual_ns) &&
              reply.behaviour_residual_ns == first.behaviour_residual_ns;
  if (same && asked.request.op == Op::kAcquireGroup && reply.status == Status::kOk) {
    for (std::size_t i = 0; i < asked.members.size(); ++i) {
      const auto more = wire::load<wire::More>(records.data() + (1 + i / wire::kGrantsPerRecord) *
                                                                    wire::kRecordBytes);
      const auto grant = wire::load<wire::Grant>(more.body.data() +
                                                 i % wire::kGrantsPerRecord * sizeof(wire::Grant));
      same = same && grant.token == asked.members[i].grant.token;
    }
  }
  if (same && asked.pool != nullptr && reply.status == Status::kOk)
    same = wire::as<wire::ItemReply>(reply).item == wire::as<wire::ItemReply>(first).item;
  if (same) return;
  const Status was = first.status;
  const Status is = reply.status;
  events_.violate("once", std::string("a repeat got another answer: ") + wire::to_string(was) +
                              " token " + text(first.token) + ", then " + wire::to_string(is) +
                              " token " + text(reply.token) + ": " + describe(0, asked.request));
}

void Monitor::turn_over(const NodeMoment& moment) {
  if (events_.source_has_stepped && moment.now.state != ClockState::kLost) {
    clock_set_ = true;
    ahead_ns_ = std::max(ahead_ns_, moment.now.tai.latest - events_.true_tai());
  }
  // A lease that is over when it is told, as a node of a cluster that owns nothing gives it,
  // promises nothing.
  if (promised_this_turn_ns_ > std::max(moment.horizon_ns, events_.true_tai() + ahead_ns_)) {
    events_.violate("horizon", "a lease ends " +
                                   std::to_string(promised_this_turn_ns_ - moment.horizon_ns) +
                                   " ns past the horizon on disk");
  }
  promised_tai_ns_ = std::max(promised_tai_ns_, promised_this_turn_ns_);
  promised_last_turn_ns_ =
      after_setting(std::exchange(promised_this_turn_ns_, kLongAgo), -ahead_ns_);
  newest_earliest_ns_ = std::max(newest_earliest_ns_, moment.now.tai.earliest);
  if (granted_.empty()) {
    revoked_now_.clear();
    return;
  }
  totals_.grants += granted_.size();
  const Granted& any = granted_.front();
  if (moment.now.state == ClockState::kLost) {
    events_.violate("lost-clock", "granted while the node's clock was LOST: " +
                                      describe(any.session, any.asked->request));
  }
  check_tokens();
  granted_.clear();
  revoked_now_.clear();
}

void Monitor::check_tokens() {
  std::sort(granted_.begin(), granted_.end(), [](const Granted& a, const Granted& b) {
    const std::uint64_t first = a.member->grant.token;
    const std::uint64_t second = b.member->grant.token;
    // A lock taken again has the token of the wait that was granted in the same turn.
    return first != second ? first < second : a.waited && !b.waited;
  });
  for (const Granted& granted : granted_) {
    Key& key = *granted.member->key;
    if ((granted.asked->request.flags & wire::kTakeOver) != 0 && !granted.waited) {
      std::erase_if(key.stakes, [&](const auto& stake) {  // those granted in the same turn, too
        return stake.second.session != granted.session;
      });
    }
    const std::uint64_t token = granted.member->grant.token;
    DRIFTLOCK_MARK("taken-again-before-the-cancel", granted.asked->cancelled);
    // A conversion stays, though it was cancelled in the turn that granted it.
    if (granted.asked->cancelled && granted.asked->request.op != Op::kConvert) {
      // Given back already, perhaps after it was taken again: that was no new grant.
      key.session_of_token.try_emplace(token, granted.session);
      continue;
    }
    const auto known = key.session_of_token.find(token);
    const bool reentered = known != key.session_of_token.end() && known->second == granted.session;
    if (reentered && !granted.waited && granted.asked->request.mode != wire::Mode::kSemaphore) {
      DRIFTLOCK_MARK("taken-again-and-revoked-in-one-turn", revoked_now_.contains(token));
      if (revoked_now_.contains(token)) continue;  // taken again, and from it
      const Stake none{granted.session, granted.member->permits, 0};
      ++key.stakes.try_emplace(token, none).first->second.depth;
      continue;
    }
    // A lock that was reclaimed may be taken again by its holder, but nothing fresh is given.
    std::erase_if(key.before_crash,
                  [&](const Holder& each) { return each.until_tai_ns < events_.now_ns(); });
    if (!key.before_crash.empty()) {
      events_.violate("restart", "granted while leases of the life before may run: " +
                                     describe(granted.session, granted.asked->request));
    }
    // A reader's token in a group is told when the group has all of its locks: others may have come
    // between.
    const bool late_told =
        granted.asked->request.op == Op::kAcquireGroup && granted.member->permits == 1;
    if (token <= key.newest_token && !late_told) {
      events_.violate("token", "token " + text(token) + " after " + text(key.newest_token) + ": " +
                                   describe(granted.session, granted.asked->request));
      return;
    }
    key.newest_token = std::max(key.newest_token, token);
    key.session_of_token[token] = granted.session;
    grants_(key_number(key.name), token);
    // Who had it in advance came before those who have asked since.
    if (!advances_.contains(token)) check_order(granted);
    check_stakes(granted);
    if (events_.tracing()) {
      events_.trace("node grants " + short_name(key.name) + " token " + text(token) +
                    " to session " + text(granted.session));
    }
    key.stakes[token] = {granted.session, granted.member->permits, 1, priority_of(*granted.asked)};
    if (revoked_now_.contains(token)) lose(key, granted.session, token);
  }
}

// By the node's clock, in which clients state it too.
Nanoseconds Monitor::waits_since(const Asked& asked) {
  const auto& request = wire::as<wire::AcquireRequest>(asked.request);
  if ((request.flags & wire::kWaitedBefore) != 0) return request.predicted_release_ns;
  return asked.queued_tai_ns;
}

bool Monitor::may_be_passed(const Asked& waiter, const Asked& by) {
  // An expired session loses its added request slots, so the end of a wait there is not pushed.
  const Nanoseconds lease_end_ns = lives_[waiter.session].lease_end_ns;
  return gives_way_.contains(waiter.session) ||
         (lease_end_ns > 0 && lease_end_ns < newest_earliest_ns_) ||
         waiter.members.front().key->once_chosen.contains(by.session);
}

// Whether a waiter has the same priority as a granted request, and an earlier place.
bool Monitor::is_before(const Asked& waiter, const Asked& granted) {
  const Asked& arrived = granted.parked != nullptr ? *granted.parked : granted;
  if (waiter.arrival > arrived.arrival || priority_of(waiter) != priority_of(granted) ||
      may_be_passed(waiter, granted) ||
      waiter.members.front().key->once_chosen.contains(waiter.session))
    return false;
  // A wait that is overdue passes candidates.
  if (wire::stands_by(wire::as<wire::AcquireRequest>(waiter.request)) &&
      waiter.members.front().key->passes_left >= Ranks::kPassesMax &&
      (granted.request.op != Op::kAcquire ||
       !wire::stands_by(wire::as<wire::AcquireRequest>(granted.request))))
    return false;
  // Who stood in the queue before a restart has its place again.
  const bool back = (arrived.request.flags & wire::kWaitedBefore) != 0;
  return !back || (!clock_set_ &&  // then what its client says of the time before is anything
                   waits_since(arrived) >= waits_since(waiter) + kSinceSlackNs);
}

// Whoever came before and is waiting still has been passed over.
void Monitor::check_order(const Granted& granted) {
  const Asked& asked = *granted.asked;
  if (asked.request.op == Op::kConvert || (asked.request.flags & wire::kTakeOver) != 0) return;
  // The pool has chosen its item before the others have asked for that lock.
  if (asked.pool != nullptr) return check_pool_order(granted);
  check_priorities(granted);
  for (const auto& [arrival, first] : granted.member->key->waiting) {
    if (!is_before(*first, asked)) continue;
    return events_.violate("order", "granted " + describe(granted.session, asked.request) +
                                        " before " + describe(first->session, first->request) +
                                        ", which came earlier");
  }
}

bool Monitor::is_live(const Stake& stake) {
  const Life& life = lives_[stake.session];
  if (life.closed || newest_earliest_ns_ > life.lease_end_ns + life.delay_ns) return false;
  // A lease that was given under a bound that covered a step already is not shifted by all of it.
  return !clock_set_ || events_.now_ns() <= life.true_end_ns + life.delay_ns;
}

// The grantor's rule: to another only after a release, or when `earliest` is past the lease's end
// and the delay that its session asked for.
void Monitor::check_stakes(const Granted& granted) {
  const Member& member = *granted.member;
  std::uint32_t used = member.permits;
  const Stake* other = nullptr;
  std::uint64_t other_token = 0;
  for (const auto& [token, stake] : member.key->stakes) {
    if (!is_live(stake)) continue;
    used += stake.permits;
    other = &stake;
    other_token = token;
  }
  if (used <= member.size) return;
  events_.violate("grantor",
                  member.key->name + " is granted while session " + text(other->session) +
                      " has it under token " + text(other_token) + " for another " +
                      std::to_string(lives_[other->session].lease_end_ns - newest_earliest_ns_) +
                      " ns" + ": " + describe(granted.session, granted.asked->request));
}

}  // namespace driftlock::sim
