#include "src/command/setup/cluster_plan.hpp"

#include <map>
#include <set>
#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/socket_address.hpp"
#include "hw/tls/certificates.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_lists.hpp"
#include "src/command/setup/keygen.hpp"
#include "src/command/words.hpp"
#include "src/node/config/options.hpp"
#include "src/node/etcd/own_etcd.hpp"

namespace driftlock::cli {
namespace {

struct PlannedNode {
  std::string address;
  std::string name;
  std::string interface;
  std::string serve;
  std::string phc{};  // empty: the clock of the interface
  std::string device{};
};

// Safe as a file's name, and in a shell.
bool is_plain_word(const std::string& word) {
  return !word.empty() && std::isalnum(static_cast<unsigned char>(word.front())) != 0 &&
         std::ranges::all_of(word, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
         });
}

std::string address_with_port(const std::string& address, std::int64_t port) {
  return address_text(host_addresses(address).at(static_cast<std::uint16_t>(port)));
}

Result<PlannedNode> parse_node(const ClusterWish& wish, std::size_t index, std::size_t id) {
  const std::vector<std::string> parts = split(wish.nodes[index], ',');
  if (parts.empty()) return Error{"it needs an address"};
  PlannedNode node{parts[0], "node" + std::to_string(id), wish.interface, parts[0]};
  const std::map<std::string, std::string*> fields{{"name=", &node.name},
                                                   {"interface=", &node.interface},
                                                   {"serve=", &node.serve},
                                                   {"phc=", &node.phc},
                                                   {"device=", &node.device}};
  for (const std::string& part : std::span(parts).subspan(1)) {
    const auto field = fields.find(part.substr(0, part.find('=') + 1));
    if (field == fields.end())
      return Error{
          part +
          " is none of interface=, serve=, name=, phc= and device=; blanks separate the nodes"};
    *field->second = part.substr(field->first.size());
  }
  for (std::string* text : {&node.address, &node.serve}) {
    const std::optional<SocketAddress> address = SocketAddress::parse(*text);
    if (!address || address->is_any() || address->interface() != 0)
      return Error{*text + " is no IPv4 or IPv6 address of a machine"};
    *text = host_text(address->endpoint());
  }
  if (!is_plain_word(node.name)) return Error{"a name has letters, digits, '.', '-' and '_'"};
  if (node.device.empty() && wish.dpdk) node.device = "net_af_xdp0";
  const bool by_interface = node.device.starts_with("net_af_");
  if (by_interface || !wish.ptp.empty()) {
    if (node.interface.empty())
      return Error{"DPDK and PTP need its interface: interface=NAME, or --interface"};
    if (!is_plain_word(node.interface) || node.interface.size() > 15)
      return Error{"an interface's name has at most 15 letters, digits, '.', '-' and '_'"};
  }
  if (!node.device.empty() && !node.device.starts_with("net_af_xdp") && node.serve == node.address)
    return Error{"this device needs an address of its own: serve=ADDRESS"};
  if (by_interface) node.device += ",iface=" + node.interface;
  return node;
}

std::vector<std::string> assignments_of(const ClusterWish& wish, const PlannedNode& node,
                                        std::size_t id) {
  const auto place = [&](const char* installed) {
    return wish.in_place ? wish.directory + "/" + node.name : installed;
  };
  std::vector<std::string> all{
      "node.name=" + node.name,
      "node.state_directory=" + (wish.in_place ? place("") + "/state" : "/var/lib/driftlock"),
      "port.address=" + node.serve,
      "cluster.coordinator=etcd",
      "cluster.node_id=" + std::to_string(id),
      "cluster.peer_address=" + node.address,
      "cluster.key_file=" + place("/etc/driftlock") + "/cluster.key",
      "auth.keys_file=" + place("/etc/driftlock") + "/keys.toml",
      "metrics.address=" + address_with_port(node.address, 9478),
      "admin.socket=" + place("/run/driftlock") + "/admin.sock"};
  if (!wish.in_place)
    all.insert(all.end(), {"admin.watch_socket=/run/driftlock/watch.sock",
                           "admin.watch_group=driftlock-watch"});
  if (!wish.etcd.empty()) all.push_back("cluster.etcd_endpoints=" + wish.etcd);
  if (wish.runs_etcd)
    all.push_back("cluster.etcd_authority_file=" + place("/etc/driftlock") + "/etcd-authority.pem");
  if (wish.runs_etcd && wish.in_place)
    all.push_back("cluster.etcd_directory=" + place("") + "/etcd");
  if (!node.device.empty()) all.insert(all.end(), {"port.kind=dpdk", "port.device=" + node.device});
  if (!wish.encrypts) all.emplace_back("cluster.encrypt=false");
  if (!wish.ptp.empty()) all.push_back("clock.ptp4l_socket=" + place("/var/run") + "/ptp4l");
  if (wish.ptp == "hardware") {
    all.emplace_back("clock.source=phc");
    const auto names_device = [](const std::string& each) {
      return each.starts_with("clock.phc_device=");
    };
    if (!node.phc.empty()) {
      all.push_back("clock.phc_device=" + node.phc);
    } else if (std::ranges::none_of(wish.assignments, names_device)) {
      all.push_back("clock.phc_interface=" + node.interface);
    }
  }
  if (wish.ptp == "measure") all.emplace_back("clock.ptp4l_free_running=true");
  all.insert(all.end(), wish.assignments.begin(), wish.assignments.end());
  return all;
}

// Applies the assignments to `options`, and returns them as a file.
Result<std::string> configure(const std::vector<std::string>& assignments, Options& options) {
  std::set<std::string, std::less<>> named;
  for (const std::string& assignment : assignments) {
    if (const Status set = set_option(options, assignment); !set.ok()) return set.error();
    named.insert(assignment.substr(0, assignment.find('=')));
  }
  // Each lcore takes a port, from port.udp_port upwards.
  const std::int64_t lcore = options.cluster.peer_port - options.port.udp_port;
  if (lcore >= 0 && lcore < options.port.lcores && named.insert("cluster.peer_port").second)
    options.cluster.peer_port = options.port.udp_port - 1;
  if (named.insert("admin.address").second)
    options.admin.address = address_with_port(options.cluster.peer_address, options.port.udp_port);
  if (const std::vector<std::string> wrong = check_together(options); !wrong.empty())
    return Error{joined(wrong, "; ")};
  std::string file = "# Written by `driftlock cluster`. All options: driftlockd --help\n";
  for (const OptionSection& section : option_sections()) {
    std::string lines;
    for (const OptionRow& row : option_rows()) {
      if (row.section() == section.name && named.contains(row.name))
        lines += std::string(row.key()) + " = " + value_text(options, row) + "\n";
    }
    if (!lines.empty()) file += "\n[" + std::string(section.name) + "]\n" + lines;
  }
  return file;
}

// As hw/linuxptp/kernel-af-xdp.conf.
std::string ptp4l_file(const std::string& ptp, const Options::Clock& clock) {
  return std::string(
             "[global]\nslaveOnly 1\nnetwork_transport L2\ndelay_mechanism "
             "E2E\ntx_timestamp_timeout 50\nsummary_interval 6\ntime_stamping ") +
         (ptp == "hardware" ? "hardware\nstep_threshold 1.0" : "software") +
         (ptp == "measure" ? "\nfree_running 1" : "") + "\ndomainNumber " +
         std::to_string(std::max<std::int64_t>(clock.ptp4l_domain, 0)) + "\nuds_address " +
         clock.ptp4l_socket + "\n";
}

// A further node has no client's files, but may have files for its state directory.
std::string install_script(const ClusterWish& wish, const PlannedNode& node, bool is_added) {
  constexpr const char* kClientFiles =
      "put -m 640 -g driftlock-lock client.key\nput -m 644 client.toml\n"
      "# Nobody has locked with the keys of a new cluster.\n"
      "install -d -m 700 -o driftlock -g driftlock /var/lib/driftlock\n"
      "[ -e /var/lib/driftlock/life ] || install -m 600 -o driftlock /dev/null "
      "/var/lib/driftlock/new\n";
  constexpr const char* kStateFiles =
      "install -d -m 700 -o driftlock -g driftlock /var/lib/driftlock\n"
      "install --backup=numbered -m 600 -o driftlock -g driftlock -t /var/lib/driftlock state/*\n";
  // By default only root may read a PHC.
  constexpr const char* kPhcAccess = "driftlock setup --apply --only phc\n";
  constexpr const char* kNeedsEtcd = R"sh(command -v etcd >/dev/null ||
  { echo "$0: this machine has no etcd: install the package etcd-server" >&2; exit 1; }
install -m 600 -t "$trial" etcd-authority.pem
set_authority="--set=cluster.etcd_authority_file=$trial/etcd-authority.pem"
)sh";
  constexpr const char* kCheck = R"sh(install -m 600 -t "$trial" keys.toml cluster.key
driftlockd --check-config driftlockd.toml --set="auth.keys_file=$trial/keys.toml" \
  --set="cluster.key_file=$trial/cluster.key" ${set_authority:+"$set_authority"} >/dev/null ||
  { echo "$0: nothing was installed" >&2; exit 1; }
)sh";
  constexpr const char* kEtcdFiles = R"sh(put -m 600 -o driftlock -g driftlock etcd-authority.pem
