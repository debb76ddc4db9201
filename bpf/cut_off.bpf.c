// Lets the packets of a control group's sockets out only before a deadline. The hook also sees what
// the kernel sends for those sockets later: queued data, and retransmissions. The end of a TCP
// connection passes at any time, so that a server gives up the transaction of a dead job.
#include "bpf/kernel_types.h"
// After the types that it needs.
#include <bpf/bpf_helpers.h>

char cut_off_license[] SEC("license") = "Dual BSD/GPL";

// CLOCK_BOOTTIME. writer: the loader, through the map's memory.
volatile int64_t deadline_ns;

enum { kTcp = 6, kIpv6HeaderBytes = 40, kTcpOffsetAt = 12, kFin = 1, kReset = 4 };

// Whether the packet, which begins with its IP header, is a FIN or a reset without data.
static __always_inline int only_ends_connection(struct __sk_buff* packet) {
  uint8_t ip[10];
  uint8_t tcp[2];  // the data offset and the flags
  if (bpf_skb_load_bytes(packet, 0, ip, sizeof(ip)) != 0) return 0;
  const int is_ipv4 = ip[0] >> 4 == 4;
  if (is_ipv4 && ip[9] != kTcp) return 0;
  if (!is_ipv4 && ip[6] != kTcp) return 0;
  const uint32_t ip_bytes = is_ipv4 ? (ip[0] & 15) * 4 : kIpv6HeaderBytes;
  if (bpf_skb_load_bytes(packet, ip_bytes + kTcpOffsetAt, tcp, sizeof(tcp)) != 0) return 0;
  return (tcp[1] & (kFin | kReset)) != 0 && packet->len == ip_bytes + (tcp[0] >> 4) * 4;
}

SEC("cgroup_skb/egress")
int before_deadline(struct __sk_buff* packet) {
  return (int64_t)bpf_ktime_get_boot_ns() < deadline_ns || only_ends_connection(packet);
}
