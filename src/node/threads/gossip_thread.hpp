// GossipThread: runs this node's ClockEnsemble with a socket, the clock and the clients' profiles.
// What it finds goes to the clock thread (margin) and to the cluster thread (take_over_allowed,
// hand_over_wanted). start() and stop() by the main thread; report() by any control thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "hw/net/gossip_socket.hpp"
#include "src/base/seqlock.hpp"
#include "src/clock/snapshot.hpp"
#include "src/gossip/clock_ensemble.hpp"
#include "src/gossip/envelope.hpp"
#include "src/node/config/options.hpp"
#include "src/predict/profile.hpp"

namespace driftlock {

struct GossipReport {
  struct Clock {
    NodeId id = kNobody;
    gossip::MemberState member = gossip::MemberState::kAlive;
    gossip::Stage stage = gossip::Stage::kNormal;
    ClockState state = ClockState::kLost;
    SourceVerdict verdict = SourceVerdict::kSilent;
    std::uint64_t grandmaster = 0;
    Nanoseconds offset_ns = 0;      // its estimate minus the fused one
    Nanoseconds half_width_ns = 0;  // of its bound as it is known here
    double sigma_ns = 0.0;
    double weight = 0.0;  // its share in the fused estimate
    Nanoseconds age_ns = 0;
    Nanoseconds round_trip_ns = -1;  // recent minimum; -1: not measured yet
    bool self = false;
  };
  bool valid = false;
  Nanoseconds fused_half_width_ns = 0;
  double fused_sigma_ns = 0.0;
  std::size_t voters = 0;
  std::size_t rejected = 0;
  std::size_t faulty_max = 0;
  gossip::Stage stage = gossip::Stage::kNormal;
  gossip::Reason reason = gossip::Reason::kNone;
  Nanoseconds guard_ns = 0;
  Nanoseconds offset_ns = 0;  // own estimate minus the others'
  double offset_sigma_ns = 0.0;
  Nanoseconds worst_closure_ns = 0;
  std::size_t clients = 0;
  Nanoseconds client_offset_ns = 0;
  std::uint64_t entered[6] = {};
  std::uint64_t suspects = 0;
  std::uint64_t dead = 0;
  GossipCounters counters;
  std::vector<Clock> clocks;
};

class GossipThread {
 public:
  using Profiles = std::vector<const ProfileTable*>;
  struct Parts {
    const Options::Gossip& options;
    std::uint32_t epoch = 0;            // of this incarnation
    const Seqlock<ClockSnapshot>& own;  // the clock thread's own bound, unwidened
    Profiles profiles;                  // the lcores'; none: nothing is known of clients
    // In a cluster that has a coordinator: this node's id there, and the nodes' keys, the first to
    // sign with. Its members come by set_peers().
    NodeId cluster_id = kNobody;
    std::vector<SecretKey> cluster_keys;
    // Used if gossip.address is empty. The cluster thread reads it, and calls deliver().
    std::shared_ptr<GossipSocket> cluster_socket;
    bool encrypts = false;
  };
  [[nodiscard]] static Result<std::unique_ptr<GossipThread>> open(const Parts& parts);
  ~GossipThread();
  GossipThread(const GossipThread&) = delete;
  GossipThread& operator=(const GossipThread&) = delete;

  void start();
  void stop();

  [[nodiscard]] ClockMargin margin() const { return margin_.load(); }
  [[nodiscard]] GossipReport report() const;
  [[nodiscard]] std::uint16_t udp_port() const { return socket_->udp_port(); }

  // The gossip's verdicts, for the cluster thread. Any thread.
  [[nodiscard]] bool take_over_allowed() const { return may_take_.load(); }
  [[nodiscard]] bool hand_over_wanted() const { return hands_over_.load(); }
  void tell_owned(bool owns) { owns_.store(owns); }
  // The members changed; any thread.
  void set_peers(const PeerList& peers);
  // Replaces Parts::cluster_keys; any thread.
  void set_keys(std::vector<SecretKey> keys);
  // Takes a datagram that came to the cluster's socket. False if it is no gossip.
  bool deliver(std::span<const std::uint8_t> datagram, std::uint64_t ticks);

 private:
  GossipThread(const Parts& parts, const ClockEnsembleOptions& options, const PeerList& peers,
               std::shared_ptr<GossipSocket> socket, int wake);
  void run(const std::stop_token& stopping);
  void take_changes();
  void wait() const;
  void drain_socket();
  void drain_inbox();
  void look_at_clocks();
  void look_at_clients(Nanoseconds local_ns);
  void tell_news();
  void write_report(const ClockEnsemble::Look& look);
  [[nodiscard]] LocalNow now_at(std::uint64_t ticks) const {
    return ensemble_.now(own_.load(), ticks);
  }

  const std::shared_ptr<GossipSocket> socket_;
  const bool reads_socket_;
  const Seqlock<ClockSnapshot>& own_;
  const Profiles profiles_;
  const int wake_;          // eventfd: stop, or new peers
  ClockEnsemble ensemble_;  // gossip thread, as all that follows
  GossipEnvelope envelope_;
  SecretKey signing_key_;
  Gossip::Send send_;
  Nanoseconds clients_looked_ns_ = kLongAgo;
  ClientClocks clients_;
  Seqlock<ClockMargin> margin_;  // writer: gossip thread; readers: any
  std::atomic<bool> may_take_{true};
  std::atomic<bool> hands_over_{false};
  std::atomic<bool> owns_{false};
  mutable std::mutex mutex_;
  GossipReport report_;                  // guarded by mutex_
  std::unique_ptr<PeerList> new_peers_;  // guarded by mutex_
  std::vector<SecretKey> new_keys_;      // guarded by mutex_
  // Datagrams and the ticks of their arrival; guarded by mutex_.
  std::vector<std::pair<std::vector<std::uint8_t>, std::uint64_t>> inbox_;
  std::jthread thread_;
};

// Parses a comma-separated list of "ID@ADDRESS:PORT". An Error names the malformed entry.
[[nodiscard]] Result<PeerList> parse_peers(const std::string& text);

}  // namespace driftlock
