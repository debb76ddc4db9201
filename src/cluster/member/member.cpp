#include "src/cluster/member/member.hpp"

#include <algorithm>

#include "src/base/mark.hpp"

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kIdleNs = kSecond;  // between two steps, at most

}  // namespace

void Member::step(Nanoseconds lease_end_wanted_tai_ns) {
  const ClockReading now = state_.now();
  const Nanoseconds middle = now.tai.middle();
  tenure_.want_lease_end(lease_end_wanted_tai_ns);
  tenure_.check_lease(now);
  state_.due.step_ns = saturating_add(middle, kIdleNs);
  if (now.state == ClockState::kLost) return;  // without a clock, the present lease runs out
  switch (state_.phase) {
    case MemberPhase::kReading:
      if (!requests_.pending().waits_for(Purpose::kRead) && middle >= state_.due.request_ns)
        requests_.begin_read(now);
      break;
    case MemberPhase::kJoining:
      admission_.consider_join(now);
      break;
    case MemberPhase::kMember:
    case MemberPhase::kLeaving:
      act_as_member(now);
      break;
    case MemberPhase::kPutBack:
      admission_.wait_for_old_leases(now);
      break;
    case MemberPhase::kLeft:
    case MemberPhase::kOusted:
      return;
  }
  // An overdue request waits for an answer, which wakes the member.
  for (const Nanoseconds due_ns :
       {state_.due.request_ns, state_.due.question_ns, state_.due.vote_ns}) {
    if (due_ns > middle) state_.wake(due_ns);
  }
}

void Member::act_as_member(const ClockReading& now) {
  tenure_.want_horizon(now);
  if (tenure_.lease().lapsed()) admission_.consider_resuming(now);
  tenure_.consider_renewal(now);
  promises_.ask_peers(now);
  if (state_.yielding != Yielding::kNo) giver_.begin_yield(now);
  take_over_.consider(giver_.moves().owners(view_.map()), now);
  giver_.consider_move(now);
  consider_removal(now);
}

void Member::answered(const CoordinatorAnswer& answer) {
  const ClockReading now = state_.now();
  tenure_.check_lease(now);
  if (answer.id == 0) {
    if (state_.phase != MemberPhase::kPutBack && state_.time.has_begun()) absorb(answer);
    return;
  }
  const std::optional<PendingRequest> asked = requests_.pending().answered(answer);
  if (!asked) return;
  state_.wake(now.tai.middle());
  if (!answer.reached) {
    view_.joining().unanswered(view_.revisions().map == 0 && state_.past.map_version == 0);
    state_.notes.unanswered(answer.trouble);
    if (asked->purpose == Purpose::kRenew) ++state_.counters.renewals_failed;
    return;
  }
  if (now.state != ClockState::kLost && requests_.was_away(now)) tenure_.quorum().begin_round();
  requests_.note_answer(*asked, now);
  // Promises report this version, even if the answer is discarded below.
  if (answer.succeeded)
    state_.past.map_version = std::max(state_.past.map_version, asked->map.version);
  if (state_.phase == MemberPhase::kPutBack || state_.phase == MemberPhase::kOusted) return;
  if (has_gone_back(*asked, answer)) return state_.was_put_back();
  settle(*asked, answer, now);
  tenure_.check_lease(now);
}

void Member::absorb(const CoordinatorAnswer& answer) {
  const std::int64_t map_revision = view_.revisions().map;
  view_.absorb_map(answer, tenure_.lease().horizon());
  if (state_.phase == MemberPhase::kPutBack) return;
  if (view_.revisions().map != map_revision) follow_map();
  view_.absorb_records(answer);
  tenure_.quorum().follow(view_.peers(), state_.is_member() && tenure_.may_serve(), state_.now());
  requests_.pending().settle(std::bind_front(&StoreView::revision_of, &view_));
}

// Requests that were bound to the map before can no longer be applied.
void Member::follow_map() {
  tenure_.lease().uncap_horizon();
  state_.counters.moves += giver_.moves().follow(view_.map(), state_.now());
}

