// Member: one node's part in the cluster, as a pure state machine. It is told the coordinator's
// answers and the peers' messages; it says what to ask, what to send, and what the engines may
// serve. Owned by the ClusterNode. docs/ownership.md maps its rules to their places.
//
// Member keeps the map and the records as the coordinator told them, and writes to it. Its parts
// decide: Joining when it may begin, OwnershipLease until when it may serve, Moves which slots it
// hands over, Resumption when it may go on after a lapse, EpochQuorum when it may skip epochs,
// Vouching whether other nodes may still serve without the coordinator.
//
// Time. Member reads its clock once for everything it is told, after it was told. So nothing is
// judged by a reading older than itself, however long the thread stood still. All its times are
// steady (steady_time.hpp); only the coordinator's values are times of day.
//
// A request that was not answered may be applied at any time (pending_requests.hpp): until a newer
// map is known, slots that it gives away are not served. Every write is on condition that nobody
// has joined under this node's id since (identity.hpp).
#pragma once

#include <bitset>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "src/cluster/coordinator.hpp"
#include "src/cluster/member/absence.hpp"
#include "src/cluster/member/epoch_quorum.hpp"
#include "src/cluster/member/joining.hpp"
#include "src/cluster/member/known_past.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/moves.hpp"
#include "src/cluster/member/ownership_lease.hpp"
#include "src/cluster/member/pending_requests.hpp"
#include "src/cluster/member/vouching.hpp"
#include "src/cluster/notes.hpp"
#include "src/cluster/records/peer_message.hpp"
#include "src/cluster/records/store_keys.hpp"

namespace driftlock::cluster {

enum class MemberPhase : std::uint8_t {
  kReading,  // what is written at the coordinator
  kJoining,  // waits until its predecessor has ended, then writes its record
  kMember,
  kLeaving,  // deletes its record
  kLeft,
  kOusted,   // another machine has this node's id
  kPutBack,  // the coordinator was restored: waits until all earlier leases are over, then joins
};

class Member {
 public:
  using Clock = std::function<ClockReading()>;

  // `uptime`: a clock that never steps.
  Member(const MemberOptions& options, const Incarnation& self, Clock clock,
         std::function<Nanoseconds()> uptime);
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  [[nodiscard]] ClockReading now() const { return clock_(); }
  [[nodiscard]] const SteadyTime& time() const { return time_; }
  // Time has passed. lease_end_wanted: the latest lease end any client has asked for.
  void step(Nanoseconds lease_end_wanted_tai_ns);
  void answered(const CoordinatorAnswer& answer);
  void received(const PeerMessage& message);
  // The answer to an enquiry. It goes to the enquiry's source, since its sender may have no record.
  [[nodiscard]] std::optional<PeerMessage> news_for(const PeerMessage& message) const;
  // False if the next owner has gone meanwhile: the hand-over is off.
  bool freeze(std::uint64_t move);
  void transferred(std::uint64_t move, HandOver how);
  // A peer knows a map of that version.
  void heard_of_map(std::uint64_t version);
  // The engine has every holder in these slots, and in no other slot of another node.
  void know_holders(const SlotSet& slots) { known_holders_ = slots; }
  // While it is wanted, the member tries to write a map with SlotMap::has_kept.
  void want_kept(bool is_wanted) {
    if (!std::exchange(wants_kept_, is_wanted) && is_wanted && !map_.has_kept)
      wake(clock_().tai.middle());
  }
  void know_disk_horizon(Nanoseconds tai_ns) { vouching_.know_disk_horizon(tai_ns); }

  [[nodiscard]] bool next_request(CoordinatorRequest& request);
  [[nodiscard]] bool next_message(PeerMessage& message);
  [[nodiscard]] bool next_move(MoveOrder& order);
  // TAI (`middle`) at which step() is wanted at the latest.
  [[nodiscard]] Nanoseconds wake_at() const { return due_.step_ns; }

