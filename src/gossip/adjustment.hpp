// Adjustment: what a node does when its clock and its peers' disagree, as a state machine. Owned by
// the gossip thread; the clock thread and the cluster thread are told its outcome. Nothing here
// sets a clock. Invariants: margins are wide from the first suspect check on; ownership is only
// given up if enough of the cluster agrees that this node is the one that is wrong; every change of
// stage is told once.
//
//   normal -> suspect        at the first suspect check: peers are alerted, margins widened
//   suspect -> withdrawn     after confirm_ns of proven suspicion: takes no ownership any more.
//                            Clients alone, or one other node alone, prove nothing; and if
//                            enough peers agree with this node, clients are not even asked
//   withdrawn -> handing over  at the next check: gives away what it owns
//   handing over -> outside  when it owns nothing any more
//   any -> returning         after calm_ns without suspicion (from suspect: normal at once)
//   returning -> normal      after return_ns more
//
// If no other clock is heard, suspicion lasts for up to silence_ns. The node then trusts its own
// source again, like a node that starts alone.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/base/time.hpp"
#include "src/gossip/fusion.hpp"
#include "src/gossip/gossip_wire.hpp"

namespace driftlock {

struct AdjustmentOptions {
  Nanoseconds confirm_ns = 500 * kMillisecond;
  Nanoseconds calm_ns = 2 * kSecond;
  Nanoseconds return_ns = 2 * kSecond;
  Nanoseconds silence_ns = 10 * kSecond;
  std::size_t clients_min = 3;               // clients that must agree to accuse a node's clock
  Nanoseconds client_path_max_ns = kSecond;  // the longest one-way delay of a client's requests
  // The most that clients can widen a bound by: nobody synchronizes them, and a few with clocks
  // that are years off must not stop a node.
  Nanoseconds clients_guard_max_ns = 50 * kMillisecond;
};

// The result of one comparison with the other clocks.
struct SkewEvidence {
  bool alone = false;       // no other clock is heard that it could be compared with
  bool is_cleared = false;  // the only other node has found its own clock wrong
  bool enough = false;      // the agreeing peers outnumber the tolerated faults
  // Own hard bound misses the peers' common interval, or the only peer's bound.
  bool outside = false;
  bool improbable = false;       // own estimate is further off than its stated error
  Nanoseconds offset_ns = 0;     // own estimate minus the fused one
  double offset_sigma_ns = 0.0;  // standard deviation of offset_ns
  Nanoseconds age_ns = 0;        // of the newest statement of a peer
  std::size_t accusers = 0;      // peers whose alerts name this node
  std::size_t faulty_max = 0;
  std::size_t clients = 0;           // the number of clients that state their own time
  Nanoseconds client_offset_ns = 0;  // this clock minus theirs, plus the path's delay; median
  Nanoseconds client_error_ns = 0;   // allowed by their bounds and this clock's
};

struct AdjustmentChange {
  gossip::Stage from = gossip::Stage::kNormal;
  gossip::Stage to = gossip::Stage::kNormal;
  gossip::Reason reason = gossip::Reason::kNone;
  Nanoseconds offset_ns = 0;
  Nanoseconds after_ns = 0;  // since the first suspicion of this episode
};

class Adjustment {
 public:
  explicit Adjustment(const AdjustmentOptions& options) : options_(options) {}

  // `owns`: this node still owns something.
  void look(const SkewEvidence& evidence, bool owns, Nanoseconds local_ns);

  [[nodiscard]] gossip::Stage stage() const { return stage_; }
  [[nodiscard]] gossip::Reason reason() const { return reason_; }
  [[nodiscard]] bool may_take_ownership() const { return stage_ <= gossip::Stage::kSuspect; }
  [[nodiscard]] bool hands_over() const {
    return stage_ == gossip::Stage::kHandingOver || stage_ == gossip::Stage::kOutside;
  }
  // The margin to add to every bound by which a lease or an ownership lease is judged.
  [[nodiscard]] Nanoseconds guard_ns() const { return guard_ns_; }
  [[nodiscard]] bool take_change(AdjustmentChange& change);
  [[nodiscard]] std::uint64_t entered(gossip::Stage stage) const {
    return entered_[static_cast<std::size_t>(stage)];
  }

 private:
  [[nodiscard]] gossip::Reason suspicion(const SkewEvidence& evidence) const;
  void go(gossip::Stage to, const SkewEvidence& evidence, Nanoseconds local_ns);

  const AdjustmentOptions options_;
  gossip::Stage stage_ = gossip::Stage::kNormal;
  gossip::Reason reason_ = gossip::Reason::kNone;
  Nanoseconds since_ns_ = 0;    // the first suspicion of this episode
  Nanoseconds stage_ns_ = 0;    // when this stage began
  Nanoseconds found_ns_ = 0;    // the latest suspicion
  Nanoseconds unfound_ns_ = 0;  // the latest check without a suspicion
  Nanoseconds latest_ns_ = 0;   // the latest suspicion, or silence that prolongs it
  Nanoseconds guard_ns_ = 0;
  std::uint64_t entered_[6] = {};
  std::vector<AdjustmentChange> changes_;
};

}  // namespace driftlock
