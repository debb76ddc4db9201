// `driftlock cluster init` and `add`: from a list of machines to every file that they need.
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
  std::string
      keys;  // the content of a key file; empty: a first client and an operator get new keys
  std::string directory = "cluster";
  std::string interface;
  std::string ptp;
  std::vector<std::string> assignments;
  bool encrypts = true;
  bool runs_etcd = false;  // see OwnEtcd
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

// The settings that a new node copies from a running cluster.
struct ClusterHeritage {
  std::size_t node_id = 0;
  std::vector<PlannedFile> files;  // below the node's folder
};

// Writes nothing. `wish.directory` is absolute.
[[nodiscard]] Result<ClusterPlan> plan_cluster(ClusterWish wish);
// The same for one further node.
[[nodiscard]] Result<ClusterPlan> plan_new_node(const ClusterWish& wish,
                                                const ClusterHeritage& heritage);

// cluster_init.cpp
void add_init_command(CommandSyntax& cluster);
// The options that `init` and `add` share.
void add_machine_options(CommandSyntax& line, ClusterWish& wish);
[[nodiscard]] Status make_absolute(std::string& directory);
// All files or none. An existing directory is never replaced.
[[nodiscard]] Status write_plan(const std::string& directory, const ClusterPlan& plan);
// cluster_etcd.cpp
void add_etcd_commands(CommandSyntax& cluster);
// cluster_add.cpp
void add_node_command(CommandSyntax& cluster);

}  // namespace driftlock::cli
