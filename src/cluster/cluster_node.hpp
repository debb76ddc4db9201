// ClusterNode: all that a node does as one of a cluster, without I/O. It routes each datagram
// between nodes to the part that it belongs to, and in each turn tells the engines what the Member
// has decided. The daemon's cluster thread and the simulator both run this class.
//
// It alone sets the engines' duties, their serve_until and their lease horizon. Invariant: the
// engines learn of lost slots before serve_until is extended.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "src/cluster/client_reach.hpp"
#include "src/cluster/deadlines.hpp"
#include "src/cluster/disk_watch.hpp"
#include "src/cluster/engines.hpp"
#include "src/cluster/hand_over.hpp"
#include "src/cluster/kept/kept_loader.hpp"
#include "src/cluster/member/member.hpp"
#include "src/cluster/peer_channel.hpp"
#include "src/cluster/quiet.hpp"
#include "src/cluster/roster_sender.hpp"
#include "src/cluster/standby.hpp"
#include "src/gossip/peer_list.hpp"

namespace driftlock::cluster {

// The machine around a ClusterNode. No call blocks. The defaults suit a node without peers.
class ClusterHost {
 public:
  struct ClockVerdict {
    bool may_take_over = true;
    bool hands_over = false;
  };

  virtual ~ClusterHost() = default;
  [[nodiscard]] virtual ClockReading now() const = 0;
  [[nodiscard]] virtual Nanoseconds uptime() const = 0;  // never steps
  virtual void send(const Endpoint& to, std::vector<std::uint8_t> datagram) = 0;
  virtual void ask_coordinator(const CoordinatorRequest& request) = 0;
  [[nodiscard]] virtual StoreRoom store_room() const { return StoreRoom::kPlenty; }
  virtual void log(const Note& note) = 0;
  // The lease horizon that is on the disk, and what to write there. The horizon of the peers raises
  // this node's. Both are steady times.
  [[nodiscard]] virtual Nanoseconds disk_horizon() const = 0;
  virtual void remember(const Remembered& /*past*/, Nanoseconds /*horizon_of_peers_ns*/) {}
  [[nodiscard]] virtual QuietKinds quiet_kinds() const { return 0; }
  // The gossip of clocks.
  [[nodiscard]] virtual ClockVerdict judge_clock(bool /*owns_slots*/) { return {}; }
  virtual void gossip_with(const PeerList& /*peers*/) {}
};

struct ClusterNodeOptions {
  MemberOptions member;
  std::vector<SecretKey> keys;  // between nodes; not empty
  bool encrypts = false;
  // Client silence after which the node yields its slots.
  Nanoseconds silence_ns = 100 * kMillisecond;
  Nanoseconds drain_ns = 5 * kSecond;  // time limit for an orderly shutdown
  Slicing slicing{};
  // False: the node compares no clocks, and keeps its slots whatever its clients and its disk do.
  bool has_safeguards = true;
  std::vector<std::string> kept_alone{};    // records of the kept locks from the node's time alone
  std::vector<std::string> kept_at_stop{};  // and of those that its last incarnation had
  StoreTraits store{};
};

// For NodeRecord::keys.
[[nodiscard]] std::vector<std::uint32_t> fingerprints_of(const std::vector<SecretKey>& keys);

class ClusterNode {
 public:
  static constexpr Nanoseconds kLongestWaitNs = 20 * kMillisecond;  // between two turns

  ClusterNode(const ClusterNodeOptions& options, const Incarnation& self,
              std::vector<EngineAccess> lcores, ClusterHost& host);

  // Inputs, delivered between two turns.
  void answered(const CoordinatorAnswer& answer);
  // Decrypts in place.
  Arrival received(std::span<std::uint8_t> datagram, const Endpoint& from);
  // Without an `address`, the one on record is used.
  void send(NodeId to, std::vector<std::uint8_t> datagram, std::optional<Endpoint> address = {});
  void drain(bool draining) { member_.giver().drain(draining); }
  void stay_out(std::optional<Note> why) { member_.stay_out(std::move(why)); }
  // While this is set, the engines serve nothing, although the node is a member.
  void hold_back(bool is_held_back) { is_held_back_ = is_held_back; }
  void remove(NodeId node) { member_.remove(node); }
  void move(std::uint16_t slot, NodeId to);
  // Replaces ClusterNodeOptions::keys.
  void set_keys(const std::vector<SecretKey>& keys);
  // Begins an orderly end: the slots are handed over, and the record is deleted.
  void stop() { stops_ = true; }

