// CopyLoop: the thread that exchanges records with the other nodes: history, earlier runs and
// waits.
//
// It never waits for an answer. So a slow node delays only the copies from that node. No job may
// use the disk.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "src/node/threads/peer_desk.hpp"

namespace driftlock {

struct CopyJob {
  PeerTopic topic = PeerTopic::kAdmin;
  std::chrono::milliseconds interval{1000};
  // Called at that interval; returns the questions. A node that still owes an answer is not asked.
  std::function<std::vector<PeerDesk::Errand>()> turn;
  // The answer of a silent node is empty.
  std::function<void(cluster::NodeId, const std::string&)> take;
};

class CopyLoop {
 public:
  CopyLoop(PeerDesk& desk, const std::vector<CopyJob>& jobs);

 private:
  struct Running {
    CopyJob job;
    std::chrono::steady_clock::time_point due{};
    std::map<cluster::NodeId, std::uint64_t> asked{};
  };
  void turn(Running& each);

  PeerDesk& desk_;
  std::vector<Running> jobs_;
  std::jthread thread_;
};

}  // namespace driftlock