  // Engines serve what map() gives to this node, except moving(), while `latest` is before
  // serve_until(), and promise no lease past horizon().
  [[nodiscard]] const SlotMap& map() const { return map_; }
  // Rises whenever map() changes. Its version may not: a restored coordinator counts anew.
  [[nodiscard]] std::uint64_t map_changes() const { return map_changes_; }
  [[nodiscard]] std::int64_t map_revision() const { return revisions_.map; }
  [[nodiscard]] Nanoseconds serve_until() const;
  // ClockReading::jumped_ahead_ns for which serve_until() holds.
  [[nodiscard]] Nanoseconds steps_followed() const { return lease_.steps_followed(); }
  [[nodiscard]] Nanoseconds horizon() const { return lease_.horizon(); }
  [[nodiscard]] const MoveOrder* moving() const {
    return stands_still(moves_.stage()) ? &moves_.order() : nullptr;
  }
  // To be kept on disk: the newest map version and the highest epoch that it has heard of, and the
  // horizon that peers have asked it to vouch for.
  [[nodiscard]] std::uint64_t newest_version() const {
    return std::max(past_.map_version, map_.version);
  }
  [[nodiscard]] std::uint32_t highest_epoch() const { return past_.highest_epoch; }
  [[nodiscard]] Nanoseconds horizon_of_peers() const { return vouching_.horizon_wanted(); }
  // The lease end in this node's record, as far as the coordinator has confirmed it.
  [[nodiscard]] Nanoseconds written_end() const { return lease_.written().lease_end_ns; }
  // Whether the peers' records were read no earlier than map() was written; and to have them read.
  [[nodiscard]] bool knows_records() const { return revisions_.nodes >= revisions_.map; }
  void read_records();
  // The next renewal is written to the coordinator, though the peers' promises would carry on.
  void renew_soon();
  // Once `earliest` is past it, that node serves nothing until it has read the map, and this one
  // may take over from it. kNever while this one has no standing.
  [[nodiscard]] Nanoseconds stops_at(NodeId node, const ClockReading& now) const;
  // Whether a change of the map would probably get no answer, and stop its slots meanwhile.
  [[nodiscard]] bool is_coordinator_late(const ClockReading& now) const {
    return !notes_.is_answered() ||
           now.tai.latest >
               saturating_add(unanswered_since_ns_, options_.ownership_ns + 2 * round_trip_ns_);
  }

  // The operator's order. To undrain ends a yield, too.
  void drain(bool draining);
  // While there is a reason, the node does not join. A reason that is no trouble is not reported.
  void keep_out(std::optional<Note> why) { why_kept_out_ = std::move(why); }
  // The fingerprints for NodeRecord::keys. The next renewal writes them.
  void set_keys(std::vector<std::uint32_t> keys) { self_.keys = std::move(keys); }
  // The gossip's verdict on this node's clock.
  void judge_clock(bool may_take_over, bool hands_over);
  // While its disk is behind, the node hands its slots over and takes none.
  void judge_disk(bool is_behind) { set_unfit(kDiskIsBehind, is_behind); }
  void want_move(std::uint16_t slot, OwnerEndpoint to) { moves_.want(slot, to); }
  // Clients cannot use this node. must_yield() follows once the coordinator has recorded that.
  void want_yield() { set_unfit(kIsUnreached, true); }
  [[nodiscard]] bool must_yield() const;
  // Gives all slots away at once, without their holders. The engines
  // must have stopped (serve_until() is in the past from now on) before yielded() is called.
  void yield();
  void yielded();
  void end_yield() { set_unfit(kIsUnreached, false); }
  void leave();  // after a drain: deletes this node's record
  // For a node that must end without the coordinator. It takes nothing over from now on and tells
  // its peers so, which then need its promises no longer.
  void retire() { retires_ = true; }
  [[nodiscard]] bool retires() const { return retires_; }
  // Takes that node's vote away, and deletes its record if it is silent and owns nothing.
  void remove(NodeId node);
  // Forwards clients' reports that a node is unreachable to that node, which checks them.
  void report_unreachable(NodeId node, std::uint64_t reporter);
  // The hosts that have reported this node as unreachable since the last call.
  [[nodiscard]] std::vector<std::uint64_t> take_reporters() {
    return std::exchange(reporters_, {});
  }

