#include "src/command/nic/acceptance.hpp"

#include <cerrno>
#include <cstring>
#include <map>

#include "hw/client/key_file.hpp"
#include "hw/os/interface.hpp"
#include "hw/os/socket_address.hpp"
#include "src/answers/status.hpp"
#include "src/base/text_lists.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/doctor/commands.hpp"
#include "src/command/nic/nic_identity.hpp"
#include "src/command/nic/peer.hpp"
#include "src/command/nic/verdict.hpp"
#include "src/command/setup/private_node.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::cli {
namespace {

using doctor::Finding;
using doctor::Level;

// Not the usual port, so that no real client takes the private node for its own.
constexpr const char* kTrialPort = "port.udp_port=4680";

Status apply_all(Options& options, const std::vector<std::string>& assignments) {
  for (const std::string& assignment : assignments) {
    if (Status set = set_option(options, assignment); !set.ok()) return set;
  }
  return done();
}

Finding restore_interface(const std::string& interface, const InterfaceSettings& before) {
  constexpr const char* kName = "restored";
  if (settings_of(interface) == before)
    return {kName, Level::kGood, "the settings of " + interface + " are unchanged", ""};
  if (restore_settings(interface, before))
    return {kName, Level::kNote, "the settings of " + interface + " had changed, and are restored",
            ""};
  const std::string why = std::strerror(errno);
  return {kName, Level::kError, "the settings of " + interface + " cannot be restored", why};
}

// The port's remarks tell how the node has judged the driver's stamps against the PHC.
doctor::Findings remarks_in(const std::string& log) {
  constexpr std::string_view kMark = " remark=\"";
  doctor::Findings findings;
  for (const std::string& line : split(log, '\n')) {
    if (!line.contains(kMark)) continue;
    const std::size_t first = line.find(kMark) + kMark.size();
    findings.push_back({"driver", Level::kNote, line.substr(first, line.rfind('"') - first), ""});
  }
  return findings;
}

std::string last_line(const std::string& log) {
  return split(stripped(log), '\n').back();
}

Result<NodeAccount> ask_for_account(const PrivateNode& node, Settings settings) {
  settings.admin = node.folder() / "admin.sock";
  const Result<admin::NodeStatus> status = ask_admin(settings, admin::StatusQuestion());
  if (!status.ok()) return status.error();
  NodeAccount account{status->port.stamp_source, {}};
  for (const admin::LcoreFigures& lcore : status->lcores)
    account.datagrams.push_back(lcore.datagrams);
  return account;
}

}  // namespace

Result<Acceptance> Acceptance::plan(const NicSettings& settings) {
  Acceptance planned(settings);
  Options& options = planned.site_.options = default_options();
  const bool is_pci = settings.nic.contains(':');
  std::vector<std::string>& all = planned.node_options_ = {
      "port.kind=dpdk",
      "port.device=" + (is_pci ? "" : std::string("net_af_xdp0,iface=")) + settings.nic,
      "port.address=" + settings.address, kTrialPort, "log.level=info"};
  if (Status set = apply_all(options, all); !set.ok()) return set.error();
  planned.site_.interface = clock_interface(options.port, settings.nic);
  const int phc = timestamping_of(planned.site_.interface).value_or(TimestampAbilities{}).phc;
  if (is_pci && phc >= 0) all.push_back("port.stamps_phc=/dev/ptp" + std::to_string(phc));
  all.append_range(settings.node_options);
  if (Status set = apply_all(options, all); !set.ok()) return set.error();
  return planned;
}

void Acceptance::add(const doctor::Findings& findings) {
  for (const Finding& finding : findings) listener_(findings_.emplace_back(finding));
}

bool Acceptance::may_go_on() const {
  return std::ranges::count(findings_, Level::kError, &Finding::level) == 0 &&
         Signals::ending_signal() == 0;
}

void Acceptance::run(const Signals& signals, Listener listener) {
  listener_ = std::move(listener);
  examine_machine();
  if (!may_go_on()) return;
  std::map<std::string, InterfaceSettings> before;
  for (const std::string& interface : kernel_interfaces(port(), settings_.nic)) {
    if (const auto settings = settings_of(interface)) before.emplace(interface, *settings);
  }
  try_node(signals);
  for (const auto& [interface, settings] : before) add({restore_interface(interface, settings)});
}

void Acceptance::examine_machine() {
  if (!PortDevice(port()).is_pci()) {
    add(doctor::check_nic(site_));
    if (may_go_on()) add(doctor::check_timestamping(site_));
  }
  for (const auto check : {doctor::check_pci, doctor::check_dpdk_driver, doctor::check_huge_pages})
    add(check(site_));
  if (!settings_.peer_port.empty()) {
    const Endpoint node = parse_addresses(port().address).at(0).with_port(1).endpoint();
    if (const Status leads = check_second_port(settings_.peer_port, node); !leads.ok()) {
      add({{"peer", Level::kError, settings_.peer_port + " does not lead to the NIC",
            leads.error().message + "; give " + settings_.peer_port +
                " an address in the node's network, and the node a free one"}});
    }
  }
  if (may_go_on()) add(doctor::selftest(site_));
}

void Acceptance::try_node(const Signals& signals) {
  constexpr const char* kName = "node";
  PrivateNode node("");
  if (const Status started = node.start_on_device(node_options_); !started.ok()) {
    static_cast<void>(node.stop());
    node_log_ = node.log();
    return add({{kName, Level::kError, "the node does not start",
                 node_log_.empty() ? started.error().message : last_line(node_log_)}});
  }
  add({{kName, Level::kGood, "the node serves at " + node.told("address"), ""}});
  if (may_go_on()) try_locks(node, signals);
  const bool has_ended_well = node.stop();
  node_log_ = node.log();
  add(remarks_in(node_log_));
  if (!has_ended_well) add({{kName, Level::kError, "the node has failed", last_line(node_log_)}});
}

void Acceptance::try_locks(const PrivateNode& node, const Signals& signals) {
  const Result<ClientKey> key = load_client_key(node.folder() / "client.key", std::nullopt);
  const Result<TrialFigures> figures =
      key.ok() ? ask_peer(settings_.peer_machine,
                          {node.told("address"), key->id, format_key(key->key),
                           settings_.duration_ns, settings_.timeout_ns},
                          signals)
               : key.error();
  if (Signals::ending_signal() != 0) return;
  const Result<NodeAccount> account = ask_for_account(node, settings_);
  if (!account.ok())
    return add({{"node", Level::kError, "the node does not answer", account.error().message}});
  if (!figures.ok()) {
    const bool is_reached =
        std::ranges::any_of(account->datagrams, [](auto count) { return count != 0; });
    return add({{"peer", Level::kError,
                 is_reached ? "the peer's trial fails, although its datagrams reach the node"
                            : "no datagram of the peer has reached the node",
                 figures.error().message}});
  }
  figures_ = figures.value();
  add(judge_trial(figures.value(), account.value()));
}

}  // namespace driftlock::cli
