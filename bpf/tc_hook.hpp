// TcHook: the place of a probe's program among the tc programs of an interface. It is a filter,
// which every kernel takes and `tc filter show` lists. An earlier program can hide packets from it;
// if there is one, the probe moves to the head of tcx (Linux 6.6). It removes only what it added.
// Owned by the probe's thread.
#pragma once

#include <memory>
#include <vector>

#include "bpf/tc_filters.hpp"
#include "src/base/result.hpp"

namespace driftlock {

class TcHook {
 public:
  // Attaches to egress, and to ingress if `ingress`. Removes the filters of killed probes.
  // `prefers_tcx`: goes to tcx at once if the kernel has it, which leaves the interface's queues
  // alone.
  [[nodiscard]] static Result<std::unique_ptr<TcHook>> attach(int interface_index, int program,
                                                              bool ingress, bool prefers_tcx);
  ~TcHook() { remove_filters(); }
  TcHook(const TcHook&) = delete;
  TcHook& operator=(const TcHook&) = delete;

  // Call periodically, because other programs attach and detach.
  void stay_ahead();

 private:
  TcHook(int interface_index, int program, bool ingress);
  [[nodiscard]] bool is_in_place() const;
  [[nodiscard]] bool link_to_tcx();
  [[nodiscard]] int add_filters();  // 0, or a negative errno
  void remove_filters();

  const int interface_index_;
  const int program_;
  std::vector<bool> ways_;         // true: ingress
  std::vector<Descriptor> links_;  // of tcx; they go with this process, however it ends
  Descriptor claim_;
  std::uint32_t handle_ = 0;
  bool made_queue_ = false;
};

}  // namespace driftlock
