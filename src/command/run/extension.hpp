// Extensions: how a command tells `driftlock run` that it makes progress. It writes to a pipe whose
// path is in DRIFTLOCK_EXTEND, by itself or by `driftlock extend`.
#pragma once

#include <string>
#include "hw/os/descriptor.hpp"

namespace driftlock::cli {

class Extensions {
 public:
  // Sets DRIFTLOCK_EXTEND.
  Extensions();
  [[nodiscard]] int descriptor() const { return read_.get(); }
  // Whether anything was written since the last call.
  [[nodiscard]] bool take();

 private:
  std::string outer_;  // the pipe of an enclosing `driftlock run`, which is extended too
  Descriptor read_;
  Descriptor write_;
};

}  // namespace driftlock::cli