install -d -m 700 -o driftlock -g driftlock /var/lib/driftlock-etcd /var/lib/driftlock-etcd/data
[ ! -d etcd ] || install -m 644 -t /var/lib/driftlock-etcd/data etcd/data/founders
)sh";
  const std::string units = (wish.ptp.empty() ? "" : "driftlock-ptp4l@" + node.interface + " ") +
                            (wish.runs_etcd ? "driftlock-etcd " : "") + "driftlockd";
  return R"sh(#!/bin/sh
# Installs this node's files beside the package, and starts the node. With --no-start it only
# installs. Files that are replaced are kept as NAME.~1~.
set -eu
cd "$(dirname "$0")"
put() { install --compare --backup=numbered -t /etc/driftlock "$@"; }
trial=$(mktemp -d)
trap 'rm -r "$trial"' EXIT
)sh" + std::string(wish.runs_etcd ? kNeedsEtcd : "") +
         kCheck + (wish.runs_etcd ? kEtcdFiles : "") +
         "put -m 600 -o driftlock -g driftlock keys.toml cluster.key\n" +
         (is_added            ? kStateFiles
          : wish.keys.empty() ? kClientFiles
                              : "") +
         "rm -f /var/lib/driftlock/service  # the machine may have been in another cluster\n"
         "put -m 644 driftlockd.toml" +
         std::string(wish.ptp.empty() ? "" : " ptp4l.conf") + R"sh(
