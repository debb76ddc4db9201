// `driftlock cluster init`: writes the planned files.
#include <fcntl.h>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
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
  errno = ENOSPC;  // a short write sets none
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, planned.mode));
  if (file.is_open() && write(file.get(), planned.content.data(), planned.content.size()) ==
                            std::ssize(planned.content))
    return done();
  return Error{path.string() + ": " + std::strerror(errno)};
}

// All files or none. The keys of an existing cluster are never replaced.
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

}  // namespace

int cluster_init_command(ClusterWish wish, const Report& report) {
  std::error_code failed;
  wish.directory =
      (std::filesystem::absolute(wish.directory, failed) / "").lexically_normal().parent_path();
  if (failed) return report.fail(kExitUsage, "usage", "--directory: " + failed.message());
  const Result<ClusterPlan> plan = plan_cluster(wish);
  if (!plan.ok()) return report.fail(kExitUsage, "usage", plan.error().message);
  if (const Status written = write_plan(wish.directory, plan.value()); !written.ok())
    return report.fail(kExitUsage, "directory", written.error().message);
  report.result(
      {{"directory", wish.directory}, {"nodes", plan->names}},
      wish.directory + " has the files of " + counted(plan->names.size(), "node") + ". Next:\n  " +
          joined(plan->steps, "\n  ") +
          "\nclient/ has a first client's key and settings, and prometheus.yml the scrape job.\n"
          "The status page at metrics.address has no password: limit who reaches it.");
  return kExitOk;
}

void add_init_command(CommandSyntax& cluster) {
  CommandSyntax& line =
      cluster.command("init", "write the configuration and keys of a new cluster");
  const auto wish = std::make_shared<ClusterWish>();
  line.runs([wish](const Settings&, const Report& report) {
    return cluster_init_command(*wish, report);
  });
  line.option("nodes", wish->nodes,
              "each as "
              "ADDRESS[,interface=NAME][,serve=ADDRESS][,name=NAME][,phc=DEVICE][,device=DPDK's]")
      .required();
  line.option("--etcd", wish->etcd, "URLs of etcd's members, with commas between").required();
  line.option("--directory,-o", wish->directory, "a new directory for the files [cluster]");
  line.option("--interface,-i", wish->interface, "of the nodes that name none");
  line.flag("--dpdk", wish->dpdk, "serve by AF_XDP, not by kernel sockets");
  line.option("--ptp", wish->ptp,
              "time by ptp4l, which keeps the NIC's clock, keeps the kernel's, or only measures")
      .one_of({"hardware", "software", "measure"});
  line.option("--set", wish->assignments, "section.key=value for every node; may be repeated")
      .one_word_each();
  line.flag(
      "--no-encrypt", [wish] { wish->encrypts = false; },
      "the nodes and the first client only sign");
  line.flag("--in-place", wish->in_place, "the nodes run from that directory, not from /etc");
}

}  // namespace driftlock::cli
