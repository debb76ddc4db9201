// The systemd unit grants every capability that any port needs. The node keeps only those of its
// port.
#pragma once

#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <vector>

#include "src/node/config/options.hpp"

namespace driftlock {

// Applies to this thread and to threads that it starts later. Call it once the port is open.
inline void drop_unused_capabilities(const Options& options) {
  const bool dpdk = options.port.kind == "dpdk";
  const bool bpf =
      !options.probe.interface.empty() || (dpdk && options.port.device.starts_with("net_af_xdp"));
  const bool nic_stamps = !options.port.stamps_phc.empty() || options.clock.source == "phc";
  std::vector<unsigned> unused;
  if (!bpf) unused.insert(unused.end(), {CAP_BPF, CAP_PERFMON});
  if (!dpdk) unused.insert(unused.end(), {CAP_NET_RAW, CAP_IPC_LOCK, CAP_SYS_NICE});
  if (!dpdk && !bpf && !nic_stamps) unused.push_back(CAP_NET_ADMIN);
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (syscall(SYS_capget, &header, sets.data()) != 0) return;
  for (const unsigned each : unused) {
    auto& set = sets[each / 32];
    for (auto* bits : {&set.effective, &set.permitted, &set.inheritable})
      *bits &= ~(1U << each % 32);
  }
  syscall(SYS_capset, &header, sets.data());
}

}  // namespace driftlock