driftlockd --check-config /etc/driftlock/driftlockd.toml
)sh" + (wish.ptp == "hardware" ? kPhcAccess : "") +
         R"sh([ "${1:-}" != --no-start ] || exit 0
systemctl enable )sh" +
         units + "\nsystemctl restart " + units + "\n";
}

// `added_id`: 0 for a node of a new cluster.
Result<Options> plan_node(const ClusterWish& wish, std::size_t index, std::set<std::string>& taken,
                          ClusterPlan& plan, std::size_t added_id = 0) {
  const std::size_t id = added_id != 0 ? added_id : index + 1;
  const Result<PlannedNode> parsed = parse_node(wish, index, id);
  if (!parsed.ok()) return parsed.error();
  const PlannedNode& node = parsed.value();
  Options options = default_options();
  const Result<std::string> file = configure(assignments_of(wish, node, id), options);
  if (!file.ok()) return file.error();
  for (const std::string& own : std::set{node.name, node.address, told_address(options),
                                         "the id " + std::to_string(options.cluster.node_id)}) {
    if (!taken.insert(own).second) return Error{own + " is used twice"};
  }
  if (wish.runs_etcd && !wish.in_place &&
      options.cluster.etcd_directory != default_options().cluster.etcd_directory)
    return Error{
        "the unit driftlock-etcd writes only to the default of cluster.etcd_directory; mount a "
        "disk there"};
  const std::string folder = wish.directory + "/" + node.name;
  plan.names.push_back(node.name);
  plan.files.push_back({node.name + "/driftlockd.toml", file.value()});
  if (!wish.ptp.empty())
    plan.files.push_back({node.name + "/ptp4l.conf", ptp4l_file(wish.ptp, options.clock)});
  if (wish.in_place) {
    // Nobody has locked with the keys of a new cluster.
    if (added_id == 0) plan.files.push_back({node.name + "/state/new", "", 0600});
    if (!wish.ptp.empty())
      plan.steps.push_back("ptp4l -f " + folder + "/ptp4l.conf -i " + node.interface);
    if (wish.runs_etcd)
      plan.steps.push_back("driftlock cluster etcd --node-config " + folder + "/driftlockd.toml");
    plan.steps.push_back("driftlockd --config " + folder + "/driftlockd.toml");
  } else {
    plan.files.push_back({node.name + "/install", install_script(wish, node, added_id != 0), 0755});
    plan.steps.push_back("copy " + folder + " to " + node.address + ", and run there: sudo " +
                         node.name + "/install");
  }
  return options;
}

