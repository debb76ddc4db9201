#include "bpf/cut_off.hpp"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <string>

#include "cut_off.skel.h"

namespace driftlock {
namespace {

// The program reads the host's clock.
bool has_own_boot_time() {
  std::ifstream offsets("/proc/self/timens_offsets");
  std::string clock;
  for (std::int64_t seconds = 0, rest_ns = 0; offsets >> clock >> seconds >> rest_ns;) {
    if (clock == "boottime" && (seconds != 0 || rest_ns != 0)) return true;
  }
  return false;
}

}  // namespace

Result<CutOff> CutOff::attach(int group) {
  if (has_own_boot_time()) return Error{"this time namespace has another boot time than the host"};
  const libbpf_print_fn_t printer = libbpf_set_print(nullptr);
  const std::shared_ptr<cut_off_bpf> skeleton(cut_off_bpf__open_and_load(), cut_off_bpf__destroy);
  const int error = errno;
  libbpf_set_print(printer);
  if (skeleton == nullptr) {
    return Error{error == EPERM
                     ? "its eBPF program needs CAP_BPF and CAP_NET_ADMIN"
                     : std::string("its eBPF program needs Linux 5.8: ") + std::strerror(error)};
  }
  // A link would end with this process, and let the packets out again.
  if (bpf_prog_attach(bpf_program__fd(skeleton->progs.before_deadline), group,
                      BPF_CGROUP_INET_EGRESS, BPF_F_ALLOW_MULTI) != 0) {
    return Error{std::string("the control group takes no eBPF program: ") + std::strerror(errno)};
  }
  return CutOff(skeleton);
}

void CutOff::allow_until(Nanoseconds boot_ns) const {
  __atomic_store_n(&skeleton_->bss->deadline_ns, boot_ns, __ATOMIC_SEQ_CST);
}

}  // namespace driftlock
