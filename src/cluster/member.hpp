// Member: one node's part in the cluster, as a pure state machine: its ownership lease, the map it
// knows, taking over from the dead, handing over to the living. Owned by the cluster thread, or by
// the simulator. It is told the coordinator's answers and what peers say; it says what to ask, what
// to send, and what the engines may serve. No I/O. docs/ownership.md maps its rules to their
// places.
//
// Time. Member reads the clock that it is given once for everything it is told, after it was told.
// So nothing is judged by a reading older than itself, however long the thread stood still.
//
// Ownership is a lease in time, carried in one of two ways, the later end counting:
//  - written at the coordinator: my record says until when I may serve. Whoever takes over reads it
//    there, waits until its own `earliest` is past it, and swaps the map on condition that neither
//    the map nor my record has changed since. My renewal is on condition that the map has not.
//  - promised by all the others (the peers that may take over): each will not before that instant.
//    So a coordinator that elects a leader, or is gone for a while, stops nobody. This carries
//    until `grace` after the coordinator's last word, and not once the lease has lapsed.
// While promises carry it the record is written once in `quiet`, and a node's standing, its right
// to take over, outlasts its written lease by as much.
//
// Why that is safe. A peer takes over only when its `earliest` is past my record's end and past its
// own promise to me, and I serve only while my `latest` is before one of these: for any taker my
// end came first. Only who has its standing takes over. A peer
// whose standing I saw ended in the answer to my renewal is left out of "all the others": when
// it writes again it takes over nothing for `grace`, which is longer than I rely on promises
// without asking it; and a swap that it sent before fails, because my renewal changed my record.
// The lease horizon (no client is promised a lease past it) is published and promised in the same
// two ways; a taker grants nothing fresh until it has passed.
//
// What was asked for and not answered may be applied at any time (pending_requests.hpp): until a
// newer map is known, slots that it gives away are not served. Whatever is written is on condition
// that nobody has joined under this node's id since (identity.hpp).
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/cluster/absence.hpp"
#include "src/cluster/coordinator.hpp"
#include "src/cluster/identity.hpp"
#include "src/cluster/move_stage.hpp"
#include "src/cluster/node_record.hpp"
#include "src/cluster/notes.hpp"
#include "src/cluster/peer_message.hpp"
#include "src/cluster/peers.hpp"
#include "src/cluster/pending_requests.hpp"
#include "src/cluster/placement.hpp"
#include "src/cluster/slot_map.hpp"
#include "src/cluster/store_keys.hpp"

namespace driftlock::cluster {

struct MemberOptions {
  std::string prefix = "/driftlock/main/";
  Nanoseconds ownership_ns = 200 * kMillisecond;  // term of the ownership lease
  Nanoseconds renew_ns = 66 * kMillisecond;       // between two renewals
  // Between two at the coordinator, while promises carry the lease; a third of `grace` at most.
  Nanoseconds quiet_ns = kSecond;
  Nanoseconds grace_ns = 5 * kSecond;  // promises carry so long past the coordinator's last word
  Nanoseconds stagger_ns = 5 * kMillisecond;  // between two survivors' attempts to take over
  Nanoseconds term_default_ns = 5 * kSecond;  // of clients: the horizon stays so far ahead
  bool rebalance = true;
  Nanoseconds rebalance_after_ns = 2 * kSecond;  // members unchanged for so long
  std::uint32_t move_slots_max = 128;            // in one hand-over
};

// Who begins, and what it remembers.
struct Incarnation {
  NodeRecord record;  // horizon_tai_ns: past which the incarnations before promised no lease
  Identity identity;
  std::uint32_t epoch_seen = 0;   // no token that it knew of, or gave, has a higher one
  std::uint64_t map_version = 0;  // the newest map of the cluster's that it has seen
  // Where its state is lost, and the coordinator has no map either: what to begin above, and how
  // long to wait.
  std::uint32_t unknown_epoch = 0;
  Nanoseconds unknown_leases_ns = 0;
};

// A hand-over to be carried out. When `to` is ready, freeze(): the engine of `from` stops serving
// these slots, and gives their holders away. transferred() tells the end of it.
struct MoveOrder {
  std::uint64_t id = 0;
  OwnerEndpoint from;
  OwnerEndpoint to;
  std::vector<std::uint16_t> slots;
};

// How a hand-over has ended. Where the locks could not be given along, their holders reclaim them,
// and nothing fresh is granted before the leases of the old owner are over.
enum class HandOver : std::uint8_t { kFailed, kByReclaim, kWithLocks };

enum class MemberPhase : std::uint8_t {
  kReading,  // what is written at the coordinator
  kJoining,  // waits for its own incarnation before to be over, then writes itself down
  kMember,
  kLeaving,  // has written that it is gone
  kLeft,
  kOusted,   // another machine has this node's id
  kPutBack,  // the coordinator has forgotten: waits until all leases of before are over, then joins
};

class Member {
 public:
  using Clock = std::function<ClockReading()>;

