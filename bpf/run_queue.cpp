#include "bpf/run_queue.hpp"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "run_queue.skel.h"

namespace driftlock {

Result<std::unique_ptr<RunQueueWatch>> RunQueueWatch::attach() {
  constexpr ino_t kHostPidNamespace = 0xEFFFFFFC;  // PROC_PID_INIT_INO
  struct stat own {};
  if (stat("/proc/self/ns/pid", &own) != 0 || own.st_ino != kHostPidNamespace)
    return Error{"that needs the host's pid namespace"};
  const libbpf_print_fn_t printer = libbpf_set_print(nullptr);
  const std::shared_ptr<run_queue_bpf> skeleton(run_queue_bpf__open_and_load(),
                                                run_queue_bpf__destroy);
  const int error = skeleton == nullptr ? errno : -run_queue_bpf__attach(skeleton.get());
  libbpf_set_print(printer);
  if (error == 0) return std::make_unique<RunQueueWatch>(skeleton);
  return Error{error == EPERM ? "that needs CAP_BPF and CAP_PERFMON" : std::strerror(error)};
}

Nanoseconds RunQueueWatch::take_longest_wait(pid_t process) {
  const int map = bpf_map__fd(skeleton_->maps.longest_waits);
  const Nanoseconds none_ns = 0;
  Nanoseconds longest_ns = 0;
  // A short wait is left in place, which saves a system call.
  if (bpf_map_lookup_elem(map, &process, &longest_ns) != 0 || longest_ns >= kMillisecond)
    bpf_map_update_elem(map, &process, &none_ns, BPF_ANY);
  return longest_ns;
}

void RunQueueWatch::forget(pid_t process) {
  bpf_map_delete_elem(bpf_map__fd(skeleton_->maps.longest_waits), &process);
}

}  // namespace driftlock
