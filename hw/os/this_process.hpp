// The id of this process without a system call: a client asks at every call whether it was forked.
#pragma once

#include <sys/types.h>

namespace driftlock {

// As getpid(). Any thread.
[[nodiscard]] pid_t this_process();

}  // namespace driftlock
