// Membership: who is alive, suspected or dead, as rumour has it (A. Das, I. Gupta, A. Motivala,
// "SWIM", 2002). Everyone on the peer list is alive unless told otherwise, so that only exceptions
// take memory. Owned by the gossip thread. Invariant: of two rumours about one node the later
// epoch, then the higher incarnation, then the worse state wins; only the node itself raises its
// incarnation.
#pragma once

#include <cstdint>
#include <vector>

#include "src/base/time.hpp"
#include "src/gossip/gossip_wire.hpp"

namespace driftlock {

struct MembershipOptions {
  NodeId self = kNobody;
  std::uint32_t epoch = 0;
  Nanoseconds suspicion_ns = 3 * kSecond;  // an unrefuted suspicion becomes death after this time
  std::uint32_t tellings = 8;              // how often each rumour is passed on
  std::size_t exceptions_max = 256;
  // After this, a death is forgotten if the node speaks in an earlier epoch.
  Nanoseconds forget_ns = 10 * kSecond;
};

class Membership {
 public:
  explicit Membership(const MembershipOptions& options) : options_(options) {}

  [[nodiscard]] gossip::MemberState state(NodeId id) const;
  // Takes a rumour. A suspicion or death of this node itself is refuted.
  void learn(const gossip::MemberRecord& rumour, Nanoseconds local_ns);
  // The node answered neither direct nor indirect probes.
  void suspect(NodeId id, std::uint32_t epoch, Nanoseconds local_ns);
  // An authentic datagram arrived from that node in that epoch.
  void heard(NodeId id, std::uint32_t epoch, Nanoseconds local_ns);
  void step(Nanoseconds local_ns);

  // Picks rumours to pass on, the least spread first. A bad rumour about `receiver` is always
  // included, so that it can refute it.
  void tell(NodeId receiver, gossip::Few<gossip::MemberRecord, gossip::kMembersMax>& out);

  [[nodiscard]] std::uint16_t incarnation() const { return incarnation_; }
  [[nodiscard]] std::size_t count(gossip::MemberState state) const;
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  struct Exception {
    gossip::MemberRecord member;
    Nanoseconds since_ns = 0;
    std::uint32_t told = 0;
  };
  [[nodiscard]] Exception* find(NodeId id);
  void note(const gossip::MemberRecord& member, Nanoseconds local_ns);
  void contradict(const gossip::MemberRecord& rumour, Nanoseconds local_ns);

  MembershipOptions options_;
  std::uint16_t incarnation_ = 0;
  std::uint64_t changes_ = 0;
  std::vector<Exception> exceptions_;
};

}  // namespace driftlock
