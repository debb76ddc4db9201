// Finds a lock datagram in a packet, by direct access to its bytes: no helper is called, and what
// is not UDP to or from the node's ports is told apart within a few instructions. Kernel
// side only; shared by the probe's programs and by the one that measures what they cost.
#ifndef DRIFTLOCK_BPF_LOCK_PACKET_H
#define DRIFTLOCK_BPF_LOCK_PACKET_H

#include "bpf/kernel_types.h"

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "bpf/lock_probe.h"
#include "bpf/wire_layout.h"

// Set before loading, constants to the verifier.
const volatile uint16_t udp_port = 4780;  // the first of the node's ports
const volatile uint16_t udp_ports = 1;    // one for each of its lcores; 0: any port
const volatile uint8_t is_bare_ip = 0;    // packets have no Ethernet header

enum {
  ETHERNET_BYTES = 14,
  ETHERNET_TYPE_AT = 12,
  ETHERNET_TYPE_IPV4 = 0x0800,
  ETHERNET_TYPE_IPV6 = 0x86DD,
  ETHERNET_TYPE_ARP = 0x0806,
  ETHERNET_TYPE_VLAN = 0x8100,
  ETHERNET_TYPE_QINQ = 0x88A8,
  VLAN_BYTES = 4,
  VLAN_TAGS_MAX = 2,
  IPV4_WORDS_MIN = 5,
  IPV4_FRAGMENT_MASK = 0x3FFF,  // more fragments, or an offset
  IP_PROTOCOL_ICMP = 1,
  IP_PROTOCOL_UDP = 17,
  IP_PROTOCOL_ICMPV6 = 58,
  UDP_BYTES = 8,
  RECORD_HEAD_BYTES = 8,
  DATAGRAM_BYTES_MIN = 160,
  // The most bytes that are parsed: two VLAN tags, the longest IPv4 header, and the first record's
  // head.
  PARSED_BYTES_MAX =
      ETHERNET_BYTES + 2 * VLAN_BYTES + 60 + UDP_BYTES + WIRE_HEADER_BYTES + RECORD_HEAD_BYTES,
};

struct ipv4_header {
  uint8_t version_and_words;
  uint8_t service;
  uint16_t length;
  uint16_t id;
  uint16_t fragment;
  uint8_t ttl;
  uint8_t protocol;
  uint16_t checksum;
  uint32_t source;
  uint32_t destination;
};

struct ipv6_header {
  uint32_t version_and_flow;
  uint16_t length;
  uint8_t protocol;
  uint8_t hop_limit;
  uint32_t source[4];
  uint32_t destination[4];
};

// Not packed: every field lies on its own alignment, and is read by one instruction.
struct udp_and_lock_header {
  uint16_t source_port;
  uint16_t destination_port;
  uint16_t udp_length;
  uint16_t udp_checksum;
  uint32_t magic;
  uint8_t version;
  uint8_t kind;
  uint16_t length;
  uint64_t session_id;
  uint64_t nonce;
  uint8_t times_and_clock[18];
  uint8_t op_count;
  uint8_t status;
  uint32_t epoch;
};
#define HELD_AT(field, offset)                                                                  \
  _Static_assert(__builtin_offsetof(struct udp_and_lock_header, field) == UDP_BYTES + (offset), \
                 "as in protocol.def")
HELD_AT(version, WIRE_HEADER_VERSION_AT);
HELD_AT(kind, WIRE_HEADER_KIND_AT);
HELD_AT(length, WIRE_HEADER_LENGTH_AT);
HELD_AT(session_id, WIRE_HEADER_SESSION_ID_AT);
HELD_AT(nonce, WIRE_HEADER_NONCE_AT);
HELD_AT(op_count, WIRE_HEADER_OP_COUNT_AT);
_Static_assert(sizeof(struct udp_and_lock_header) == UDP_BYTES + WIRE_HEADER_BYTES,
               "as in protocol.def");

