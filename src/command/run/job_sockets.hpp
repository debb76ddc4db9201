// The TCP connections that an ended job has left in this network namespace with data still to send.
// The kernel finds them by their control group; see sock_diag(7). `group` is that group's folder.
#pragma once

#include <cstdint>

namespace driftlock::cli {

// The bytes that the peers have not acknowledged. 0 if the kernel does not tell.
[[nodiscard]] std::uint64_t unsent_bytes_of(int group);
// Resets those connections. Their close is queued behind the data, so a peer would never see it.
void reset_unsent_of(int group);

}  // namespace driftlock::cli
