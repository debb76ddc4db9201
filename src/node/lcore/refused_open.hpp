// RefusedOpen: an attempt to open a session with a wrong or unknown key. Nothing in it is
// authenticated.
#pragma once

#include <cstdint>

#include "src/base/spsc_ring.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock {

struct RefusedOpen {
  std::uint64_t client_id = 0;
  Endpoint from;
  bool is_id_known = false;
};

// From an lcore to the main thread. The lcore drops what does not fit, which limits the rate.
using RefusedOpens = SpscRing<RefusedOpen>;

}  // namespace driftlock
