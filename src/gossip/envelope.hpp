// GossipEnvelope: encrypts whole datagrams of gossip, for cluster.encrypt. docs/protocol.md,
// "Gossip". Owned by the gossip thread.
//
// Invariant: no nonce repeats under a key, since each incarnation derives a key from a random
// series, and numbers its datagrams.
#pragma once

#include <span>
#include <vector>
#include "src/wire/mac.hpp"

namespace driftlock {

class GossipEnvelope {
 public:
  // Seals under the first key, and opens under any.
  GossipEnvelope(std::vector<SecretKey> keys, std::uint64_t series);

  [[nodiscard]] std::vector<std::uint8_t> seal(std::span<const std::uint8_t> datagram);
  // The datagram inside. Anything else is returned as it is, for Gossip to accept or to refuse.
  [[nodiscard]] std::vector<std::uint8_t> open(std::span<const std::uint8_t> datagram) const;

 private:
  std::vector<SecretKey> keys_;
  std::uint64_t series_;
  SecretKey sealing_key_;
  std::uint64_t sealed_ = 0;
};

}  // namespace driftlock