enum lock_verdict {
  LOCK_OTHER,      // not ours
  LOCK_FOUND,      // the packet is described
  LOCK_MALFORMED,  // to or from the port, but no lock datagram
  LOCK_FRAGMENT,   // an IP fragment to or from the port
  LOCK_SHORT,      // IP, but too few bytes are accessible to decide
};

struct lock_packet {
  struct probe_client_key client;
  uint64_t session_id;
  uint64_t nonce;
  uint32_t node_ipv4;
  uint32_t node_ipv6[4];
  uint32_t sequence;  // of the first record, 0 if it takes no request slot
  uint16_t node_port;
  uint16_t following_bytes;  // of further datagrams in this packet, with segmentation offload
  uint8_t slot;
  uint8_t kind;
  uint8_t op;  // of the first record, 0 if there is none
  uint8_t op_count;
};

static __always_inline int is_node_port(uint16_t port) {
  return (uint16_t)(bpf_ntohs(port) - udp_port) < udp_ports;
}

// Returns the EtherType after the VLAN tags, in wire order, and sets `at` to its payload. 0 if the
// frame is truncated.
static __always_inline uint16_t skip_tags(const uint8_t* data, const uint8_t* end, uint32_t* at) {
  *at = ETHERNET_BYTES;
  if (data + ETHERNET_BYTES > end) return 0;
  uint16_t type = *(const uint16_t*)(data + ETHERNET_TYPE_AT);
#pragma unroll
  for (int tags = 0; tags < VLAN_TAGS_MAX; ++tags) {
    if (type != bpf_htons(ETHERNET_TYPE_VLAN) && type != bpf_htons(ETHERNET_TYPE_QINQ)) break;
    if (data + *at + VLAN_BYTES > end) return 0;
    type = *(const uint16_t*)(data + *at + 2);
    *at += VLAN_BYTES;
  }
  return type;
}

static __always_inline uint16_t type_of_bare_ip(const uint8_t* data, const uint8_t* end) {
  if (data + sizeof(struct ipv4_header) > end) return 0;
  return *data >> 4 == 6 ? bpf_htons(ETHERNET_TYPE_IPV6) : bpf_htons(ETHERNET_TYPE_IPV4);
}

static __always_inline void describe_header(const struct udp_and_lock_header* header,
                                            struct lock_packet* packet) {
  packet->session_id = header->session_id;
  packet->nonce = header->nonce;
  packet->kind = header->kind;
  packet->op_count = header->op_count;
}

static __always_inline void describe_record(const uint8_t* record, struct lock_packet* packet) {
  packet->sequence = 0;
  packet->op = *record;
  packet->slot = record[WIRE_RECORD_SLOT_AT];
  if (packet->op != WIRE_OP_OPEN && packet->slot != WIRE_NO_SLOT) {
    packet->sequence = *(const uint32_t*)(record + WIRE_RECORD_SEQUENCE_AT);
  }
}

