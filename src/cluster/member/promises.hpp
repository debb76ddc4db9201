// Promises: a member's messages to and from the other nodes. They carry the ownership lease between
// two renewals, and tell of maps and epochs that the coordinator may have lost. Owned by the
// Member.
//
// Invariant: no promise goes to a node from which a pending request may take slots.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "src/cluster/member/slot_giver.hpp"

namespace driftlock::cluster {

class Promises {
 public:
  Promises(MemberContext& context, StoreView& view, StoreRequests& requests, Tenure& tenure,
           const SlotGiver& giver)
      : context_(context), view_(view), requests_(requests), tenure_(tenure), giver_(giver) {}

  // Does nothing until a round of questions is due.
  void ask_peers(const ClockReading& now);
  void ask_voters(const ClockReading& now);
  // Asks the voters for their news, and proposes nothing.
  void enquire(const ClockReading& now);
  void received(const PeerMessage& message);
  [[nodiscard]] bool next(PeerMessage& message);
  // The answer to an enquiry. It goes to the enquiry's source, since its sender may have no record.
  [[nodiscard]] std::optional<PeerMessage> news_for(const PeerMessage& message) const;
  [[nodiscard]] std::optional<Endpoint> address_of(NodeId node) const;
  // Forwards clients' reports that a node is unreachable to that node, which checks them.
  void report_unreachable(NodeId node, std::uint64_t reporter);
  // The clients (Reporter::word) that have reported this node as unreachable since the last call.
  [[nodiscard]] std::vector<std::uint64_t> take_reporters() {
    return std::exchange(reporters_, {});
  }

 private:
  using Question = OwnershipLease::Question;

  [[nodiscard]] bool is_calm(const Question& question, const ClockReading& now) const;
  [[nodiscard]] bool is_stuck(const ClockReading& now) const;
  [[nodiscard]] bool may_be_vouched_for() const;
  [[nodiscard]] PeerMessage news_to(NodeId node) const;
  void expect_next_question(PeerState& peer, const PeerMessage& question,
                            const ClockReading& now) const;
  void promise(const PeerMessage& message, const ClockReading& now);

  MemberContext& context_;
  StoreView& view_;
  StoreRequests& requests_;
  Tenure& tenure_;
  const SlotGiver& giver_;
  const MemberOptions& options_ = context_.options;
  const NodeRecord& self_ = context_.self;
  KnownPast& past_ = context_.past;
  const SlotMap& map_ = view_.map();
  Peers& peers_ = view_.peers();
  OwnershipLease& lease_ = tenure_.lease();
  EpochQuorum& quorum_ = tenure_.quorum();
  Vouching& vouching_ = tenure_.vouching();
  std::deque<PeerMessage> messages_;
  std::vector<std::uint64_t> reporters_;
};

}  // namespace driftlock::cluster
