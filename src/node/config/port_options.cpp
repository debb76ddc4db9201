// The rows of section [port].
#include "src/node/config/option_rows.hpp"

namespace driftlock {
namespace {

bool is_addresses(const std::string& text) {
  return !parse_addresses(text).empty();
}

}  // namespace

std::vector<OptionRow> port_rows() {
  return {
      {"port.kind", Choice{DRIFTLOCK_FIELD(std::string, port.kind), "socket", {"socket", "dpdk"}},
       "`socket`: a kernel UDP socket, which needs no privilege. `dpdk`: a device that the node "
       "owns outright and polls."},
      {"port.address",
       DRIFTLOCK_TEXT(port.address, "127.0.0.1",
                      "an IPv4 or IPv6 address, or one of each with a comma between", is_addresses),
       "Address that clients send to. With a socket, 0.0.0.0 is every IPv4 address of the machine, "
       "and `::` every address of both families."},
      {"port.udp_port", DRIFTLOCK_NUMBER(port.udp_port, 4780, 0, 65535),
       "UDP port. 0 with a socket: the kernel chooses, and the ready line names it."},
      {"port.lcores", DRIFTLOCK_NUMBER(port.lcores, 1, 1, 64),
       "Number of serving threads. Each thread serves a share of the locks on its own UDP port, "
       "from `port.udp_port` up. Clients find these ports by themselves. See docs/network.md."},
      {"port.device", DRIFTLOCK_TEXT(port.device, "", "a device of DPDK's", any_text),
       "dpdk: a virtual device with its arguments, as `net_af_xdp0,iface=eth1` or "
       "`net_af_packet0,iface=eth1`, or the PCI address of a NIC bound to a DPDK driver, as "
       "`0000:01:00.0`."},
      {"port.vlan", DRIFTLOCK_NUMBER(port.vlan, 0, 0, 4094), "dpdk: VLAN tag; 0: none."},
      {"port.gateway", DRIFTLOCK_TEXT(port.gateway, "", kAddressesOrNothing, is_addresses_or_empty),
       "dpdk: the router by which answers leave the node's network. Empty: each answer goes to the "
       "MAC address that its request came from."},
      {"port.prefix_length", DRIFTLOCK_NUMBER(port.prefix_length, 24, 1, 32),
       "dpdk, with a gateway: bits of the node's IPv4 network."},
      {"port.ipv6_prefix_length", DRIFTLOCK_NUMBER(port.ipv6_prefix_length, 64, 1, 128),
       "dpdk, with a gateway: bits of the node's IPv6 network."},
      {"port.dscp", DRIFTLOCK_NUMBER(port.dscp, 0, 0, 63),
       "DSCP of the node's datagrams, as 46 for expedited forwarding."},
      {"port.mirror",
       DRIFTLOCK_TEXT(port.mirror, "driftlock-cap", "an interface, or nothing", is_interface),
       "dpdk: while an interface of this name is up, it gets a copy of every frame, for tcpdump. "
       "See docs/network.md."},
  };
}

std::vector<OptionRow> port_tuning_rows() {
  return {
      {"port.cpu", DRIFTLOCK_NUMBER(port.cpu, -1, -1, 1023),
       "Processor of the first lcore. Further lcores are bound to the next processors; -1: not "
       "bound."},
      {"port.idle_sleep_us", DRIFTLOCK_NUMBER(port.idle_sleep_us, 0, 0, 1000),
       "dpdk: how long an lcore sleeps after a poll that found nothing. Sleeping frees the "
       "processor, but adds latency. 0: never sleep, which is best if the lcore has its own "
       "processor."},
      {"port.idle_after_us", DRIFTLOCK_NUMBER(port.idle_after_us, 0, 0, kMillion),
       "socket, and dpdk with idle_sleep_us: poll without pause until nothing has arrived for this "
       "time. A busy node then has the latency of one that never sleeps."},
      {"port.poll_while_busy", DRIFTLOCK_FLAG(port.poll_while_busy, true),
       "socket: after answering, poll for 100 us per datagram sent, and 1.6 ms at most, as long "
       "as most requests come within that time. That can use a whole processor, but other "
       "programs get it first. The option has no effect if the node starts under a CPU quota."},
      {"port.interrupts", DRIFTLOCK_FLAG(port.interrupts, true),
       "dpdk, with idle_sleep_us: let the NIC wake the node when a packet arrives. The log says so "
       "if the driver cannot."},
      {"port.buffers", DRIFTLOCK_NUMBER(port.buffers, 4096, 512, kMillion),
       "Packet buffers of each lcore, 2 KiB each."},
      {"port.ring_size", DRIFTLOCK_NUMBER(port.ring_size, 1024, 64, 32768),
       "dpdk: descriptors in each direction, as far as the driver allows."},
      {"port.huge_pages", DRIFTLOCK_FLAG(port.huge_pages, true),
       "dpdk: use huge pages if enough are free."},
      {"port.memory_mib", DRIFTLOCK_NUMBER(port.memory_mib, 64, 16, 65536),
       "dpdk: minimum memory for packet buffers and the driver. The node takes more if its "
       "lcores and receive queues need it."},
      {"port.stamps",
       Choice{DRIFTLOCK_FIELD(std::string, port.stamps), "auto", {"auto", "phc", "counter", "off"}},
       "The NIC's receive stamps. `auto`: the node uses the stamps if they pass a check at its "
       "start, and otherwise the processor's counter. `phc`: the stamps must be nanoseconds of "
       "`port.stamps_phc`, or the node does not start. `counter`: likewise, but any steady "
       "counter is accepted. `off`: the node does not use the NIC's stamps. A socket treats `phc` "
       "and `counter` as `auto`, and falls back to the kernel's stamps. See docs/nics.md."},
      {"port.stamps_phc",
       DRIFTLOCK_TEXT(port.stamps_phc, "", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "dpdk: the PTP hardware clock of that NIC, as `ethtool -T` names it; empty: "
       "the clock that the node reads if `clock.source` is `phc`, else none."},
      {"port.stamp_bits", DRIFTLOCK_NUMBER(port.stamp_bits, 64, 32, 64),
       "dpdk, stamps `phc`: how many bits of the nanoseconds a stamp has; 32 wraps every 4.3 s."},
  };
}

}  // namespace driftlock
