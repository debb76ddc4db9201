// `driftlock cluster init`: from a list of machines to every file that a cluster needs.
#pragma once

#include <sys/types.h>
#include <string>
#include <vector>
#include "src/base/result.hpp"
#include "src/command/command_syntax.hpp"

namespace driftlock::cli {

// The command line; see driftlock(1).
struct ClusterWish {
  std::vector<std::string> nodes;
  std::string etcd;
  std::string directory = "cluster";
  std::string interface;
  std::string ptp;
  std::vector<std::string> assignments;
  bool encrypts = true;
  bool dpdk = false;
  bool in_place = false;
};

struct PlannedFile {
  std::string path;  // below the directory
  std::string content;
  mode_t mode = 0644;
};

struct ClusterPlan {
  std::vector<PlannedFile> files;
  std::vector<std::string> names;  // of the nodes, and of their folders
  std::vector<std::string> steps;  // what to do with each node's folder
};

// Writes nothing. `wish.directory` is absolute.
[[nodiscard]] Result<ClusterPlan> plan_cluster(const ClusterWish& wish);
// `driftlock cluster init`.
void add_init_command(CommandSyntax& cluster);

}  // namespace driftlock::cli
