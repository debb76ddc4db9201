#include "src/cluster/member/store_requests.hpp"

#include <algorithm>

#include "src/cluster/deadlines.hpp"

namespace driftlock::cluster {

bool StoreRequests::next(CoordinatorRequest& request) {
  if (unsent_.empty()) return false;
  request = std::move(unsent_.front());
  unsent_.pop_front();
  DRIFTLOCK_ASSERT(!request.expected.empty() || open_.begin(request.id).purpose == Purpose::kRead);
  open_.sent(request);
  return true;
}

void StoreRequests::note_answer(const PendingRequest& asked, const ClockReading& now) {
  context_.notes.answered();
  unanswered_since_ns_ = kNever;
  if (now.state == ClockState::kLost) return;
  answered_at_ns_ = now.tai.earliest;
  round_trip_ns_ = std::clamp<Nanoseconds>(saturating_add(now.tai.latest, -asked.begun_latest_ns),
                                           0, context_.options.grace_ns);
}

void StoreRequests::clear() {
  open_.clear();
  unsent_.clear();
}

CoordinatorRequest& StoreRequests::ask(Purpose purpose, const ClockReading& now) {
  CoordinatorRequest& request = unsent_.emplace_back();
  request.id = new_id();
  request.is_urgent = true;
  PendingRequest& open = open_.begin(request.id);
  open.purpose = purpose;
  open.begun_earliest_ns = now.tai.earliest;
  open.begun_latest_ns = now.tai.latest;
  open.revision = revisions_.newest;
  unanswered_since_ns_ = std::min(unanswered_since_ns_, now.tai.latest);
  const std::string identity = keys_.identity(self_.id);
  open.known = {{keys_.map(), revisions_.map},
                {keys_.node(self_.id), revisions_.self},
                {identity, revisions_.identity}};
  const bool believes_peers = context_.is_member() || (context_.phase == MemberPhase::kJoining &&
                                                       !context_.past.restore_is_waited_out);
  for (const auto& [id, peer] : view_.peers()) {
    const std::int64_t told = believes_peers ? view_.told_renewals().revision_of(id) : 0;
    open.known.push_back({keys_.node(id), std::max(peer.mod_revision, told)});
  }
  open.map_version = context_.past.map_version;
  open.outdated = context_.past.is_ahead_of(view_.map().version);
  request.then = request.otherwise = {keys_.map(), keys_.map_written(), keys_.nodes(), identity};
  if (purpose == Purpose::kRead && !context_.is_member()) request.then.push_back(keys_.service());
  if (purpose == Purpose::kRead) return request;
  DRIFTLOCK_ASSERT(context_.is_member() || context_.phase == MemberPhase::kJoining);
  request.then = {keys_.nodes(), identity};  // the map is the old one, or this request's
  request.expected = {{keys_.map(), revisions_.map}, {identity, revisions_.identity}};
  return request;
}

CoordinatorRequest& StoreRequests::begin_read(const ClockReading& now) {
  context_.due.request_ns = now.tai.middle() + context_.options.renew_ns;
  return ask(Purpose::kRead, now);
}

CoordinatorRequest& StoreRequests::begin_map_change(Purpose purpose, const SlotMap& map,
                                                    const ClockReading& now) {
  DRIFTLOCK_ASSERT(context_.is_member());
  CoordinatorRequest& request = ask(purpose, now);
  put_map(map, request, now);
  // Peers learn of the drain with the map, or they would give the slots back to balance it.
  if (self_.state == NodeState::kDraining && view_.recorded_state() != NodeState::kDraining) {
    request.expected.push_back({keys_.node(self_.id), revisions_.self});
    request.puts.push_back({keys_.node(self_.id), encode(as_written(self_, context_.time)), 0});
  }
  return request;
}

void StoreRequests::put_map(SlotMap map, CoordinatorRequest& request, const ClockReading& now) {
  DRIFTLOCK_ASSERT_IN_TESTS(may_follow(map, view_.map()));
  map.version = std::max(map.version, context_.past.least_version);
  const ClockNow clock(later_by(now, context_.time.jumped()));
  map.first_token = context_.tokens.first_token_for(map, view_.map(), clock);
  std::string written = std::to_string(context_.time.stamp().tai.earliest);
  if (map.first_token != 0) written += " " + std::to_string(map.first_token);
  request.puts.push_back({keys_.map(), encode(later_by(map, context_.time.shift_out())), 0});
  request.puts.push_back({keys_.map_written(), std::move(written), 0});
  open_.begin(request.id).map = map;
}

void StoreRequests::read_records() {
  if (context_.phase != MemberPhase::kMember || open_.waits_for(Purpose::kRead)) return;
  ask(Purpose::kRead, context_.now());
}

void StoreRequests::heard_of_map(std::uint64_t version) {
  if (version > view_.map().version) read_records();
}

}  // namespace driftlock::cluster