  // For people.
  struct Counters {
    std::uint64_t renewals = 0;
    std::uint64_t renewals_failed = 0;
    std::uint64_t take_overs = 0;  // slots
    std::uint64_t moves = 0;       // slots
    std::uint64_t lapses = 0;      // times that the ownership lease ended, for however short
    std::uint64_t promises = 0;
    std::uint64_t yields = 0;
    std::uint64_t put_backs = 0;  // times that the coordinator was found restored
    std::uint64_t absences = 0;   // times that it was silent for `grace`
  };
  [[nodiscard]] MemberPhase phase() const { return phase_; }
  [[nodiscard]] bool is_member() const {
    return phase_ == MemberPhase::kMember || phase_ == MemberPhase::kLeaving;
  }
  [[nodiscard]] bool lapsed() const { return lease_.lapsed(); }
  [[nodiscard]] const NodeRecord& self() const { return self_; }
  // The clients' address for this node id. After this node's service it may be a successor's.
  [[nodiscard]] const NodeRecord& in_service() const {
    return phase_ == MemberPhase::kOusted ? other_ : self_;
  }
  [[nodiscard]] const Peers& peers() const { return peers_; }
  [[nodiscard]] const Voters& voters() const { return quorum_.voters(); }  // to be kept on disk
  // The silent nodes that keep this one from taking over, since they may serve without etcd.
  [[nodiscard]] const std::vector<NodeId>& awaited() const { return awaited_; }
  [[nodiscard]] std::optional<Endpoint> address_of(NodeId node) const;
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] Nanoseconds confirmed_at() const { return lease_.written().asked_at_ns; }
  // Of the last request that the coordinator answered.
  [[nodiscard]] Nanoseconds round_trip() const { return round_trip_ns_; }
  // Why this node is no member, or the coordinator does not answer; empty if all is well.
  [[nodiscard]] const std::string& trouble() const { return notes_.trouble(); }
  [[nodiscard]] bool next_note(Note& note) { return notes_.next(note); }
  [[nodiscard]] const MemberOptions& options() const { return options_; }

 private:
  // Reasons to give all slots away.
  enum Unfit : std::uint8_t { kIsDrained, kClockIsOff, kDiskIsBehind, kIsUnreached, kUnfitCount };
  enum class Yielding : std::uint8_t { kNo, kEnginesRun, kEnginesStopped };
  // The newest revisions that the coordinator has reported, overall and for each key.
  struct Revisions {
    std::int64_t newest = 0;
    std::int64_t map = 0;
    std::int64_t self = 0;
    std::int64_t identity = 0;
    std::int64_t nodes = 0;
  };
  struct Due {
    Nanoseconds step_ns = kLongAgo;
    Nanoseconds request_ns = kLongAgo;   // the next renewal, read or join, at the earliest
    Nanoseconds question_ns = kLongAgo;  // to the peers
    Nanoseconds vote_ns = kLongAgo;      // the next question to the voters
    bool renewal = false;                // although promises carry the lease
  };

