#include "bpf/port_steering.hpp"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/capability.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "bpf/libbpf_options.hpp"
#include "hw/os/own_descriptors.hpp"
#include "lock_stub.skel.h"

namespace driftlock {
namespace {

int index_of(const std::string& interface) {
  return static_cast<int>(if_nametoindex(interface.c_str()));
}

std::string missing_capabilities() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, 2> sets{};
  if (syscall(SYS_capget, &header, sets.data()) != 0) return "";
  const auto has = [&](int one) {
    return (sets[CAP_TO_INDEX(one)].effective & CAP_TO_MASK(one)) != 0;
  };
  std::string missing;
  if (!has(CAP_NET_RAW)) missing += " CAP_NET_RAW";
  if (!has(CAP_NET_ADMIN)) missing += " CAP_NET_ADMIN";
  if (!has(CAP_BPF) && !has(CAP_SYS_ADMIN)) missing += " CAP_BPF";
  return missing;
}

}  // namespace

Status SteeringTarget::fill(const bpf_map* sockets_map) const {
  for (std::uint32_t i = 0; i < sockets.size(); ++i) {
    const std::uint32_t queue = first_queue + i;
    if (bpf_map_update_elem(bpf_map__fd(sockets_map), &queue, &sockets[i], BPF_ANY) == 0) continue;
    return Error{"receive queue " + std::to_string(queue) + " of " + interface +
                 " does not lead to the node: " + std::strerror(errno)};
  }
  return done();
}

Status check_xdp(const std::string& interface) {
  if (const std::string missing = missing_capabilities(); !missing.empty()) {
    return Error{"AF_XDP needs rights that this process lacks:" + missing +
                 "; run it as root or by its systemd unit"};
  }
  auto found = libbpf_options<bpf_xdp_query_opts>();
  if (bpf_xdp_query(index_of(interface), 0, &found) != 0 || found.attach_mode == XDP_ATTACHED_NONE)
    return done();
  return Error{interface + " is in use: it has an XDP program (id " +
               std::to_string(found.prog_id) +
               "), perhaps another node's; end its owner, or remove it by `ip link set " +
               interface + " xdp off`"};
}

Result<std::unique_ptr<PortSteering>> PortSteering::attach(const SteeringTarget& target) {
  const auto failed = [&](const std::string& what, int error) {
    return Error{"port.device: " + what + " '" + target.interface + "': " + std::strerror(error)};
  };
  lock_stub_bpf* skeleton = lock_stub_bpf__open();
  if (skeleton == nullptr) return failed("no program to steer", errno);
  std::unique_ptr<PortSteering> steering(new PortSteering(skeleton));
  skeleton->rodata->udp_port = target.udp_port;
  skeleton->rodata->udp_ports = target.udp_ports;
  skeleton->rodata->own = target.addresses;
  if (const int error = lock_stub_bpf__load(skeleton); error != 0)
    return failed("cannot load the program (has the node CAP_PERFMON?) to steer", -error);
  if (const Status filled = target.fill(skeleton->maps.xsks_map); !filled) return filled.error();
  steering->link_ = bpf_program__attach_xdp(skeleton->progs.port_steer, index_of(target.interface));
  if (steering->link_ == nullptr) return failed("cannot attach XDP to", errno);
  return steering;
}

PortSteering::~PortSteering() {
  bpf_link__destroy(link_);
  lock_stub_bpf__destroy(skeleton_);
}

Result<std::unique_ptr<SteeringStub>> SteeringStub::make() {
  Descriptor file(memfd_create("driftlock-steering", MFD_CLOEXEC));
  std::size_t size = 0;
  const void* bytes = lock_stub_bpf__elf_bytes(&size);
  if (!file.is_open() || write(file.get(), bytes, size) != static_cast<ssize_t>(size)) {
    return Error{"a file in memory for the steering program: " + std::string(std::strerror(errno))};
  }
  return std::unique_ptr<SteeringStub>(new SteeringStub(std::move(file)));
}

std::string SteeringStub::argument() const {
  return ",xdp_prog=/proc/self/fd/" + std::to_string(file_.get());
}

void SteeringStub::detach(const std::string& interface) {
  auto attached = libbpf_options<bpf_xdp_query_opts>();
  if (bpf_xdp_query(index_of(interface), 0, &attached) != 0 || attached.prog_id == 0) return;
  const auto is_attached = [&attached](int descriptor) {
    bpf_prog_info info{};
    std::uint32_t size = sizeof(info);
    return bpf_obj_get_info_by_fd(descriptor, &info, &size) == 0 && info.id == attached.prog_id &&
           std::string_view(info.name) == "lock_stub";
  };
  for (const int stub : own_descriptors(is_attached)) {
    auto options = libbpf_options<bpf_xdp_attach_opts>();
    options.old_prog_fd = stub;
    // Only if our program is still attached.
    bpf_xdp_detach(index_of(interface), XDP_FLAGS_REPLACE, &options);
  }
}

}  // namespace driftlock
