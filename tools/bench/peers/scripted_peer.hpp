// Locks in servers whose answers over TCP are known beforehand, as their users take them: Redis by
// SET NX PX and a script that deletes what is still one's own, memcached by add and delete,
// ZooKeeper by an ephemeral node. Requests and the answers that they must get are written down
// before the run, so that the client costs little more than its system calls.
#pragma once

#include <cstdint>
#include <string>

#include "src/command/nic/pairs.hpp"

namespace driftlock::bench {

struct Exchange {
  std::string request;
  std::string answer;
  std::string any = {};  // as long as the answer, kAny at those places; empty: none
};
inline constexpr char kAny = 1;

// The two halves of a pair, and what a connection says first.
struct ScriptedLock {
  Exchange (*greet)();
  Exchange (*acquire)(const std::string& key);
  Exchange (*release)(const std::string& key);
};

extern const ScriptedLock kRedis;
extern const ScriptedLock kMemcached;
extern const ScriptedLock kZooKeeper;

// On loopback. Ends the program if the server answers anything else.
[[nodiscard]] Pairs run_scripted_peer(const ScriptedLock& lock, std::uint16_t tcp_port,
                                      const Pressure& pressure);

}  // namespace driftlock::bench
