// Member: one node's part in the cluster, as a pure state machine. It is told the coordinator's
// answers and the peers' messages; it says what to ask, what to send, and what the engines may
// serve. Owned by the ClusterNode. docs/ownership.md maps its rules to their places.
//
// Member runs its parts in each phase, and gives them the coordinator's answers. Each part uses
// only those that are declared before it.
//
// Time. Member reads its clock once for everything it is told, after it was told. So nothing is
// judged by a reading older than itself, however long the thread stood still. All its times are
// steady (steady_time.hpp); only the coordinator's values are times of day.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "src/cluster/member/admission.hpp"

namespace driftlock::cluster {

class Member {
 public:
  using Clock = std::function<ClockReading()>;
  using Counters = MemberCounters;

  // `uptime`: a clock that never steps.
  Member(const MemberOptions& options, const Incarnation& self, Clock clock,
         std::function<Nanoseconds()> uptime)
      : context_(options, self, std::move(clock), std::move(uptime)),
        view_(context_, self),
        tenure_(context_, view_, requests_, self) {}

  // Time has passed. lease_end_wanted: the latest lease end any client has asked for.
  void step(Nanoseconds lease_end_wanted_tai_ns);
  void answered(const CoordinatorAnswer& answer);
  void received(const PeerMessage& message) { promises_.received(message); }
  // Of a datagram that has arrived before the last call of now().
  void compare_clock(const PeerStamp& stamp) { context_.time.compare_with(stamp); }
  [[nodiscard]] bool next_request(CoordinatorRequest& request) { return requests_.next(request); }
  [[nodiscard]] bool next_message(PeerMessage& message) { return promises_.next(message); }
  [[nodiscard]] bool next_note(Note& note) { return context_.notes.next(note); }
  // TAI (`middle`) at which step() is wanted at the latest.
  [[nodiscard]] Nanoseconds wake_at() const { return context_.due.step_ns; }

  // Engines serve what map() gives to this node, except moving(), while `latest` is before
  // serve_until(), and promise no lease past horizon().
  [[nodiscard]] const SlotMap& map() const { return view_.map(); }
  [[nodiscard]] const MoveOrder* moving() const { return giver_.moving(); }
  [[nodiscard]] Nanoseconds serve_until() const { return tenure_.serve_until(); }
  [[nodiscard]] Nanoseconds horizon() const { return tenure_.lease().horizon(); }
  [[nodiscard]] const TokenFloor& tokens() const { return context_.tokens; }
  void note_tokens_given(std::uint64_t end) { context_.tokens.note_given(end); }
  [[nodiscard]] const ServiceIdentity& service() const { return context_.service; }
  // The highest epoch that the node has heard of.
  [[nodiscard]] std::uint32_t highest_epoch() const { return context_.past.highest_epoch; }

  // While there is a reason, the node does not join. A reason that is no trouble is not reported.
  void stay_out(std::optional<Note> why) { admission_.stay_out(std::move(why)); }
  // The fingerprints for NodeRecord::keys. The next renewal writes them.
  void set_keys(std::vector<std::uint32_t> keys) { context_.self.keys = std::move(keys); }
  // The gossip's verdict on this node's clock.
  void judge_clock(bool may_take_over, bool hands_over);
  void leave();  // after a drain: deletes this node's record
  // Takes that node's vote away, and deletes its record if it is silent and owns nothing.
  void remove(NodeId node);

  [[nodiscard]] ClockReading now() const { return context_.now(); }
  [[nodiscard]] const SteadyTime& time() const { return context_.time; }
  [[nodiscard]] const MemberOptions& options() const { return context_.options; }
  [[nodiscard]] MemberPhase phase() const { return context_.phase; }
  [[nodiscard]] bool is_member() const { return context_.is_member(); }
  [[nodiscard]] const NodeRecord& self() const { return context_.self; }
  // The clients' address for this node id. After this node's service it may be a successor's.
  [[nodiscard]] const NodeRecord& in_service() const {
    return phase() == MemberPhase::kOusted ? context_.successor : context_.self;
  }
  [[nodiscard]] const Peers& peers() const { return view_.peers(); }
  [[nodiscard]] const Counters& counters() const { return context_.counters; }
  // Why this node is no member, or the coordinator does not answer; empty if all is well.
  [[nodiscard]] const std::string& trouble() const { return context_.notes.trouble(); }

  [[nodiscard]] StoreView& view() { return view_; }
  [[nodiscard]] const StoreView& view() const { return view_; }
  [[nodiscard]] StoreRequests& requests() { return requests_; }
  [[nodiscard]] const StoreRequests& requests() const { return requests_; }
  [[nodiscard]] Tenure& tenure() { return tenure_; }
  [[nodiscard]] const Tenure& tenure() const { return tenure_; }
  [[nodiscard]] TakeOver& take_over() { return take_over_; }
  [[nodiscard]] const TakeOver& take_over() const { return take_over_; }
  [[nodiscard]] SlotGiver& giver() { return giver_; }
  [[nodiscard]] Promises& promises() { return promises_; }

 private:
  void act_as_member(const ClockReading& now);
  [[nodiscard]] bool try_removal(NodeId node, const ClockReading& now);
  void keep_out_of_other_service(const ClockReading& now);
  void absorb(const CoordinatorAnswer& answer);
  void follow_map();
  void settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
              const ClockReading& now);
  void applied(const PendingRequest& asked, std::int64_t revision, const ClockReading& now);

  MemberContext context_;
  StoreView view_;
  StoreRequests requests_{context_, view_};
  Tenure tenure_;
  TakeOver take_over_{context_, view_, requests_, tenure_};
  SlotGiver giver_{context_, view_, requests_, tenure_};
  Promises promises_{context_, view_, requests_, tenure_, giver_};
  Admission admission_{context_, view_, requests_, tenure_, giver_.moves(), promises_};
  std::set<NodeId> removed_;  // the nodes whose records are to be deleted
};

}  // namespace driftlock::cluster