void Member::settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
                    const ClockReading& now) {
  DRIFTLOCK_MARK("renewed-in-an-earlier-state",
                 answer.succeeded && asked.outdated && asked.purpose == Purpose::kRenew);
  // If a newer map was known, only a restored coordinator can accept a swap of this one.
  if (answer.succeeded && asked.outdated && asked.purpose != Purpose::kRead) {
    return state_.was_put_back();
  }
  const bool joins = asked.purpose == Purpose::kJoin;
  const bool renews = asked.purpose == Purpose::kRenew;
  if (answer.succeeded && (joins || renews)) view_.note_written(answer.revision, joins);
  if (answer.succeeded && joins) {
    state_.phase = MemberPhase::kMember;
    state_.past.skips_epochs = false;
    state_.notes.joined();
  }
  // A watch may have reported a newer map already.
  if (answer.succeeded && asked.map.version != 0 && answer.revision > view_.revisions().map) {
    view_.take_map(asked.map, answer.revision, tenure_.lease().horizon());
    follow_map();
  }
  absorb(answer);
  if (state_.phase == MemberPhase::kPutBack || state_.phase == MemberPhase::kOusted) return;
  // A peer, or this node before its restart, knew a newer map than the coordinator has.
  const bool reads_map = asked.purpose == Purpose::kRead || !answer.succeeded;
  const bool knows = state_.phase == MemberPhase::kJoining || state_.phase == MemberPhase::kMember;
  if (reads_map && knows && !state_.past.restore_is_waited_out &&
      view_.map().version < asked.map_version) {
    return state_.was_put_back();
  }
  if (answer.succeeded) return applied(asked, answer.revision, now);
  if (renews) ++state_.counters.renewals_failed;
  if (renews || joins) state_.due.request_ns = kLongAgo;
}

void Member::applied(const PendingRequest& asked, std::int64_t revision, const ClockReading& now) {
  switch (asked.purpose) {
    case Purpose::kRead:
      if (state_.phase != MemberPhase::kReading) return;
      state_.due.request_ns = kLongAgo;
      state_.phase = MemberPhase::kJoining;
      return;
    case Purpose::kJoin:
      tenure_.lease().resume();
      state_.notes.add("joined as node " + std::to_string(state_.self.id) + ", " +
                       std::to_string(view_.map().count_of(state_.self.id)) + " slots");
      [[fallthrough]];
    case Purpose::kRenew:
      tenure_.record_was_written(asked, revision, now);
      return;
    case Purpose::kTakeOver:
      state_.counters.take_overs += asked.taken;
      return state_.notes.add("node " + std::to_string(asked.gone) +
                              "'s lease has ended: its slots have new owners");
    case Purpose::kYield:
      state_.yielding = Yielding::kNo;
      ++state_.counters.yields;
      return;
    case Purpose::kLeave:
      state_.phase = MemberPhase::kLeft;
      return;
    case Purpose::kRemove:
    case Purpose::kMove:
    case Purpose::kKeep:
      return;  // the read has settled it
  }
}

void Member::judge_clock(bool may_take_over, bool hands_over) {
  take_over_.allow(may_take_over);
  giver_.judge_clock(hands_over);
}

void Member::leave() {
  if (state_.phase == MemberPhase::kMember) state_.phase = MemberPhase::kLeaving;
}

void Member::remove(NodeId node) {
  removed_ = node;
  tenure_.quorum().remove(node);
}

// Not while that node has standing: it would no longer be asked for promises.
void Member::consider_removal(const ClockReading& now) {
  const auto peer = view_.peers().find(removed_);
  if (peer == view_.peers().end() || seems_alive(peer->second, now)) {
    removed_ = 0;
  } else if (view_.map().count_of(removed_) == 0 &&
             now.tai.earliest > peer->second.record.stands_until()) {
    CoordinatorRequest& request = requests_.ask(Purpose::kRemove, now);
    request.expected.push_back({state_.keys.node(removed_), peer->second.mod_revision});
    request.deletes = {state_.keys.node(std::exchange(removed_, 0))};
  }
}

}  // namespace driftlock::cluster
