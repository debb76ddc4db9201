// Which frames of an interface that driftlockd drives by AF_XDP are the node's: UDP to its address
// and ports; and, if the kernel does not have that address too, all other UDP and ICMP to it and
// what neighbours ask or say about it. The rest is the kernel's, and so is DHCP, which may be about
// to give the kernel that address. Kernel side only.
#ifndef DRIFTLOCK_BPF_PORT_STEER_H
#define DRIFTLOCK_BPF_PORT_STEER_H

#include "bpf/lock_packet.bpf.h"

const volatile struct steered_addresses own = {0};

// The AF_XDP sockets, by receive queue. DPDK's driver wants this name.
struct {
  __uint(type, BPF_MAP_TYPE_XSKMAP);
  __uint(max_entries, PROBE_QUEUES_MAX);
  __type(key, uint32_t);
  __type(value, uint32_t);
} xsks_map SEC(".maps");

enum {
  ARP_BYTES = 28,
  ARP_SENDER_AT = 14,
  ARP_TARGET_AT = 24,
  NEIGHBOUR_SOLICITATION = 135,
  NEIGHBOUR_ADVERTISEMENT = 136,
  NEIGHBOUR_TARGET_AT = 8,
  DHCP_CLIENT_PORT = 68,
  DHCPV6_CLIENT_PORT = 546,
};

static __always_inline int is_own_ipv4(const void* address) {
  return own.ipv4 && *(const uint32_t*)address == own.ipv4;
}

static __always_inline int is_own_ipv6(const void* address) {
  const uint32_t* words = address;
  return own.ipv6[0] && words[0] == own.ipv6[0] && words[1] == own.ipv6[1] &&
         words[2] == own.ipv6[2] && words[3] == own.ipv6[3];
}

static __always_inline int is_to_node_port(const uint8_t* udp, const uint8_t* end) {
  return udp + UDP_BYTES <= end && is_node_port(*(const uint16_t*)(udp + 2));
}

static __always_inline int is_to_port(const uint8_t* udp, const uint8_t* end, uint16_t port) {
  return udp + UDP_BYTES <= end && *(const uint16_t*)(udp + 2) == bpf_htons(port);
}

static __always_inline int takes_ipv4(const struct ipv4_header* ip, const uint8_t* end) {
  if ((const uint8_t*)(ip + 1) > end || !is_own_ipv4(&ip->destination)) return 0;
  if (ip->protocol != IP_PROTOCOL_UDP) return !own.shares_ipv4 && ip->protocol == IP_PROTOCOL_ICMP;
  if (ip->fragment & bpf_htons(IPV4_FRAGMENT_MASK)) return !own.shares_ipv4;
  const uint8_t* udp = (const uint8_t*)ip + (ip->version_and_words & 0xF) * 4;
  return own.shares_ipv4 ? is_to_node_port(udp, end) : !is_to_port(udp, end, DHCP_CLIENT_PORT);
}

static __always_inline int takes_ipv6(const struct ipv6_header* ip, const uint8_t* end) {
  const uint8_t* next = (const uint8_t*)(ip + 1);
  if (next > end) return 0;
  if (ip->protocol == IP_PROTOCOL_UDP) {
    if (!is_own_ipv6(ip->destination)) return 0;
    return own.shares_ipv6 ? is_to_node_port(next, end)
                           : !is_to_port(next, end, DHCPV6_CLIENT_PORT);
  }
  if (ip->protocol != IP_PROTOCOL_ICMPV6 || own.shares_ipv6) return 0;
  if (is_own_ipv6(ip->destination)) return 1;
  if (next + NEIGHBOUR_TARGET_AT + sizeof(own.ipv6) > end) return 0;
  return (*next == NEIGHBOUR_SOLICITATION || *next == NEIGHBOUR_ADVERTISEMENT) &&
         is_own_ipv6(next + NEIGHBOUR_TARGET_AT);
}

static __always_inline int is_for_node(const struct xdp_md* frame) {
  const uint8_t* data = (const uint8_t*)(long)frame->data;
  const uint8_t* end = (const uint8_t*)(long)frame->data_end;
  uint32_t at;
  const uint16_t type = skip_tags(data, end, &at);
  const uint8_t* next = data + at;
  if (type == bpf_htons(ETHERNET_TYPE_IPV4)) return takes_ipv4((const void*)next, end);
  if (type == bpf_htons(ETHERNET_TYPE_IPV6)) return takes_ipv6((const void*)next, end);
  if (type != bpf_htons(ETHERNET_TYPE_ARP) || own.shares_ipv4 || next + ARP_BYTES > end) return 0;
  return is_own_ipv4(next + ARP_TARGET_AT) || is_own_ipv4(next + ARP_SENDER_AT);
}

// Frames on a queue without a socket go to the kernel.
static __always_inline int hand_to_node(const struct xdp_md* frame) {
  return bpf_redirect_map(&xsks_map, frame->rx_queue_index, XDP_PASS);
}

#endif