Status check_printable(const ClusterWish& wish) {
  const std::string all =
      joined(wish.nodes, " ") + joined(wish.assignments, " ") + wish.directory + wish.etcd;
  if (printable(all) == all) return done();
  return Error{"arguments and the directory must be UTF-8 without control characters"};
}

// Where others reach a socket that listens at `address`; empty if there is none.
std::string reached_at(const std::string& address, const Options& options) {
  HostPort where;
  if (!parse_host_port(address, where)) return "";
  const bool is_any = parse_addresses(where.host).front().is_any();
  return address_with_port(is_any ? options.cluster.peer_address : where.host, where.port);
}

// Returns the key's entry for the nodes.
std::string plan_first_client(const ClusterWish& wish, const std::vector<std::string>& servers,
                              bool encrypts, ClusterPlan& plan) {
  std::string key = key_entry(1, "first", format_key(random_seed()), encrypts) + "\n";
  const std::string settings =
      "server = " + in_quotes(joined(servers, ",")) + "\nkey_file = " +
      in_quotes(wish.in_place ? wish.directory + "/client/client.key" : kLocalKeyFile) + "\n";
  std::vector<std::string> folders{"client"};
  if (!wish.in_place) folders.insert(folders.end(), plan.names.begin(), plan.names.end());
  for (const std::string& folder : folders) {
    plan.files.insert(plan.files.end(),
                      {{folder + "/client.key", key, 0600}, {folder + "/client.toml", settings}});
  }
  return key + "write = \"0\"\n";
}

// Returns the key's entry for the nodes.
std::string plan_operator(const ClusterWish& wish, const std::vector<std::string>& servers,
                          const std::vector<std::string>& admins, ClusterPlan& plan) {
  const std::string key = key_entry(2, "operator", format_key(random_seed()), true) + "\n";
  const std::string admin = joined(admins, ",");
  plan.files.push_back({"operator/client.key", key, 0600});
  plan.files.push_back({"operator/client.toml",
                        "server = " + in_quotes(joined(servers, ",")) +
                            (admin.empty() ? "" : "\nadmin = " + in_quotes("tls://" + admin)) +
                            "\nkey_file = " + in_quotes(wish.directory + "/operator/client.key") +
                            "\n"});
  return "\n" + key + "operate = \"act\"\nwatch = \"*\"\n";
}

