// PeerChannel: protects datagrams between nodes against forgery and replay. Each is bound to both
// incarnations, has a rising number, and is signed or encrypted. Owned by the cluster thread, or
// the simulator. docs/protocol.md, "Between nodes".
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "src/cluster/member/member.hpp"

namespace driftlock::cluster {

// The recently received sequence numbers (RFC 4303, section 3.4.3).
class ReplayWindow {
 public:
  [[nodiscard]] bool take(std::uint64_t number);

 private:
  std::uint64_t highest_ = 0;
  std::bitset<256> seen_;  // bit i: highest_ - i
};

enum class Arrival : std::uint8_t {
  kForged,  // malformed, or under no key of this node's
  kRepeated,
  kUnbound,  // genuine, but from or for another incarnation than is on record
  kFresh,
};

class PeerChannel {
 public:
  // Sends under the first key and accepts any of `keys`. Encrypted datagrams are always accepted.
  PeerChannel(const Member& member, std::vector<SecretKey> keys, bool encrypts);
  void set_keys(std::vector<SecretKey> keys) { keys_ = std::move(keys); }

  // Numbers the output of write(), and signs or encrypts it.
  [[nodiscard]] std::vector<std::uint8_t> protect(std::vector<std::uint8_t> datagram);
  // Decrypts in place.
  [[nodiscard]] Arrival admit(std::span<std::uint8_t> datagram, const ClockReading& now);

 private:
  [[nodiscard]] const NodeRecord* record_of(NodeId node) const;

  const Member& member_;
  std::vector<SecretKey> keys_;
  bool encrypts_;
  std::map<NodeId, std::uint64_t> sent_;
  std::map<std::uint64_t, ReplayWindow> windows_;  // by the sender's start
};

// The datagram as a message for a Member. One that is not bound to both incarnations counts only as
// news of maps and epochs, which never fall. So nodes learn that the coordinator's records are
// stale.
[[nodiscard]] std::optional<PeerMessage> message_for(const Member& member,
                                                     std::span<const std::uint8_t> datagram,
                                                     Arrival arrival);

}  // namespace driftlock::cluster
