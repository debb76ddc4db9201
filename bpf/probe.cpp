#include "bpf/probe.hpp"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

#include "lock_probe.skel.h"

namespace driftlock {
namespace {

Error failed(const std::string& what, int error) {
  std::string advice;
  if (error == EPERM || error == EACCES) {
    advice = "; run as root or grant CAP_BPF, CAP_PERFMON and CAP_NET_ADMIN";
  } else if (error == ENODEV || error == ENXIO) {
    advice = "; see the interfaces with `ip link`";
  } else if (error == EBUSY) {
    advice =
        "; another XDP program is there: take it away with `ip link set IF xdp off`, or use tc";
  }
  return Error{"probe: " + what + ": " + std::strerror(error) + advice};
}

// An ARPHRD_ constant. open() reports an interface that does not exist.
int type_of(const std::string& interface) {
  ifreq request{};
  interface.copy(request.ifr_name, IFNAMSIZ - 1);
  const Descriptor kernel(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return ioctl(kernel.get(), SIOCGIFHWADDR, &request) == 0 ? request.ifr_hwaddr.sa_family
                                                           : ARPHRD_ETHER;
}

}  // namespace

Probe::Probe(std::string interface, int interface_index, ProbeHook hook, lock_probe_bpf* skeleton)
    : interface_(std::move(interface)),
      interface_index_(interface_index),
      hook_(hook),
      skeleton_(skeleton) {}

Probe::~Probe() {
  tc_.reset();
  bpf_link__destroy(link_);
  maps_.reset();
  lock_probe_bpf__destroy(skeleton_);
}

Result<std::unique_ptr<Probe>> Probe::open(const std::string& interface, ProbeHook hook) {
  const unsigned index = if_nametoindex(interface.c_str());
  if (index == 0) return failed("interface '" + interface + "'", errno);
  libbpf_set_print(nullptr);
  lock_probe_bpf* skeleton = lock_probe_bpf__open();
  if (skeleton == nullptr) return failed("opening the BPF object", errno);
  std::unique_ptr<Probe> probe(new Probe(interface, static_cast<int>(index), hook, skeleton));
  bpf_program__set_autoload(skeleton->progs.lock_probe, hook != ProbeHook::kSteer);
  bpf_program__set_autoload(skeleton->progs.lock_xdp, hook == ProbeHook::kXdp);
  bpf_program__set_autoload(skeleton->progs.lock_steer, hook == ProbeHook::kSteer);
  bpf_map__set_autocreate(skeleton->maps.xsks_map, hook == ProbeHook::kSteer);
  return probe;
}

Result<std::unique_ptr<Probe>> Probe::attach(const std::string& interface,
                                             const ProbeOptions& options) {
  const int type = type_of(interface);
  const bool is_bare_ip = type == ARPHRD_NONE || type == ARPHRD_RAWIP;  // tun, WireGuard, modems
  if (type != ARPHRD_ETHER && type != ARPHRD_LOOPBACK && !is_bare_ip) {
    return Error{"probe: '" + interface + "' carries neither Ethernet frames nor bare IP packets"};
  }
  if (type != ARPHRD_ETHER && options.hook == ProbeHook::kXdp) {
    return Error{"probe: " + (is_bare_ip ? interface : "loopback") + " has no XDP; use tc"};
  }
  Result<std::unique_ptr<Probe>> opened = open(interface, options.hook);
  if (!opened.ok()) return opened;
  std::unique_ptr<Probe> probe = std::move(opened).value();
  probe->skeleton_->rodata->is_bare_ip = is_bare_ip;
  if (Status loaded = probe->load(options); !loaded) return loaded.error();
  if (options.hook == ProbeHook::kXdp) {
    if (Status in = probe->attach_xdp(probe->skeleton_->progs.lock_xdp); !in) return in.error();
  }
  auto tc = TcHook::attach(
      probe->interface_index_, bpf_program__fd(probe->skeleton_->progs.lock_probe),
      options.hook == ProbeHook::kTc && type != ARPHRD_LOOPBACK, options.prefers_tcx);
  if (!tc.ok()) return Error{"probe: attaching to '" + interface + "': " + tc.error().message};
  probe->tc_ = std::move(tc).value();
  return probe;
}

Result<std::unique_ptr<Probe>> Probe::steer(const SteeringTarget& target,
                                            const ProbeOptions& options) {
  Result<std::unique_ptr<Probe>> opened = open(target.interface, ProbeHook::kSteer);
  if (!opened.ok()) return opened;
  std::unique_ptr<Probe> probe = std::move(opened).value();
  lock_probe_bpf& skeleton = *probe->skeleton_;
  skeleton.rodata->own = target.addresses;
  if (Status loaded = probe->load(options); !loaded) return loaded.error();
  if (Status filled = target.fill(skeleton.maps.xsks_map); !filled) return filled.error();
  if (Status placed = probe->attach_xdp(skeleton.progs.lock_steer); !placed) return placed.error();
  return probe;
}

Status Probe::load(const ProbeOptions& options) {
  const std::uint32_t sets = std::bit_ceil(
      std::max(2U, (options.flights_max + PROBE_FLIGHT_WAYS - 1) / PROBE_FLIGHT_WAYS));
  skeleton_->rodata->udp_port = options.udp_port;
  skeleton_->rodata->udp_ports = options.udp_ports;
  skeleton_->rodata->sample_every = options.sample_every;
  skeleton_->rodata->flight_set_bits = static_cast<std::uint32_t>(std::countr_zero(sets));
  int error = bpf_map__set_max_entries(skeleton_->maps.clients, options.clients_max);
  if (error == 0) error = bpf_map__set_max_entries(skeleton_->maps.flights, sets);
  if (error != 0) return failed("sizing the maps", -error);
  if (error = lock_probe_bpf__load(skeleton_); error != 0) {
    return failed("loading the BPF program (a kernel of 5.12 or later with BTF is needed)", -error);
  }
  Result<std::unique_ptr<ProbeMaps>> maps =
      ProbeMaps::open({bpf_map__fd(skeleton_->maps.clients), bpf_map__fd(skeleton_->maps.flights),
                       bpf_map__fd(skeleton_->maps.counters), bpf_map__fd(skeleton_->maps.events),
                       bpf_map__max_entries(skeleton_->maps.clients), sets});
  if (!maps.ok()) return maps.error();
  maps_ = std::move(maps).value();
  return done();
}

Status Probe::attach_xdp(const bpf_program* program) {
  link_ = bpf_program__attach_xdp(program, interface_index_);
  if (link_ == nullptr) return failed("attaching XDP to '" + interface_ + "'", errno);
  return done();
}

ProbeCost Probe::read_cost() const {
  ProbeCost cost;
  for (const bpf_program* program :
       {skeleton_->progs.lock_probe, skeleton_->progs.lock_xdp, skeleton_->progs.lock_steer}) {
    bpf_prog_info info{};
    std::uint32_t size = sizeof(info);
    const int descriptor = bpf_program__fd(program);
    if (descriptor < 0 || bpf_obj_get_info_by_fd(descriptor, &info, &size) != 0) continue;
    cost.runs += info.run_cnt;
    cost.run_time_ns += info.run_time_ns;
  }
  return cost;
}

}  // namespace driftlock
