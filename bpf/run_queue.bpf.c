// The longest time that a thread of each watched process has waited for a processor. A thread is
// known by the address of its task, so no kernel structure is read.
#include "bpf/kernel_types.h"
// After the types that it needs.
#include <bpf/bpf_helpers.h>

char run_queue_license[] SEC("license") = "Dual BSD/GPL";

struct waiting_thread {
  uint64_t since_ns;  // when it left its processor, or was woken
  uint64_t process;
};

struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(max_entries, 16384);
  __type(key, uint32_t);    // pid
  __type(value, uint64_t);  // ns
} longest_waits SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 32768);
  __type(key, uint64_t);
  __type(value, struct waiting_thread);
} waiting_threads SEC(".maps");

// The address may be that of a thread that has ended.
SEC("raw_tracepoint/sched_wakeup_new")
int thread_starts(const uint64_t* arguments) {
  const uint64_t task = arguments[0];
  bpf_map_delete_elem(&waiting_threads, &task);
  return 0;
}

SEC("raw_tracepoint/sched_wakeup")
int thread_wakes(const uint64_t* arguments) {
  const uint64_t task = arguments[0];
  struct waiting_thread* thread = bpf_map_lookup_elem(&waiting_threads, &task);
  if (thread) thread->since_ns = bpf_ktime_get_ns();
  return 0;
}

static __always_inline void thread_leaves(uint64_t task) {
  const uint32_t process = bpf_get_current_pid_tgid() >> 32;
  if (!bpf_map_lookup_elem(&longest_waits, &process)) return;
  const struct waiting_thread now = {bpf_ktime_get_ns(), process};
  struct waiting_thread* thread = bpf_map_lookup_elem(&waiting_threads, &task);
  if (thread) {
    *thread = now;
  } else {
    bpf_map_update_elem(&waiting_threads, &task, &now, BPF_ANY);
  }
}

// The arguments are: preempted, the previous task, the next.
SEC("raw_tracepoint/sched_switch")
int threads_switch(const uint64_t* arguments) {
  thread_leaves(arguments[1]);
  const uint64_t next = arguments[2];
  const struct waiting_thread* thread = bpf_map_lookup_elem(&waiting_threads, &next);
  if (!thread) return 0;
  const uint32_t process = thread->process;
  const int64_t waited_ns = bpf_ktime_get_ns() - thread->since_ns;
  int64_t* longest_ns = bpf_map_lookup_elem(&longest_waits, &process);
  if (longest_ns && waited_ns > *longest_ns) *longest_ns = waited_ns;
  return 0;
}
