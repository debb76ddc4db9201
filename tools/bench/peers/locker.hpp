// One lock in any service, taken by blocking calls. Each ends the program on an error.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "tools/bench/peers/scripted_peer.hpp"

namespace driftlock::bench {

struct Locker {
  std::function<void()> acquire;  // waits as long as it takes
  std::function<void()> release;
};

// These servers have no queue, so a waiter asks again every millisecond.
[[nodiscard]] Locker scripted_locker(const ScriptedLock& lock, std::uint16_t tcp_port,
                                     const std::string& name);
// By etcd's lock service, under a lease that is not renewed.
[[nodiscard]] Locker etcd_locker(std::uint16_t tcp_port, const std::string& name,
                                 std::uint64_t lease_s);

}  // namespace driftlock::bench