  // member.cpp: requests and their answers
  CoordinatorRequest& ask(Purpose purpose, const ClockReading& now);
  CoordinatorRequest& begin_read(const ClockReading& now);
  [[nodiscard]] std::uint16_t majority_to_record(const ClockReading& now) const;
  CoordinatorRequest& write_record(Purpose purpose, const ClockReading& now);
  void act_as_member(const ClockReading& now);
  void settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
              const ClockReading& now);
  void applied(const PendingRequest& asked, std::int64_t revision, const ClockReading& now);
  // Whether the coordinator has been silent for as long as a restore takes.
  [[nodiscard]] bool was_away(const ClockReading& now) const {
    return now.tai.earliest > saturating_add(answered_at_ns_, options_.absence_ns());
  }
  void check_lease(const ClockReading& now);
  void set_unfit(Unfit reason, bool holds);
  void consider_removal(const ClockReading& now);
  void wake(Nanoseconds at_tai_ns) { due_.step_ns = std::min(due_.step_ns, at_tai_ns); }
  [[nodiscard]] bool may_serve() const { return !lease_.lapsed() && yielding_ == Yielding::kNo; }

  // member_join.cpp: to join, and to go on after a lapse or a restore
  void consider_join(const ClockReading& now);
  void begin_join(const ClockReading& now);
  void look_for_peers(const ClockReading& now);
  void consider_resuming(const ClockReading& now);
  [[nodiscard]] std::optional<Unheard> find_unheard(const ClockReading& now) const;
  [[nodiscard]] bool agree_on_gap(const std::optional<Unheard>& unheard, const ClockReading& now);
  [[nodiscard]] std::optional<Nanoseconds> outlast_vouching(const ClockReading& now);
  void was_put_back();
  void wait_for_old_leases(const ClockReading& now);
  void begin_anew();
  void end_service(const NodeRecord& other, const std::string& why);

  // member_reading.cpp: the coordinator's answers and events
  void absorb(const CoordinatorAnswer& answer);
  void absorb_map(const KeyValue& pair, const KeyValue* written);
  void take_map(const SlotMap& map, std::int64_t revision);
  void absorb_nodes(const CoordinatorAnswer& answer);
  void absorb_self(const NodeRecord& record, std::int64_t revision);
  void absorb_identity(const CoordinatorAnswer& answer);

  // member_peers.cpp: promises
  [[nodiscard]] bool is_stuck(const ClockReading& now) const;
  [[nodiscard]] bool may_be_vouched_for() const;
  void ask_peers(const ClockReading& now);
  void ask_voters(const ClockReading& now);
  [[nodiscard]] PeerMessage news_to(NodeId node) const;
  void promise(const PeerMessage& message, const ClockReading& now);

  // member_map.cpp: changes of the map
  [[nodiscard]] DoubtVerdict judge_owner(NodeId node, const ClockReading& now) const;
  [[nodiscard]] Nanoseconds takes_over_at(NodeId node, const ClockReading& now) const;
  void consider_take_over(const ClockReading& now);
  void begin_take_over(NodeId gone, const ClockReading& now);
  PendingRequest& begin_map_change(Purpose purpose, const SlotMap& map, const ClockReading& now);
  PendingRequest& put_map(const SlotMap& map, CoordinatorRequest& request);
  void begin_yield(const ClockReading& now);
  void consider_move(const ClockReading& now);
  void carry_on_move(const ClockReading& now);
  [[nodiscard]] bool next_owner_lives(const ClockReading& now) const;

  const MemberOptions options_;
  const StoreKeys keys_;
  SteadyTime time_;
  const Clock clock_;  // steady
  const Identity identity_;
  NodeRecord self_;
  NodeState recorded_state_ = NodeState::kUp;  // in its record, as last read
  NodeRecord other_;  // the machine with this node's id for which it has made way
  MemberPhase phase_ = MemberPhase::kReading;
  Due due_;
  Nanoseconds running_since_ns_ = kLongAgo;  // `latest` when its thread last woke from a stall
  Nanoseconds lease_end_wanted_ns_ = kLongAgo;

  std::uint64_t last_id_ = 0;  // of requests and hand-overs
  PendingRequests open_;
  Nanoseconds round_trip_ns_ = 0;
  Nanoseconds answered_at_ns_ = kLongAgo;     // `earliest`
  Nanoseconds unanswered_since_ns_ = kNever;  // `latest` of the first request after that answer
  std::deque<CoordinatorRequest> requests_;
  std::deque<PeerMessage> messages_;
  Notes notes_;
  Counters counters_;

  Revisions revisions_;
  SlotMap map_;
  std::uint64_t map_changes_ = 0;
  SlotSet known_holders_;
  Peers peers_;

  KnownPast past_;
  std::optional<Note> why_kept_out_;
  Joining joining_;
  OwnershipLease lease_;
  Resumption resumption_;
  EpochQuorum quorum_;
  Vouching vouching_;
  Moves moves_;

  std::bitset<kUnfitCount> unfit_;
  bool may_take_over_ = true;
  bool retires_ = false;
  bool wants_kept_ = false;
  Yielding yielding_ = Yielding::kNo;
  std::vector<std::uint64_t> reporters_;
  std::vector<NodeId> awaited_;
  NodeId removed_ = 0;  // the node whose record is to be deleted
};

}  // namespace driftlock::cluster
