// Process 1 of a client's pid namespace. The kernel reports its end only after it has ended every
// other process of that namespace.
#pragma once

#include <sys/types.h>

#include "hw/os/descriptor.hpp"

namespace driftlock::cli {

// A pidfd of that process. Not open if `process` is in the caller's own pid namespace, or does not
// descend from its process 1. The result is valid only if `process` is alive afterwards.
[[nodiscard]] Descriptor open_container_init(pid_t process);

}  // namespace driftlock::cli