  Member(const MemberOptions& options, const Incarnation& self, Clock clock);

  // Time has passed. lease_end_wanted: the latest lease end any client has asked for.
  void step(Nanoseconds lease_end_wanted_tai_ns);
  void answered(const CoordinatorAnswer& answer);
  void received(const PeerMessage& message);
  // The answer to an enquiry. It goes to where that came from: its sender may have no record.
  [[nodiscard]] std::optional<PeerMessage> news_for(const PeerMessage& message) const;
  // False where its node has gone meanwhile: the hand-over is off.
  bool freeze(std::uint64_t move);
  void transferred(std::uint64_t move, HandOver how);
  // Somebody knows a map of that version.
  void heard_of_map(std::uint64_t version);
  // The engine has every holder in these slots, and in no other that is another's now.
  void know_holders(const SlotSet& slots) { known_holders_ = slots; }

  [[nodiscard]] bool next_request(CoordinatorRequest& request);
  [[nodiscard]] bool next_message(PeerMessage& message);
  [[nodiscard]] bool next_move(MoveOrder& order);
  // TAI (`middle`) at which step() is wanted at the latest.
  [[nodiscard]] Nanoseconds wake_at() const { return wake_at_ns_; }

  // Engines serve what map() gives to this node, but for moving(), while `latest` is before
  // serve_until(), and promise no lease past horizon().
  [[nodiscard]] const SlotMap& map() const { return map_; }
  // Rises whenever map() changes. Its version may not: a coordinator that was put back counts anew.
  [[nodiscard]] std::uint64_t map_changes() const { return map_changes_; }
  // Of any map that it has heard of: to be kept on disk.
  [[nodiscard]] std::uint64_t newest_version() const {
    return std::max(version_before_, map_.version);
  }
  [[nodiscard]] Nanoseconds serve_until() const;
  [[nodiscard]] Nanoseconds horizon() const { return horizon_ns_; }
  [[nodiscard]] const MoveOrder* moving() const { return stands_still(stage_) ? &move_ : nullptr; }
  // No token has been given under a higher one, as far as is known here: to be kept on disk.
  [[nodiscard]] std::uint32_t highest_epoch() const { return highest_epoch_; }
  // The lease end in this node's record, as far as the coordinator has confirmed it.
  [[nodiscard]] Nanoseconds written_end() const { return written_end_ns_; }
  // That, or the end of what all peers have promised, whichever is later.
  [[nodiscard]] Nanoseconds lease_end() const { return std::max(written_end_ns_, carried_until()); }
  // Whether the peers' records were read no earlier than map() was written; and to have them read.
  [[nodiscard]] bool knows_records() const { return nodes_revision_ >= map_revision_; }
  void read_records();
  // The next renewal is written to the coordinator, though the peers' promises would carry on.
  void renew_soon();
  // Once `earliest` is past it, that node serves nothing until it has read the map, and this one
  // may take over from it. kNever while this one has no standing.
  [[nodiscard]] Nanoseconds stops_at(NodeId node, const ClockReading& now) const;

  // What an operator asks for. To undrain ends a yield, too.
  void drain(bool draining) {
    drained_ = draining;
    unreached_ = unreached_ && draining;
    look_at_state();
  }
  // What the cluster's clocks say of this node's: whether it may take slots over, and whether it is
  // to give away those that it has.
  void judge_clock(bool may_take_over, bool hands_over) {
    may_take_over_ = may_take_over;
    if (std::exchange(doubted_, hands_over) != hands_over) look_at_state();
  }
  void want_move(std::uint16_t slot, OwnerEndpoint to) { wanted_moves_.push_back({slot, {}, to}); }
  // Gives all slots away at once, without handing over: clients do not reach this node. The engines
  // must have stopped (serve_until() is in the past from now on) before yielded() is called.
  void yield();
  void yielded() { yield_stopped_ = true; }
  // It takes slots again, unless it is drained.
  void end_yield() {
    unreached_ = false;
    look_at_state();
  }
  void leave();  // after a drain: writes that this node is gone
  // Deletes the record of a node that is silent and owns nothing; of any other it does not.
  void remove(NodeId node) { removed_ = node; }
  // Clients say that they do not reach that node: it is told, and takes the hint if it hears
  // nobody.
  void report_unreachable(NodeId node);
  [[nodiscard]] bool take_yield_hint() { return std::exchange(yield_hint_, false); }

