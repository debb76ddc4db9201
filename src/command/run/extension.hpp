// Extensions: how a command tells `driftlock run` that it makes progress. It writes to a pipe whose
// path is in DRIFTLOCK_EXTEND, by itself or by `driftlock extend`. A path, unlike an inherited
// descriptor, survives programs that close their descriptors. The front makes the pipe, and the
// keeper reads it.
#pragma once

#include <string>

#include "hw/os/descriptor.hpp"

namespace driftlock::cli {

class Extensions {
 public:
  Extensions();
  ~Extensions() { clean_up(); }
  Extensions(const Extensions&) = delete;
  Extensions& operator=(const Extensions&) = delete;

  // Sets DRIFTLOCK_EXTEND.
  void offer();
  [[nodiscard]] int descriptor() const { return read_.get(); }
  // Whether anything was written since the last call.
  [[nodiscard]] bool take();
  // Removes the pipe's name.
  void clean_up() const;

 private:
  [[nodiscard]] bool make_named_pipe(const std::string& parent);

  std::string outer_;   // the pipe of an enclosing `driftlock run`, which is extended too
  std::string folder_;  // empty if the pipe has no name
  std::string path_;
  Descriptor read_;
  Descriptor write_;
};

}  // namespace driftlock::cli
