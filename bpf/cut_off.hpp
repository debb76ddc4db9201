// CutOff: the program of cut_off.bpf.c on one control group. It stays there, with its last
// deadline, for as long as the group or one of its sockets exists, whatever becomes of this
// process. A forked child shares the deadline.
#pragma once

#include <memory>
#include <utility>

#include "src/base/result.hpp"
#include "src/base/time.hpp"

struct cut_off_bpf;

namespace driftlock {

class CutOff {
 public:
  // `group`: the folder of a control group of version 2. Nothing passes before allow_until().
  [[nodiscard]] static Result<CutOff> attach(int group);

  // `boot_ns` is CLOCK_BOOTTIME.
  void allow_until(Nanoseconds boot_ns) const;

 private:
  explicit CutOff(std::shared_ptr<cut_off_bpf> skeleton) : skeleton_(std::move(skeleton)) {}

  std::shared_ptr<cut_off_bpf> skeleton_;
};

}  // namespace driftlock
