// `driftlock cluster add`: asks a node for the cluster's options and keys, and writes the files of
// a further node.
#include <unistd.h>

#include <array>
#include <nlohmann/json.hpp>

#include "hw/os/socket_address.hpp"
#include "src/answers/cluster.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/setup/cluster_plan.hpp"
#include "src/command/words.hpp"
#include "src/node/config/options.hpp"

namespace driftlock::cli {
namespace {

struct AddSettings : Settings {
  ClusterWish wish;
  std::string node;
  std::uint16_t node_id = 0;  // 0: the next free one
};

// Beginnings of the options that the plan gives each node.
constexpr std::array<std::string_view, 11> kPlannedOptions{"node.",
                                                           "port.address",
                                                           "cluster.node_id",
                                                           "cluster.peer_address",
                                                           "cluster.key_file",
                                                           "auth.keys_file",
                                                           "admin.socket",
                                                           "admin.watch_",
                                                           "cluster.address",
                                                           "cluster.etcd_authority_file",
                                                           "cluster.etcd_directory"};
// Beginnings of the options that describe one machine's devices and files.
constexpr std::array<std::string_view, 19> kMachineOptions{
    "port.kind",          "port.device",
    "port.gateway",       "port.cpu",
    "port.mirror",        "port.stamp",
    "clock.source",       "clock.phc_",
    "clock.ptp4l_socket", "clock.ptp4l_free_running",
    "clock.vmclock_",     "clock.clockbound_",
    "clock.segment",      "clock.recording",
    "predict.recording",  "probe.interface",
    "gossip.address",     "gossip.node_id",
    "gossip.key_file"};

template <typename Prefixes>
bool is_among(const Prefixes& prefixes, const std::string& name) {
  return std::ranges::any_of(prefixes,
                             [&](std::string_view each) { return name.starts_with(each); });
}

// As --set takes it; empty if the node has no such option.
std::string option_text(const admin::OptionValues& options, const std::string& name) {
  const auto found = options.find(name);
  if (found == options.end()) return "";
  return std::visit([](const auto& value) { return formatted("{}", value); }, found->second);
}

// A socket at the asked node's own address moves to the new node's. One at another address, such as
// the loopback or a wildcard, stays.
std::string moved_address(const admin::OptionValues& options, const char* name,
                          const std::string& new_host) {
  HostPort where;
  const std::optional<SocketAddress> host = SocketAddress::parse(new_host);
  if (!host || !parse_host_port(option_text(options, name), where))
    return option_text(options, name);
  const Endpoint old = parse_addresses(where.host).front().endpoint();
  for (const char* own : {"cluster.peer_address", "port.address", "cluster.address"}) {
    for (const SocketAddress& each : parse_addresses(option_text(options, own))) {
      if (!each.is_any() && each.endpoint().same_host(old))
        return address_text(host->with_port(where.port).endpoint());
    }
  }
  return option_text(options, name);
}

struct Inherited {
  std::vector<std::string> assignments;
  std::vector<std::string> left_out;  // the names of options
};

Inherited inherit_options(const admin::OptionValues& options, const std::string& new_host) {
  Inherited found;
  const Options defaults = default_options();
  for (const auto& [name, value] : options) {
    const OptionRow* row = find_option(name);
    if (row == nullptr || is_among(kPlannedOptions, name)) continue;
    const bool is_address = name == "metrics.address" || name == "admin.address";
    const std::string assignment =
        name + "=" +
        (is_address ? moved_address(options, name.c_str(), new_host) : option_text(options, name));
    Options changed = defaults;
    const bool is_default = set_option(changed, assignment).ok() &&
                            value_text(changed, *row) == value_text(defaults, *row);
    // The plan has values of its own for these two.
    if (is_default && !is_address) continue;
    if (is_among(kMachineOptions, name)) {
      found.left_out.push_back(name);
    } else {
      found.assignments.push_back(assignment);
    }
  }
  return found;
}

// An id may be taken from a node that does not run, to replace its machine.
Result<std::size_t> choose_node_id(const AddSettings& settings, const admin::Cluster& cluster,
                                   const std::string& new_host) {
  std::uint16_t highest = 0;
  const std::optional<SocketAddress> host = SocketAddress::parse(new_host);
  for (const admin::StoppedMember& node : cluster.stopped) highest = std::max(highest, node.node);
  for (const admin::ListedNode& node : cluster.nodes) {
    highest = std::max(highest, node.node);
    if (!node.alive) continue;
    if (node.node == settings.node_id)
      return Error{formatted("node {} runs, so its id is not free", node.node)};
    if (HostPort at; host && parse_host_port(node.address, at) &&
                     parse_addresses(at.host).front().endpoint().same_host(host->endpoint()))
      return Error{formatted("node {} runs at {}", node.node, new_host)};
  }
  return static_cast<std::size_t>(settings.node_id != 0 ? settings.node_id : highest + 1);
}

ClusterHeritage heritage_of(const admin::NodeFiles& files, std::size_t node_id) {
  ClusterHeritage heritage{node_id, {}};
  for (const auto& [content, path] :
       {std::pair(files.keys_file, "keys.toml"), std::pair(files.key_file, "cluster.key"),
        std::pair(files.etcd_authority, "etcd-authority.pem"),
        std::pair(files.settings, "state/settings"),
        std::pair(files.rotated_keys, "state/cluster-keys")}) {
    if (!content.empty()) heritage.files.push_back({path, content, 0600});
  }
  return heritage;
}

// Lists the steps that are left for the operator. Each line begins with a newline.
std::string describe_rest(const admin::OptionValues& options, const Inherited& inherited) {
  std::string lines =
      "\nStart it before the next `cluster add`, which gives the same id unless it gets --id, and "
      "before `cluster rotate-key`.";
  for (const char* name : {"cluster.etcd_password_file", "cluster.etcd_ca_file",
                           "cluster.etcd_cert_file", "cluster.etcd_key_file"}) {
    if (const std::string file = option_text(options, name); !file.empty())
      lines += formatted("\nThe machine also needs the file {} ({}).", printable(file), name);
  }
  if (inherited.left_out.empty()) return lines;
  return lines + "\nThese options of node " + option_text(options, "cluster.node_id") +
         " describe its machine, and were not copied (see --dpdk, --ptp, --set): " +
         joined(inherited.left_out, ", ");
}

int cluster_add_command(const AddSettings& settings, const Report& report) {
  const std::string new_host = settings.node.substr(0, settings.node.find(','));
  const Result<admin::Cluster> cluster = ask_admin(settings, admin::ClusterQuestion());
  if (!cluster.ok()) return report.fail(cluster.error());
  const Result<std::size_t> id = choose_node_id(settings, cluster.value(), new_host);
  if (!id.ok()) return report.fail(kExitRefused, "in_use", id.error().message);
  const auto files = ask_admin(settings, admin::NodeFilesOrder{{}, settings.node});
  if (!files.ok()) return report.fail(files.error());
  const admin::OptionValues& options = files->options;
  const Inherited inherited = inherit_options(options, new_host);
  ClusterWish wish = settings.wish;
  wish.nodes = {settings.node};
  wish.etcd = option_text(options, "cluster.etcd_endpoints");
  wish.runs_etcd = !files->etcd_authority.empty();
  wish.assignments.insert(wish.assignments.begin(), inherited.assignments.begin(),
                          inherited.assignments.end());
  if (wish.directory.empty()) wish.directory = "cluster-node" + std::to_string(id.value());
  // Another directory would not help: two machines would get the same id.
  if (settings.node_id == 0 && settings.wish.directory.empty() &&
      access(wish.directory.c_str(), F_OK) == 0) {
    return report.fail(
        kExitUsage, "directory",
        formatted("{} exists. Start node {} first, or add a further node with --id {}. If those "
                  "files are not in use, delete them",
                  wish.directory, id.value(), id.value() + 1));
  }
  const Status absolute = make_absolute(wish.directory);
  const Result<ClusterPlan> plan = absolute.ok()
                                       ? plan_new_node(wish, heritage_of(files.value(), id.value()))
                                       : absolute.error();
  if (!plan.ok()) return report.fail(kExitUsage, "usage", plan.error().message);
  if (const Status written = write_plan(wish.directory, plan.value()); !written.ok())
    return report.fail(kExitUsage, "directory", written.error().message);
  report.result({{"directory", wish.directory},
                 {"nodes", plan->names},
                 {"node", id.value()},
                 {"done_at", files->done_at},
                 {"not_copied", inherited.left_out}},
                wish.directory + " has the files of node " + std::to_string(id.value()) +
                    ", with the cluster's secrets. Next:\n  " + joined(plan->steps, "\n  ") +
                    describe_rest(options, inherited));
  return kExitOk;
}

}  // namespace

void add_node_command(CommandSyntax& cluster) {
  CommandSyntax& line =
      cluster.command("add", "write the configuration and keys of a further node");
  auto& own = line.runs_with(cluster_add_command);
  own.wish.directory.clear();
  line.option("node", own.node, "as for init").required();
  line.option(
      "--id", own.node_id,
      "its id, or that of a stopped or dead node that it replaces [the highest known id + 1]");
  line.option("--directory,-o", own.wish.directory,
              "a new directory for the files [cluster-nodeID]");
  add_machine_options(line, own.wish);
}

}  // namespace driftlock::cli