  // For people.
  struct Counters {
    std::uint64_t renewals = 0;
    std::uint64_t renewals_failed = 0;
    std::uint64_t take_overs = 0;  // slots
    std::uint64_t moves = 0;       // slots
    std::uint64_t lapses = 0;
    std::uint64_t promises = 0;
    std::uint64_t yields = 0;
    std::uint64_t put_backs = 0;  // times that the coordinator had forgotten
  };
  [[nodiscard]] MemberPhase phase() const { return phase_; }
  [[nodiscard]] bool lapsed() const { return lapsed_; }
  [[nodiscard]] const NodeRecord& self() const { return self_; }
  // Where clients find the node of this id: elsewhere once this one has ended its service.
  [[nodiscard]] const NodeRecord& in_service() const {
    return phase_ == MemberPhase::kOusted ? other_ : self_;
  }
  [[nodiscard]] const Peers& peers() const { return peers_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] Nanoseconds confirmed_at() const { return confirmed_at_ns_; }
  // What keeps this node from being a member, or the coordinator from answering; empty: nothing.
  [[nodiscard]] const std::string& trouble() const {
    return notes_.why_out().empty() ? trouble_ : notes_.why_out();
  }
  [[nodiscard]] bool next_note(Note& note) { return notes_.next(note); }
  [[nodiscard]] const MemberOptions& options() const { return options_; }

 private:
  // member.cpp: renewals, answers
  CoordinatorRequest& ask(Purpose purpose, const ClockReading& now);
  void begin_read(const ClockReading& now);
  [[nodiscard]] Nanoseconds renewal_due(const ClockReading& now) const;
  void begin_renewal(const ClockReading& now);
  void act_as_member(const ClockReading& now);
  void confirm(const PendingRequest& asked, const ClockReading& now);
  void settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
              const ClockReading& now);
  void applied(const PendingRequest& asked, const ClockReading& now);
  void check_lapse(const ClockReading& now);
  void look_at_state();
  void consider_removal(const ClockReading& now);
  void want_horizon(const ClockReading& now);
  void raise_horizon();
  void wake(Nanoseconds at_tai_ns) { wake_at_ns_ = std::min(wake_at_ns_, at_tai_ns); }

  // member_join.cpp: from what is written to a record of its own; and anew, where that was lost
  void consider_join(const ClockReading& now);
  [[nodiscard]] Nanoseconds joins_after() const;
  [[nodiscard]] bool may_resume(const ClockReading& now);
  [[nodiscard]] bool allow_for_unheard(const ClockReading& now);
  void begin_join(const ClockReading& now);
  void was_put_back();
  void wait_for_old_leases(const ClockReading& now);
  void begin_anew();
  void end_service(const NodeRecord& other, const std::string& why);

  // member_reading.cpp: what the coordinator tells
  void absorb(const CoordinatorAnswer& answer);
  void absorb_map(const KeyValue& pair);
  void take_map(SlotMap map, std::int64_t revision);
  void absorb_nodes(const CoordinatorAnswer& answer);
  void absorb_self(const NodeRecord& record, std::int64_t revision);
  void absorb_identity(const CoordinatorAnswer& answer);

  // member_peers.cpp: promises
  void ask_peers(const ClockReading& now);
  void promise(const PeerMessage& message, const ClockReading& now);
  [[nodiscard]] Nanoseconds carried_until() const;

  // member_map.cpp: changes of the map
  void consider_take_over(const ClockReading& now);
  void begin_take_over(NodeId gone, const ClockReading& now);
  PendingRequest& begin_map_change(Purpose purpose, const SlotMap& map, const ClockReading& now);
  void begin_yield(const ClockReading& now);

  // member_moves.cpp: hand-overs
  void consider_move(const ClockReading& now);
  void carry_on_move(const ClockReading& now);
  void advance_move(MoveEvent event);
  void check_move();

