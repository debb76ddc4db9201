// driftlock's probe. It tells requests and replies apart by the header's kind, so the same programs
// serve at a node (requests come in) and at a client (requests go out). They only watch: every
// packet passes.
//   lock_probe  tc, clsact, ingress and egress
//   lock_xdp    XDP, in place of tc's ingress
//   lock_steer  XDP of an interface that driftlockd drives by AF_XDP: counts what arrives and hands
//               to the socket what is the node's; the rest is the kernel's (PTP, for one). What the
//               node sends passes no hook of the kernel's.
#include "bpf/lock_record.bpf.h"
#include "bpf/port_steer.bpf.h"

char probe_license[] SEC("license") = "Dual BSD/GPL";

// Some drivers leave everything after the Ethernet header in pages, so pull in the bytes to parse.
static __always_inline enum lock_verdict find_after_pull(struct __sk_buff* skb,
                                                         struct lock_packet* packet) {
  const uint32_t wanted = skb->len < PARSED_BYTES_MAX ? skb->len : PARSED_BYTES_MAX;
  if (bpf_skb_pull_data(skb, wanted)) return LOCK_SHORT;
  const enum lock_verdict verdict =
      find_lock((const uint8_t*)(long)skb->data, (const uint8_t*)(long)skb->data_end, packet);
  // With all of it available, what is still too short is no lock datagram.
  return verdict == LOCK_SHORT ? LOCK_OTHER : verdict;
}

enum { SEGMENTS_MAX = 22 };  // enough for all request slots of a session

// Describes the next datagram of a packet with segmentation offload. False if there is none.
static __always_inline int find_next_segment(struct __sk_buff* skb, struct lock_packet* packet) {
  struct {
    struct udp_and_lock_header header;  // without its UDP part
    uint8_t record[RECORD_HEAD_BYTES];
  } next;
  if (packet->following_bytes == 0 ||
      bpf_skb_load_bytes(skb, skb->len - packet->following_bytes - UDP_BYTES, &next,
                         sizeof(next)) ||
      next.header.magic != WIRE_MAGIC || next.header.length > packet->following_bytes) {
    return 0;
  }
  packet->following_bytes -= next.header.length;
  describe_header(&next.header, packet);
  describe_record(next.record, packet);
  return 1;
}

SEC("tc")
int lock_probe(struct __sk_buff* skb) {
  struct lock_packet packet;
  enum lock_verdict verdict =
      find_lock((const uint8_t*)(long)skb->data, (const uint8_t*)(long)skb->data_end, &packet);
  if (verdict == LOCK_OTHER) return TC_ACT_UNSPEC;
  if (verdict == LOCK_SHORT) verdict = find_after_pull(skb, &packet);
  if (verdict == LOCK_FOUND) {
    int segments = 0;
#pragma nounroll
    do {
      record_lock(&packet);
    } while (++segments < SEGMENTS_MAX && find_next_segment(skb, &packet));
  } else if (verdict != LOCK_OTHER) {
    count_verdict(verdict);
  }
  return TC_ACT_UNSPEC;
}

SEC("xdp")
int lock_xdp(struct xdp_md* frame) {
  struct lock_packet packet;
  const enum lock_verdict verdict =
      find_lock((const uint8_t*)(long)frame->data, (const uint8_t*)(long)frame->data_end, &packet);
  if (verdict == LOCK_FOUND) {
    record_lock(&packet);
  } else if (verdict != LOCK_OTHER) {
    count_verdict(verdict);
  }
  return XDP_PASS;
}

SEC("xdp")
int lock_steer(struct xdp_md* frame) {
  if (!is_for_node(frame)) return XDP_PASS;
  struct lock_packet packet;
  const enum lock_verdict verdict =
      find_lock((const uint8_t*)(long)frame->data, (const uint8_t*)(long)frame->data_end, &packet);
  if (verdict == LOCK_FOUND) {
    if (packet.kind == WIRE_KIND_REQUEST) record_arrival(&packet);
  } else if (verdict != LOCK_OTHER) {
    count_verdict(verdict);
  }
  return hand_to_node(frame);
}
