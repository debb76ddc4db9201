// ClockEnsemble: the clocks of the cluster as one node sees them. It gossips, fuses the clocks'
// statements, judges its own clock and its peers', alerts nodes whose clock is off, and decides how
// far to widen this node's bound and whether it may own slots. Pure: datagrams, time and client
// observations are arguments. Owned by the gossip thread, or by the simulator.
#pragma once

#include <vector>

#include "src/gossip/adjustment.hpp"
#include "src/gossip/agreed_time.hpp"
#include "src/gossip/clock_margin.hpp"
#include "src/gossip/gossip.hpp"
#include "src/gossip/rate_memory.hpp"

namespace driftlock {

// The local timescale: nanoseconds of the node's oscillator, by its tick counter. It begins a
// second before the first tick, so that every instant of it is positive.
struct LocalScale {
  std::uint64_t ticks_begin = 0;
  double ns_per_tick = 1.0;

  [[nodiscard]] Nanoseconds at(std::uint64_t ticks) const;
  [[nodiscard]] std::uint64_t ticks_at(Nanoseconds local_ns) const;
};

struct ClockEnsembleOptions {
  GossipOptions gossip;
  AdjustmentOptions adjustment;
  // How far the clients' clocks may be off.
  Nanoseconds client_error_ns = 5 * kMillisecond;
};

// What synchronized clients' requests show of this clock.
struct ClientClocks {
  std::size_t clients = 0;    // the number that state their own time
  Nanoseconds offset_ns = 0;  // this clock minus theirs, median
};

// A peer's clock is off, or agrees again.
struct PeerFinding {
  NodeId id = kNobody;
  bool off = false;
  gossip::Reason reason = gossip::Reason::kNone;
  Nanoseconds offset_ns = 0;  // its estimate minus the fused one
  bool admitted = false;      // the peer itself reports it
};

class ClockEnsemble {
 public:
  // All that one look() found; this node is the first source.
  struct Look {
    LocalNow now;
    std::vector<FusionSource> sources;
    Fused fused;
    SkewEvidence evidence;
  };

  ClockEnsemble(const ClockEnsembleOptions& options, const PeerList& peers,
                const LocalScale& scale);

  // This node's time and clock; `own`: its own bound, not widened by margin().
  [[nodiscard]] LocalNow now(const ClockSnapshot& own, std::uint64_t ticks) const;
  // Starts a gossip round if one is due.
  void step(const LocalNow& now, const Gossip::Send& send) { gossip_.step(now, send); }
  [[nodiscard]] Nanoseconds due_local_ns() const { return gossip_.due_local_ns(); }
  // `received_local_ns`: the receive stamp.
  void receive(std::span<const std::uint8_t> datagram, Nanoseconds received_local_ns,
               const LocalNow& now, const Gossip::Send& send) {
    gossip_.receive(datagram, received_local_ns, now, send);
  }
  // Judges all clocks anew. `owns`: this node still owns something.
  const Look& look(const LocalNow& now, const ClientClocks& clients, bool owns,
                   const Gossip::Send& send);
  void set_peers(const PeerList& peers) { gossip_.set_peers(peers); }
  void set_keys(const std::vector<SecretKey>& keys) { gossip_.set_keys(keys); }

  // The consequences for this node's bound and for its ownership.
  [[nodiscard]] const ClockMargin& margin() const { return margin_; }
  [[nodiscard]] bool may_take_ownership() const { return adjustment_.may_take_ownership(); }
  [[nodiscard]] bool hands_over() const { return adjustment_.hands_over(); }

  // Returns each change once, in order, for the log.
  [[nodiscard]] bool next_change(AdjustmentChange& change);
  [[nodiscard]] bool next_finding(PeerFinding& finding);
  [[nodiscard]] const Gossip& gossip() const { return gossip_; }
  [[nodiscard]] const Adjustment& adjustment() const { return adjustment_; }
  [[nodiscard]] const LocalScale& scale() const { return scale_; }

 private:
  [[nodiscard]] SkewEvidence weigh(const ClientClocks& clients) const;
  [[nodiscard]] bool break_tie();
  [[nodiscard]] bool is_outvoted() const;
  void find_margin(const LocalRate& rate);
  void tell_changes(const Gossip::Send& send);
  void accuse(const Gossip::Send& send);
  void hear_admissions();

  const ClockEnsembleOptions options_;
  const LocalScale scale_;
  Gossip gossip_;
  Adjustment adjustment_;
  RateMemory rates_;
  AgreedTime agreed_;
  Look look_;
  ClockMargin margin_;
  bool was_outvoted_ = false;  // during this suspicion. Fewer voters later do not undo that
  std::vector<NodeId> accused_;
  Nanoseconds admitted_at_ns_ = kLongAgo;
  Nanoseconds accused_at_ns_ = kLongAgo;
  std::vector<AdjustmentChange> changes_;
  std::vector<PeerFinding> findings_;
};

}  // namespace driftlock