  const MemberOptions options_;
  const StoreKeys keys_;
  const Clock clock_;
  NodeRecord self_;
  const Identity identity_;
  MemberPhase phase_ = MemberPhase::kReading;
  std::uint64_t last_id_ = 0;
  PendingRequests open_;
  std::deque<CoordinatorRequest> requests_;
  std::deque<PeerMessage> messages_;
  Notes notes_;
  Nanoseconds wake_at_ns_ = kLongAgo;
  Nanoseconds due_ns_ = kLongAgo;      // the next renewal at the earliest
  Nanoseconds ask_due_ns_ = kLongAgo;  // the next question to peers
  bool renews_soon_ = false;

  std::int64_t revision_ = 0;  // the newest that the coordinator has told
  SlotMap map_;
  std::uint64_t map_changes_ = 0;
  std::int64_t map_revision_ = 0;
  std::int64_t self_revision_ = 0;
  std::int64_t identity_revision_ = 0;
  std::int64_t joined_revision_ = 0;  // of my record when the lease last began anew
  std::int64_t nodes_revision_ = 0;
  Peers peers_;

  // Before it is a member: who has written under this node's id.
  std::optional<NodeRecord> before_;
  Identity before_identity_;
  NodeRecord other_;  // the other machine of this id, for which this one has made way
  std::uint32_t before_renewals_ = 0;  // seen since this node began
  Nanoseconds read_at_ns_ = kNever;    // `latest` when it had first read what is written

  Nanoseconds own_leases_ns_ = kLongAgo;  // of the incarnations before, as this node's disk has it
  const std::uint32_t unknown_epoch_;
  const Nanoseconds unknown_leases_ns_;

  // From before the coordinator was put back, if it was.
  Nanoseconds put_back_until_ns_ = kNever;
  bool has_waited_ = false;                  // for the leases of then
  std::uint32_t epoch_before_ = 0;           // the highest that was known
  std::uint64_t version_before_ = 0;         // of a map that anybody knows, or knew
  Nanoseconds leases_before_ns_ = kLongAgo;  // of any slot
  std::uint32_t highest_epoch_ = 0;

  // From when it may have been put back unseen.
  Absence absence_;
  Unheard unheard_;
  enum class Resumption : std::uint8_t { kListens, kRenumbers } resumption_ = Resumption::kListens;

  Nanoseconds lease_end_wanted_ns_ = kLongAgo;
  Nanoseconds horizon_wanted_ns_ = kLongAgo;
  Nanoseconds horizon_ns_ = kLongAgo;      // in force
  Nanoseconds written_end_ns_ = kLongAgo;  // confirmed by the coordinator
  Nanoseconds written_horizon_ns_ = kLongAgo;
  NodeState written_state_ = NodeState::kUp;
  Nanoseconds confirmed_at_ns_ = kLongAgo;    // `earliest` when that was asked
  Nanoseconds continuous_since_ns_ = kNever;  // `latest` when the lease last began anew
  bool lapsed_ = true;
  Nanoseconds listens_until_ns_ = kNever;  // to its peers, from the first renewal after a lapse
  // What a swap that may be applied tells of the horizon: no more is promised until a newer map.
  Nanoseconds horizon_cap_ns_ = kNever;
  std::uint64_t sequence_ = 0;
  struct Asked {
    std::uint64_t sequence = 0;
    Nanoseconds lease_end_ns = kLongAgo;
    Nanoseconds horizon_ns = kLongAgo;
  };
  std::deque<Asked> asked_;  // the latest questions to peers

  SlotSet known_holders_;
  MoveStage stage_ = MoveStage::kNone;
  MoveOrder move_;
  bool move_with_locks_ = false;
  std::vector<SlotMove> wanted_moves_;
  Nanoseconds members_since_ns_ = kLongAgo;
  std::vector<OwnerEndpoint> members_;  // as of then
  PlacementMemory placement_;
  bool yielding_ = false;
  bool yield_stopped_ = false;
  bool yield_hint_ = false;
  bool may_take_over_ = true;
  NodeId removed_ = 0;           // whose record is to go
  bool was_unanswered_ = false;  // by the coordinator, ever
  bool drained_ = false;
  bool unreached_ = false;  // by clients, since a yield
  bool doubted_ = false;
  std::string trouble_;
  Counters counters_;
};

}  // namespace driftlock::cluster
