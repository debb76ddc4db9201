// ClusterReport: what the cluster thread tells the control threads after each turn. A plain value,
// whose times are times of day. A single node reports a cluster of one.
#pragma once

#include <array>
#include <set>
#include <string>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/quiet.hpp"
#include "src/node/etcd/etcd_members.hpp"
#include "src/node/etcd/etcd_space.hpp"

namespace driftlock {

struct ClusterReport {
  struct NodeLine {
    cluster::NodeRecord record;
    std::uint32_t slots = 0;
    bool alive = false;
    bool answers = true;               // the peer answers this node's datagrams
    Nanoseconds heard_at_ns = kNever;  // the peer's last datagram, by the clock's `latest`
    bool is_unbound = false;  // the peer was heard, but one of the two lacks the other's record
    cluster::QuietPeriods quiet{};

    [[nodiscard]] const cluster::QuietPeriod& quiet_of(cluster::Copied kind) const {
      return quiet[std::to_underlying(kind)];
    }
  };
  cluster::NodeId self = 0;
  bool serving = false;
  Nanoseconds serve_until_ns = kLongAgo;
  std::string etcd;
  EtcdSpace etcd_space;
  std::string etcd_warning;
  EtcdMembers etcd_members;
  Nanoseconds put_back_at_ns = kLongAgo;    // when a restore of etcd was last detected
  std::array<std::uint64_t, 4> arrivals{};  // datagrams from other nodes, by cluster::Arrival
  std::string trouble;       // why the node cannot write to its store, or may not serve
  bool has_ended = false;    // for good: another machine has this node's id
  bool has_yielded = false;  // its slots, because clients do not reach it
  bool is_drained = false;   // by an operator
  bool disk_is_behind = false;
  bool brings_kept = false;  // it has kept locks that etcd lacks
  bool lacks_room_for_kept = false;
  Nanoseconds etcd_round_trip_ns = 0;
  std::vector<NodeLine> nodes;  // this one first
  cluster::Voters voters;
  std::set<cluster::NodeId> answering;   // voters that have just answered, while this node waits
  std::uint64_t service = 0;             // see cluster::ServiceIdentity
  bool trusts_etcd = false;              // likewise
  std::vector<cluster::NodeId> awaited;  // see TakeOver::awaited()
  cluster::SlotMap map;
  cluster::Member::Counters counters;
  std::size_t standbys = 0;  // nodes with a good copy of this one's roster
  std::size_t busy_sessions = 0;
  std::uint64_t windows = 0;  // reclaim windows opened from another node's roster
};

}  // namespace driftlock
