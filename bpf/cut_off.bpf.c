// Lets the packets of a control group's sockets out only before a deadline. The hook also sees what
// the kernel sends for those sockets later: queued data, and retransmissions.
#include "bpf/kernel_types.h"
// After the types that it needs.
#include <bpf/bpf_helpers.h>

char cut_off_license[] SEC("license") = "Dual BSD/GPL";

// CLOCK_BOOTTIME. writer: the loader, through the map's memory.
volatile int64_t deadline_ns;

SEC("cgroup_skb/egress")
int before_deadline(void* packet) {
  return (int64_t)bpf_ktime_get_boot_ns() < deadline_ns;
}
