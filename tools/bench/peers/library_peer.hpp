// A running driftlockd, as a program meets it: through one client of the C++ library.
#pragma once

#include "tools/bench/peers/node_peer.hpp"

namespace driftlock::bench {

struct LibraryUse {
  std::int64_t spin_us = 0;
  bool nowait = false;     // releases do not wait for their answers
  bool callbacks = false;  // a batch is begun by start(), not by call_each()
};

// A thread for each connection; a batch of more than one is pipelined.
Pairs run_library_peer(const NodeAddress& address, const Pressure& pressure, const LibraryUse& use);

}  // namespace driftlock::bench
