// The DPDK port under -Ddpdk=disabled.
#include "src/node/lcore/shard.hpp"

namespace driftlock {

bool has_dpdk() {
  return false;
}

Result<OpenPort> make_dpdk_shards(const Options::Port&, std::span<const ShardParts>) {
  return Error{"this build has no DPDK: set port.kind to \"socket\", or build with -Ddpdk=enabled"};
}

}  // namespace driftlock
