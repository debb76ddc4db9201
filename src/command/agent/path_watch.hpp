// PathWatch: runs the probe on each interface that leads to a node of this host's clients. Loading
// and reading a probe takes long, and no report of a death may wait for that. So a thread of its
// own does both, and each round gets the readings of the round before.
#pragma once

#include <future>
#include <map>
#include <string>
#include <vector>

#include "bpf/probe.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::cli {

class PathWatch {
 public:
  // With a `chosen` probe, no other interface is watched.
  PathWatch(const ProbeOptions& options, std::unique_ptr<Probe> chosen);

  // Returns what the probes cannot see, for people. Each text comes once.
  [[nodiscard]] std::vector<std::string> begin_round();
  // Also asks to watch the path to that node.
  [[nodiscard]] PathSigns path_of(const Endpoint& node, std::uint64_t session_id);

 private:
  using Nodes = std::map<std::string, Endpoint>;  // by address
  struct Readings {
    std::map<std::pair<std::string, std::uint64_t>, PathSigns> paths;  // by node and session
    std::vector<std::string> blind_spots;
  };
  [[nodiscard]] Readings read(const Nodes& nodes);
  [[nodiscard]] Status watch_route_to(const Endpoint& node);

  // Only the reading thread uses these.
  const ProbeOptions options_;
  const bool follows_routes_;
  std::map<unsigned, std::unique_ptr<Probe>> probes_;  // by interface; null: the kernel refused
  std::map<std::string, int> unseen_rounds_;           // by node

  Nodes asked_;
  Readings last_;
  std::future<Readings> next_;  // last, since its destructor waits for the thread
};

}  // namespace driftlock::cli