// Fills in all of `packet` except its addresses.
static __always_inline enum lock_verdict describe_lock(const void* udp, int is_fragment,
                                                       const uint8_t* end,
                                                       struct lock_packet* packet) {
  const struct udp_and_lock_header* header = udp;
  if ((const uint8_t*)header + UDP_BYTES > end) return LOCK_SHORT;
  if (!udp_ports) {  // the header alone tells a client's traffic from other datagrams
    if (is_fragment) return LOCK_OTHER;
    if ((const uint8_t*)(header + 1) > end) return LOCK_SHORT;
    if (header->magic != WIRE_MAGIC || header->kind > WIRE_KIND_ERROR) return LOCK_OTHER;
  } else if (!is_node_port(header->destination_port) && !is_node_port(header->source_port)) {
    return LOCK_OTHER;
  }
  if (is_fragment) return LOCK_FRAGMENT;
  if ((const uint8_t*)(header + 1) > end) {
    return bpf_ntohs(header->udp_length) < sizeof(*header) ? LOCK_MALFORMED : LOCK_SHORT;
  }
  const int following = bpf_ntohs(header->udp_length) - UDP_BYTES - header->length;
  if (header->magic != WIRE_MAGIC || header->version != WIRE_VERSION ||
      (following != 0 && (following < DATAGRAM_BYTES_MIN || header->length < DATAGRAM_BYTES_MIN))) {
    return LOCK_MALFORMED;
  }
  // If both ends use the node's port, the kind alone decides.
  const int is_request = header->kind == WIRE_KIND_REQUEST;
  const int from_node = is_node_port(header->source_port);
  if (from_node != is_node_port(header->destination_port) && is_request == from_node) {
    return LOCK_MALFORMED;
  }
  const uint16_t source_port = bpf_ntohs(header->source_port);
  const uint16_t destination_port = bpf_ntohs(header->destination_port);
  *packet = (struct lock_packet){0};
  packet->client.udp_port = is_request ? source_port : destination_port;
  packet->node_port = is_request ? destination_port : source_port;
  packet->following_bytes = following;
  describe_header(header, packet);
  const uint8_t* record = (const uint8_t*)(header + 1);
  if (!header->op_count) return LOCK_FOUND;
  if (record + RECORD_HEAD_BYTES > end) return LOCK_SHORT;
  if (*record == WIRE_OP_WITNESS) return LOCK_OTHER;  // an agent's, of no session
  describe_record(record, packet);
  return LOCK_FOUND;
}

static __always_inline enum lock_verdict find_in_ipv4(const struct ipv4_header* ip,
                                                      const uint8_t* end,
                                                      struct lock_packet* packet) {
  if ((const uint8_t*)(ip + 1) > end) return LOCK_SHORT;
  if (ip->protocol != IP_PROTOCOL_UDP) return LOCK_OTHER;
  const uint32_t words = ip->version_and_words & 0xF;
  if (ip->version_and_words >> 4 != 4 || words < IPV4_WORDS_MIN) return LOCK_OTHER;
  const enum lock_verdict verdict = describe_lock(
      (const uint8_t*)ip + words * 4, ip->fragment & bpf_htons(IPV4_FRAGMENT_MASK), end, packet);
  if (verdict != LOCK_FOUND) return verdict;
  const int is_request = packet->kind == WIRE_KIND_REQUEST;
  packet->client.ipv4 = bpf_ntohl(is_request ? ip->source : ip->destination);
  packet->node_ipv4 = bpf_ntohl(is_request ? ip->destination : ip->source);
  return LOCK_FOUND;
}

static __always_inline enum lock_verdict find_in_ipv6(const struct ipv6_header* ip,
                                                      const uint8_t* end,
                                                      struct lock_packet* packet) {
  if ((const uint8_t*)(ip + 1) > end) return LOCK_SHORT;
  if (ip->protocol != IP_PROTOCOL_UDP) return LOCK_OTHER;
  const enum lock_verdict verdict = describe_lock(ip + 1, 0, end, packet);
  if (verdict != LOCK_FOUND) return verdict;
  const int is_request = packet->kind == WIRE_KIND_REQUEST;
#pragma unroll
  for (int i = 0; i < 4; ++i) {
    packet->client.ipv6[i] = is_request ? ip->source[i] : ip->destination[i];
    packet->node_ipv6[i] = is_request ? ip->destination[i] : ip->source[i];
  }
  return LOCK_FOUND;
}

static __always_inline enum lock_verdict find_lock(const uint8_t* data, const uint8_t* end,
                                                   struct lock_packet* packet) {
  uint32_t at = 0;
  const uint16_t type = is_bare_ip ? type_of_bare_ip(data, end) : skip_tags(data, end, &at);
  const void* ip = data + at;
  if (type == bpf_htons(ETHERNET_TYPE_IPV4)) return find_in_ipv4(ip, end, packet);
  return type == bpf_htons(ETHERNET_TYPE_IPV6) ? find_in_ipv6(ip, end, packet) : LOCK_OTHER;
}

#endif