// Plans the cluster's own etcd, and sets `wish.etcd` to its members. Their addresses come from a
// draft of the nodes' options.
Status plan_etcd(ClusterWish& wish, ClusterPlan& plan) {
  const Result<std::string> authority = make_authority();
  if (!authority.ok())
    return Error{"cannot make etcd's certificates: " + authority.error().message};
  ClusterPlan draft;
  std::set<std::string> taken;
  std::vector<std::string> urls;
  std::string founders;
  for (std::size_t i = 0; i < wish.nodes.size(); ++i) {
    const Result<Options> options = plan_node(wish, i, taken, draft);
    if (!options.ok()) return Error{"node " + wish.nodes[i] + ": " + options.error().message};
    const OwnEtcd etcd(options->cluster);
    if (options->cluster.etcd_endpoints != default_options().cluster.etcd_endpoints)
      return Error{"name an existing etcd with --etcd, not with --set"};
    if (i >= OwnEtcd::kMembersMax) continue;
    urls.push_back(etcd.client_url());
    founders += etcd.founders_line();
  }
  for (const std::string& name : draft.names) {
    plan.files.insert(plan.files.end(), {{name + "/etcd-authority.pem", authority.value(), 0600},
                                         {name + "/etcd/data/founders", founders}});
  }
  wish.etcd = joined(urls, ",");
  wish.runs_etcd = true;
  return done();
}

}  // namespace

Result<ClusterPlan> plan_new_node(const ClusterWish& wish, const ClusterHeritage& heritage) {
  if (const Status checked = check_printable(wish); !checked.ok()) return checked.error();
  ClusterPlan plan;
  std::set<std::string> taken;
  const Result<Options> options = plan_node(wish, 0, taken, plan, heritage.node_id);
  if (!options.ok()) return Error{"node " + wish.nodes[0] + ": " + options.error().message};
  for (const PlannedFile& file : heritage.files)
    plan.files.push_back({plan.names[0] + "/" + file.path, file.content, file.mode});
  return plan;
}

Result<ClusterPlan> plan_cluster(ClusterWish wish) {
  if (const Status checked = check_printable(wish); !checked.ok()) return checked.error();
  ClusterPlan plan;
  if (const Status etcd = wish.etcd.empty() ? plan_etcd(wish, plan) : done(); !etcd.ok())
    return etcd.error();
  std::set<std::string> taken{"client", "operator", "prometheus.yml"};
  std::vector<std::string> admins;
  std::vector<std::string> servers;
  std::vector<std::string> targets;
  bool encrypts = false;
  for (std::size_t i = 0; i < wish.nodes.size(); ++i) {
    const Result<Options> options = plan_node(wish, i, taken, plan);
    if (!options.ok()) return Error{"node " + wish.nodes[i] + ": " + options.error().message};
    servers.push_back(address_with_port(told_address(options.value()), options->port.udp_port));
    admins.push_back(reached_at(options->admin.address, options.value()));
    if (const std::string at = reached_at(options->metrics.address, options.value()); !at.empty())
      targets.push_back(in_quotes(at));
    encrypts = wish.encrypts || options->auth.encrypt;
  }
  const std::string cluster_key = format_key(random_seed()) + "\n";
  const std::string keys = !wish.keys.empty() ? wish.keys
                                              : plan_first_client(wish, servers, encrypts, plan) +
                                                    plan_operator(wish, servers, admins, plan);
  for (const std::string& name : plan.names) {
    plan.files.insert(plan.files.end(), {{name + "/cluster.key", cluster_key, 0600},
                                         {name + "/keys.toml", keys, 0600}});
  }
  plan.files.push_back({"prometheus.yml", R"(# Put driftlock-rules.yml beside this file.
rule_files: ["*driftlock-rules.yml"]
scrape_configs:
  - job_name: driftlock
    scrape_interval: 5s
    static_configs:
      - targets: [)" + joined(targets, ", ") + "]\n"});
  return plan;
}

}  // namespace driftlock::cli
