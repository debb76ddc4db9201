// NodeRecord: what a node says of itself at the coordinator, anew with every renewal of its
// ownership lease. A plain value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/cluster/records/slot_map.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock::cluster {

enum class NodeState : std::uint8_t {
  kUp = 1,
  kDraining = 2,  // keeps serving what it owns, and hands it over
};

// The majority of a node that has outlived its only peer. After an absence from the coordinator
// that node goes on by itself, so nobody takes over from it.
inline constexpr std::uint16_t kLastOfTwo = 1;

struct NodeRecord {
  NodeId id = 0;
  std::string name;
  std::uint32_t ipv4 = 0;      // where clients send, host byte order
  std::uint16_t udp_port = 0;  // of shard 0; shard s: udp_port + s
  std::uint16_t shards = 1;
  std::uint32_t peer_ipv4 = 0;  // where nodes send
  std::uint16_t peer_port = 0;
  std::uint32_t gossip_ipv4 = 0;  // where its gossip is heard
  std::uint16_t gossip_port = 0;  // 0: it does not gossip
  NodeState state = NodeState::kUp;
  std::uint32_t incarnation = 0;            // rises at every start
  Nanoseconds lease_end_tai_ns = kLongAgo;  // it serves only while its `latest` is before this
  Nanoseconds horizon_tai_ns = kLongAgo;    // no client has been promised a lease past this
  Nanoseconds grace_ns = 0;  // how long peers' promises may extend service past its last renewal
  // The coordinator's revision of the node's last confirmed renewal before this record.
  std::int64_t confirmed_revision = 0;
  Ipv6Address ipv6{};         // beside `ipv4`, or in its place
  Ipv6Address peer_ipv6{};    // if `peer_ipv4` is 0
  Ipv6Address gossip_ipv6{};  // if `gossip_ipv4` is 0
  // How long after its lease's end the node may take slots over, and so must be asked for promises.
  Nanoseconds standing_ns = 0;
  std::uint64_t start = 0;            // random per incarnation
  std::vector<std::uint32_t> keys{};  // fingerprints of its cluster keys; it signs with the first
  // Without the coordinator it serves only among this many nodes or more (vouching.hpp).
  // kLastOfTwo: see there. 0 in the records of etcd's formats before 5.
  std::uint16_t majority = 0;
  // For clocks that are set; see steady_time.hpp.
  Nanoseconds written_ns = 0;  // `earliest`; 0 before format 10
  Nanoseconds shift_ns = 0;    // the times here, less the writer's steady time
  Nanoseconds spread_ns = 0;   // the times here may be late by this much
  // Above all its tokens until its lease ends. Every supported release writes at least 1.
  std::uint64_t tokens_end = 0;
  std::string roster{};     // see recorded_roster.hpp. Its times are not shifted
  bool seals_kept = false;  // it wants the records of kept locks encrypted

  // Whether a release before 0.2.0 has written the record. It is read all the same, because its
  // leases must be waited out.
  [[nodiscard]] bool is_too_old() const { return id != 0 && tokens_end == 0; }
  // Rises with every renewal of one incarnation, and is the same at every node.
  [[nodiscard]] Nanoseconds renewal() const { return saturating_add(lease_end_tai_ns, -shift_ns); }
  [[nodiscard]] Nanoseconds earliest_lease_end() const {
    return saturating_add(lease_end_tai_ns, -spread_ns);
  }
  [[nodiscard]] Nanoseconds stands_until() const {
    return saturating_add(lease_end_tai_ns, standing_ns);
  }
  // Whether each node accepts the other's signing key, as far as the records show.
  [[nodiscard]] bool shares_keys_with(const NodeRecord& other) const;
  [[nodiscard]] Endpoint client_endpoint() const { return HostAddresses{ipv4, ipv6}.at(udp_port); }
  [[nodiscard]] Endpoint peer_endpoint() const { return {peer_ipv4, peer_port, {}, peer_ipv6}; }
  // The lcore that serves `shard`. The map may date from when this node had more lcores.
  [[nodiscard]] std::uint16_t lcore_of(std::uint16_t shard) const {
    return static_cast<std::uint16_t>(shard % shards);
  }
  friend bool operator==(const NodeRecord&, const NodeRecord&) = default;
};

[[nodiscard]] std::string encode(const NodeRecord& record);
[[nodiscard]] Result<NodeRecord> decode_node_record(std::string_view bytes);

}  // namespace driftlock::cluster
