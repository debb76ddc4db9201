#include "bpf/tc_hook.hpp"
#include "bpf/libbpf_options.hpp"

#include <bpf/libbpf.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

namespace driftlock {
namespace {

constexpr std::uint32_t kProbesMax = 64;  // on one interface

// Of linux/bpf.h since 6.6; libbpf knows them since 1.3.
constexpr std::uint32_t kTcxIngress = 46;
constexpr std::uint32_t kTcxEgress = 47;
constexpr std::uint32_t kBeforeAll = 1U << 3;  // BPF_F_BEFORE

bpf_attr cleared_attributes() {
  bpf_attr attributes;
  std::memset(&attributes, 0, sizeof(attributes));  // the kernel checks all of the union
  return attributes;
}

bool has_tcx_program(int interface_index, bool ingress) {
  bpf_attr query = cleared_attributes();
  query.query.target_fd = interface_index;
  query.query.attach_type = ingress ? kTcxIngress : kTcxEgress;
  return syscall(SYS_bpf, BPF_PROG_QUERY, &query, sizeof(query)) == 0 && query.query.prog_cnt > 0;
}

bpf_tc_hook hook_of(int interface_index, int ways) {
  auto hook = libbpf_options<bpf_tc_hook>();
  hook.ifindex = interface_index;
  hook.attach_point = static_cast<bpf_tc_attach_point>(ways);
  return hook;
}

// Without a program, this removes the filter.
int set_filter(int interface_index, bool ingress, std::uint32_t handle, int program = 0) {
  const bpf_tc_hook hook = hook_of(interface_index, ingress ? BPF_TC_INGRESS : BPF_TC_EGRESS);
  auto options = libbpf_options<bpf_tc_opts>();
  options.handle = handle;
  options.priority = kProbePriority;
  if (program == 0) return bpf_tc_detach(&hook, &options);
  options.prog_fd = program;
  options.flags = BPF_TC_F_REPLACE;
  return bpf_tc_attach(&hook, &options);
}

}  // namespace

TcHook::TcHook(int interface_index, int program, bool ingress)
    : interface_index_(interface_index), program_(program), ways_{false} {
  if (ingress) ways_.push_back(true);
}

Result<std::unique_ptr<TcHook>> TcHook::attach(int interface_index, int program, bool ingress,
                                               bool prefers_tcx) {
  for (const TcFilter& left : abandoned_probe_filters(interface_index))
    set_filter(interface_index, left.ingress, left.handle);
  std::unique_ptr<TcHook> hook(new TcHook(interface_index, program, ingress));
  if (prefers_tcx && hook->link_to_tcx()) return hook;
  while (!hook->claim_.is_open() && hook->handle_ < kProbesMax)
    hook->claim_ = claim_filter_handle(interface_index, ++hook->handle_);
  if (!hook->claim_.is_open())
    return Error{std::to_string(kProbesMax) + " probes are there already"};
  const int error = hook->add_filters();
  hook->stay_ahead();
  if (error != 0 && hook->links_.empty()) return Error{std::strerror(-error)};
  return hook;
}

void TcHook::stay_ahead() {
  if (!links_.empty() || is_in_place()) return;
  if (link_to_tcx()) return remove_filters();
  static_cast<void>(add_filters());  // they may have gone with another program's clsact queue
}

// Whether the probe's filters exist, and only other probes run before them.
bool TcHook::is_in_place() const {
  std::size_t ours = 0;
  for (const TcFilter& each : filters_of(interface_index_)) {
    if (each.priority < kProbePriority) return false;
    if (each.priority == kProbePriority && each.handle == handle_) ++ours;
  }
  return ours == ways_.size() && std::ranges::none_of(ways_, [this](bool ingress) {
           return has_tcx_program(interface_index_, ingress);
         });
}

bool TcHook::link_to_tcx() {
  std::vector<Descriptor> links;
  for (const bool ingress : ways_) {
    bpf_attr link = cleared_attributes();
    link.link_create.prog_fd = program_;
    link.link_create.target_ifindex = interface_index_;
    link.link_create.attach_type = ingress ? kTcxIngress : kTcxEgress;
    link.link_create.flags = kBeforeAll;
    links.emplace_back(static_cast<int>(syscall(SYS_bpf, BPF_LINK_CREATE, &link, sizeof(link))));
    if (!links.back().is_open()) return false;
  }
  links_ = std::move(links);
  return true;
}

int TcHook::add_filters() {
  bpf_tc_hook queue = hook_of(interface_index_, BPF_TC_INGRESS | BPF_TC_EGRESS);
  const int made = bpf_tc_hook_create(&queue);
  if (made != 0 && made != -EEXIST) return made;
  made_queue_ = made_queue_ || made == 0;
  for (const bool ingress : ways_) {
    if (const int error = set_filter(interface_index_, ingress, handle_, program_)) return error;
  }
  return 0;
}

void TcHook::remove_filters() {
  if (!claim_.is_open()) return;
  for (const bool ingress : ways_) set_filter(interface_index_, ingress, handle_);
  // Removing the queue would remove all its filters.
  if (!made_queue_ || !filters_of(interface_index_).empty()) return;
  bpf_tc_hook queue = hook_of(interface_index_, BPF_TC_INGRESS | BPF_TC_EGRESS);
  bpf_tc_hook_destroy(&queue);
  made_queue_ = false;
}

}  // namespace driftlock
