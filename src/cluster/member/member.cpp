#include "src/cluster/member/member.hpp"

#include <algorithm>

#include "src/base/mark.hpp"

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kIdleNs = kSecond;  // between two steps, at most

}  // namespace

void Member::step(Nanoseconds lease_end_wanted_tai_ns) {
  const ClockReading now = context_.now();
  const Nanoseconds middle = now.tai.middle();
  tenure_.want_lease_end(lease_end_wanted_tai_ns);
  tenure_.check_lease(now);
  context_.due.step_ns = saturating_add(middle, kIdleNs);
  if (now.state == ClockState::kLost) return;  // without a clock, the present lease runs out
  switch (context_.phase) {
    case MemberPhase::kReading:
      if (!requests_.pending().waits_for(Purpose::kRead) && middle >= context_.due.request_ns)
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
       {context_.due.request_ns, context_.due.question_ns, context_.due.vote_ns}) {
    if (due_ns > middle) context_.wake(due_ns);
  }
}

void Member::act_as_member(const ClockReading& now) {
  tenure_.want_horizon(now);
  if (tenure_.lease().lapsed()) admission_.consider_resuming(now);
  tenure_.consider_renewal(now);
  promises_.ask_peers(now);
  if (context_.yielding != Yielding::kNo) giver_.begin_yield(now);
  take_over_.consider(giver_.moves().owners(view_.map()), now);
  giver_.consider_move(now);
}

void Member::answered(const CoordinatorAnswer& answer) {
  const ClockReading now = context_.now();
  tenure_.check_lease(now);
  if (answer.id == 0) {
    const bool listens = context_.phase != MemberPhase::kPutBack && context_.time.has_begun();
    if (listens && context_.service.trusts_coordinator()) absorb(answer);
    return;
  }
  const std::optional<PendingRequest> asked = requests_.pending().answered(answer);
  if (!asked) return;
  context_.wake(now.tai.middle());
  if (!answer.reached) {
    view_.joining().unanswered(view_.revisions().map == 0 && context_.past.map_version == 0);
    context_.notes.unanswered(answer.trouble);
    if (asked->purpose == Purpose::kRenew) ++context_.counters.renewals_failed;
    return;
  }
  if (!context_.service.accept(answer)) return keep_out_of_other_service(now);
  if (now.state != ClockState::kLost && requests_.was_away(now)) {
    tenure_.quorum().begin_round();
    // Peers may have rejoined meanwhile, in a state that a second restore has erased.
    const bool rejoins = context_.phase == MemberPhase::kPutBack || context_.past.skips_epochs;
    DRIFTLOCK_MARK("away-while-rejoining", rejoins);
    if (rejoins) context_.past.restored_by_ns = kNever;
  }
  requests_.note_answer(*asked, now);
  // Promises report this version, even if the answer is discarded below.
  if (answer.succeeded)
    context_.past.map_version = std::max(context_.past.map_version, asked->map.version);
  if (context_.phase == MemberPhase::kPutBack || context_.phase == MemberPhase::kOusted) return;
  if (has_gone_back(*asked, answer)) return context_.was_put_back();
  settle(*asked, answer, now);
  tenure_.check_lease(now);
}

void Member::keep_out_of_other_service(const ClockReading& now) {
  context_.notes.answered();
  context_.notes.kept_out(
      "this node does not join: its etcd belongs to another service, such as a restored copy of "
      "this one. Correct cluster.etcd_endpoints. If the node is meant to join that service, remove "
      "the file `service` from its state directory, and restart it",
      true);
  context_.due.request_ns = saturating_add(now.tai.middle(), kSecond);
}

void Member::absorb(const CoordinatorAnswer& answer) {
  const std::int64_t map_revision = view_.revisions().map;
  view_.absorb_map(answer, tenure_.lease().horizon());
  if (context_.phase == MemberPhase::kPutBack) return;
  if (view_.revisions().map != map_revision) follow_map();
  view_.absorb_records(answer);
  tenure_.quorum().follow(view_.peers(), context_.is_member() && tenure_.may_serve(),
                          context_.now());
  requests_.pending().settle(std::bind_front(&StoreView::revision_of, &view_));
}

// Requests that were bound to the map before can no longer be applied.
void Member::follow_map() {
  tenure_.lease().uncap_horizon();
  context_.counters.moves += giver_.moves().follow(view_.map(), context_.now());
}

