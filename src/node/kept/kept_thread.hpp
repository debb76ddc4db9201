// KeptThread: runs the cluster::KeptFile of a single node with the state directory. It has a thread
// of its own, so that its writes do not delay the lease horizon. The lcores must run for as long as
// it exists.
#pragma once

#include <functional>
#include <string>
#include <thread>

#include "src/node/kept/kept_file_io.hpp"
#include "src/node/lcore/lcore.hpp"

namespace driftlock {

class KeptThread {
 public:
  KeptThread(std::string directory, const Lcores& lcores, const Bell& news,
             cluster::KeptContent before, std::function<ClockReading()> now);

 private:
  void run(const std::stop_token& stopping);
  // Returns whether anything was written.
  bool turn();

  const std::string directory_;
  const Bell& news_;
  cluster::KeptFile file_;
  bool has_failed_ = false;
  std::jthread thread_;
};

}  // namespace driftlock