  // Does the next stage of a turn; false after the last. Any time may pass between two stages.
  [[nodiscard]] bool step();
  // The time until the next turn is due.
  [[nodiscard]] Nanoseconds wait_ns() const;
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }

  [[nodiscard]] const Member& member() const { return member_; }
  [[nodiscard]] const RosterSender& roster() const { return roster_; }
  [[nodiscard]] const KeptWriter& kept_writer() const { return kept_writer_; }
  [[nodiscard]] const KeptLoader& kept_loader() const { return kept_loader_; }
  [[nodiscard]] bool has_yielded() const { return reach_.has_yielded(); }
  [[nodiscard]] bool disk_is_behind() const { return disk_.is_behind(); }
  [[nodiscard]] std::uint64_t windows() const { return windows_; }

 private:
  // The inputs of the engines' current duties.
  struct Told {
    std::uint64_t map_changes = 0;
    std::uint64_t move = 0;
    std::size_t peers = 0;
    bool is_ousted = false;
    friend bool operator==(const Told&, const Told&) = default;
  };

  // The stages of a turn.
  void decide();
  void begin_hand_over();
  void tell_duties();
  void tell_limits();
  void list_holders();
  void hand_over();
  void store_kept();
  void speak();

  void route(std::span<const std::uint8_t> datagram, const ClockReading& now);
  template <typename Message>
  void send_dated(const Message& message) {
    send(message.to, write(later_by(message, member_.time().shift_out()), member_.time().stamp()));
  }
  [[nodiscard]] std::vector<std::uint8_t> dated(PeerMessage message) const {
    message.brings_kept = kept_writer_.is_bringing();
    message.quiet = host_.quiet_kinds();
    return write(message_times_.as_written(message), member_.time().stamp());
  }
  [[nodiscard]] bool loads_slots_of(const MoveOrder& order) const;
  void follow_coordinator();
  void watch_clients(std::span<const std::uint64_t> reporters);
  void pass_reports_on();
  void watch_disk();
  void follow_stop();
  void stand_by();
  void set_serve_until(Nanoseconds until_tai_ns);
  [[nodiscard]] const EngineAccess& lcore_of(std::uint16_t shard) const {
    return engines_.all()[member_.self().lcore_of(shard)];
  }

  const Nanoseconds drain_ns_;
  const bool has_safeguards_;
  ClusterHost& host_;
  Engines engines_;
  Member member_;
  MessageTimes message_times_;
  PeerChannel channel_;
  ClientReach reach_;
  ReportingHosts reporters_;
  DiskWatch disk_;
  HolderSender sender_;
  HolderReceiver receiver_;
  RosterSender roster_;
  Standby standby_;
  KeptCopies kept_copies_;
  KeptWriter kept_writer_;
  KeptLoader kept_loader_;

  std::size_t stage_ = 0;
  ClockReading now_;  // when the turn began; Member reads the clock itself
  Told told_;
  PeerList told_gossip_;
  bool was_answered_ = false;  // since the last turn
  bool owns_slots_ = false;
  std::optional<std::uint64_t> listed_move_;  // the move whose holders are being listed
  std::unique_ptr<HolderTask> listing_;
  std::vector<std::uint64_t> reports_;  // of each lcore: the count when one was last passed on
  Nanoseconds reported_at_ns_ = 0;
  std::uint64_t windows_ = 0;
  bool is_held_back_ = false;
  bool stops_ = false;
  Nanoseconds stops_by_ns_ = kNever;
  bool has_stopped_ = false;
};

}  // namespace driftlock::cluster
