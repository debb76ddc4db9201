// `driftlock cluster init`: writes the planned files.
#include <fcntl.h>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include "hw/client/key_file.hpp"
#include "hw/os/descriptor.hpp"
#include "src/command/settings.hpp"
#include "src/command/setup/cluster_plan.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

Status write_planned(const std::filesystem::path& directory, const PlannedFile& planned) {
  const std::filesystem::path path = directory / planned.path;
  std::error_code ignored;  // open() reports it
  create_directories(path.parent_path(), ignored);
  if (path.parent_path().filename() == "state")
    permissions(path.parent_path(), std::filesystem::perms::owner_all, ignored);
  errno = ENOSPC;  // a short write sets none
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, planned.mode));
  if (file.is_open() && write(file.get(), planned.content.data(), planned.content.size()) ==
                            std::ssize(planned.content))
    return done();
  return Error{path.string() + ": " + std::strerror(errno)};
}

}  // namespace

Status write_plan(const std::string& directory, const ClusterPlan& plan) {
  std::string draft = directory + ".XXXXXX";
  if (mkdtemp(draft.data()) == nullptr) return Error{directory + ": " + std::strerror(errno)};
  Status written = done();
  for (const PlannedFile& file : plan.files) {
    if (written.ok()) written = write_planned(draft, file);
  }
  if (written.ok() && rename(draft.c_str(), directory.c_str()) != 0)
    written = Error{directory + ": " + std::strerror(errno) + "; name a new one with --directory"};
  std::error_code ignored;
  std::filesystem::remove_all(draft, ignored);
  return written;
}

Status make_absolute(std::string& directory) {
  std::error_code failed;
  directory = (std::filesystem::absolute(directory, failed) / "").lexically_normal().parent_path();
  return failed ? Error{"--directory: " + failed.message()} : done();
}

int cluster_init_command(ClusterWish wish, const std::string& keys_file, const Report& report) {
  if (!keys_file.empty()) {
    if (const auto checked = load_key_file(keys_file); !checked.ok())
      return report.fail(kExitUsage, "keys", checked.error().message);
    wish.keys = (std::ostringstream() << std::ifstream(keys_file).rdbuf()).str();
  }
  if (const Status made = make_absolute(wish.directory); !made.ok())
    return report.fail(kExitUsage, "usage", made.error().message);
  const Result<ClusterPlan> plan = plan_cluster(wish);
  if (!plan.ok()) return report.fail(kExitUsage, "usage", plan.error().message);
  if (const Status written = write_plan(wish.directory, plan.value()); !written.ok())
    return report.fail(kExitUsage, "directory", written.error().message);
  if (wish.etcd.empty() && wish.nodes.size() < 3)
    report.note("with fewer than three nodes, etcd stops if one machine fails");
  const std::string of_clients =
      !wish.keys.empty()
          ? "\nprometheus.yml has the scrape job."
          : "\nclient/ has a first client's key and settings, and prometheus.yml the scrape job.\n"
            "operator/ has a key that may operate the cluster from any machine: driftlock "
            "--config " +
                wish.directory + "/operator/client.toml status";
  report.result({{"directory", wish.directory}, {"nodes", plan->names}},
                wish.directory + " has the files of " + counted(plan->names.size(), "node") +
                    ". Next:\n  " + joined(plan->steps, "\n  ") + of_clients);
  return kExitOk;
}

void add_init_command(CommandSyntax& cluster) {
  CommandSyntax& line =
      cluster.command("init", "write the configuration and keys of a new cluster");
  const auto wish = std::make_shared<ClusterWish>();
  const auto keys_file = std::make_shared<std::string>();
  line.runs([wish, keys_file](const Settings&, const Report& report) {
    return cluster_init_command(*wish, *keys_file, report);
  });
  line.option("nodes", wish->nodes,
              "each as "
              "ADDRESS[,interface=NAME][,serve=ADDRESS][,name=NAME][,phc=DEVICE][,device=DPDK's]")
      .required();
  line.option(
      "--etcd", wish->etcd,
      "URLs of an existing etcd's members, with commas between [the nodes run their own etcd]");
  line.option("--keys", *keys_file,
              "the auth.keys_file of a service whose clients stay [new keys]");
  line.option("--directory,-o", wish->directory, "a new directory for the files [cluster]");
  add_machine_options(line, *wish);
  line.flag(
      "--no-encrypt", [wish] { wish->encrypts = false; },
      "the nodes and the first client only sign");
}

void add_machine_options(CommandSyntax& line, ClusterWish& wish) {
  line.option("--interface,-i", wish.interface, "of the nodes that name none");
  line.flag("--dpdk", wish.dpdk, "serve by AF_XDP, not by kernel sockets");
  line.option("--ptp", wish.ptp,
              "time by ptp4l, which keeps the NIC's clock, keeps the kernel's, or only measures")
      .one_of({"hardware", "software", "measure"});
  line.option("--set", wish.assignments, "section.key=value for every node; may be repeated")
      .one_word_each();
  line.flag("--in-place", wish.in_place, "the nodes run from that directory, not from /etc");
}

}  // namespace driftlock::cli