void Member::settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
                    const ClockReading& now) {
  DRIFTLOCK_MARK("renewed-in-an-earlier-state",
                 answer.succeeded && asked.outdated && asked.purpose == Purpose::kRenew);
  // If a newer map was known, only a restored coordinator can accept a swap of this one.
  if (answer.succeeded && asked.outdated && asked.purpose != Purpose::kRead) {
    return context_.was_put_back();
  }
  const bool joins = asked.purpose == Purpose::kJoin;
  const bool renews = asked.purpose == Purpose::kRenew;
  if (answer.succeeded && (joins || renews)) view_.note_written(answer.revision, joins);
  if (answer.succeeded && joins) {
    context_.phase = MemberPhase::kMember;
    context_.past.skips_epochs = false;
    context_.service.joined();
    view_.told_renewals().joined(now.state == ClockState::kLost ? kNever : now.tai.latest);
    context_.time.forget(context_.self.id);  // the predecessor
    context_.notes.joined();
  }
  // A watch may have reported a newer map already.
  if (answer.succeeded && asked.map.version != 0 && answer.revision > view_.revisions().map) {
    view_.take_map(asked.map, answer.revision, tenure_.lease().horizon());
    follow_map();
  }
  absorb(answer);
  if (context_.phase == MemberPhase::kPutBack || context_.phase == MemberPhase::kOusted) return;
  // A peer, or this node before its restart, knew a newer map than the coordinator has.
  const bool reads_map = asked.purpose == Purpose::kRead || !answer.succeeded;
  const bool knows =
      context_.phase == MemberPhase::kJoining || context_.phase == MemberPhase::kMember;
  if (reads_map && knows && !context_.past.restore_is_waited_out &&
      view_.map().version < asked.map_version) {
    return context_.was_put_back();
  }
  if (answer.succeeded) return applied(asked, answer.revision, now);
  if (renews) ++context_.counters.renewals_failed;
  if (renews || joins) context_.due.request_ns = kLongAgo;
}

void Member::applied(const PendingRequest& asked, std::int64_t revision, const ClockReading& now) {
  switch (asked.purpose) {
    case Purpose::kRead:
      if (context_.phase != MemberPhase::kReading) return;
      context_.due.request_ns = kLongAgo;
      context_.phase = MemberPhase::kJoining;
      return;
    case Purpose::kJoin:
      tenure_.lease().resume();
      context_.notes.add("joined as node " + std::to_string(context_.self.id) + ", " +
                         std::to_string(view_.map().count_of(context_.self.id)) + " slots");
      [[fallthrough]];
    case Purpose::kRenew:
      tenure_.record_was_written(asked, revision, now);
      // The coordinator answers now, and the renewals pace the attempts.
      std::erase_if(removed_, [&](NodeId node) { return try_removal(node, now); });
      return;
    case Purpose::kTakeOver:
      context_.counters.take_overs += asked.taken;
      return context_.notes.add("node " + std::to_string(asked.gone) +
                                "'s lease has ended: its slots have new owners");
    case Purpose::kYield:
      context_.yielding = Yielding::kNo;
      ++context_.counters.yields;
      return;
    case Purpose::kLeave:
      context_.phase = MemberPhase::kLeft;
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
  if (context_.phase == MemberPhase::kMember) context_.phase = MemberPhase::kLeaving;
}

void Member::remove(NodeId node) {
  removed_.insert(node);
  tenure_.quorum().remove(node);
}

// True if the order has ended: the record is gone, or the node runs again. A request alone does not
// end it, because any change of the map makes the request fail. The record must stay while the node
// has slots or standing, or the node would no longer be asked for promises.
bool Member::try_removal(NodeId node, const ClockReading& now) {
  if (!context_.is_member() || now.state == ClockState::kLost) return false;
  const auto peer = view_.peers().find(node);
  if (peer == view_.peers().end() || seems_alive(peer->second, now)) return true;
  if (view_.map().count_of(node) != 0 || now.tai.earliest <= peer->second.record.stands_until())
    return false;
  CoordinatorRequest& request = requests_.ask(Purpose::kRemove, now);
  request.expected.push_back({context_.keys.node(node), peer->second.mod_revision});
  request.deletes = {context_.keys.node(node)};
  return false;
}

}  // namespace driftlock::cluster
