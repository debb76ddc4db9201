// The tc filters of an interface, and which of them are probes'. A filter outlives a process that
// is killed. So a probe holds a claim on its filter's handle, a name that the kernel frees with the
// process: a filter of the probes' priority without a claim is abandoned.
#pragma once

#include <cstdint>
#include <vector>

#include "hw/os/descriptor.hpp"

namespace driftlock {

inline constexpr std::uint32_t kProbePriority = 47800;

struct TcFilter {
  bool ingress = false;
  std::uint32_t priority = 0;
  std::uint32_t handle = 0;
};

// The ingress and egress filters of the interface's clsact queue.
[[nodiscard]] std::vector<TcFilter> filters_of(int interface_index);
[[nodiscard]] std::vector<TcFilter> abandoned_probe_filters(int interface_index);
// The result is not open if another process has the claim.
[[nodiscard]] Descriptor claim_filter_handle(int interface_index, std::uint32_t handle);

}  // namespace driftlock
