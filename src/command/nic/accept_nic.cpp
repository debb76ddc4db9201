// `driftlock accept-nic`: its options, and its report.
#include <fstream>

#include "hw/os/errno_error.hpp"
#include "src/base/text_lists.hpp"
#include "src/command/commands.hpp"
#include "src/command/doctor/commands.hpp"
#include "src/command/nic/acceptance.hpp"
#include "src/command/nic/nic_identity.hpp"
#include "src/command/nic/peer.hpp"

namespace driftlock::cli {
namespace {

constexpr Nanoseconds kLoadMaxNs = 60 * kSecond;  // the peer keeps the time of every acquire

Status check_usage(const NicSettings& settings) {
  if (settings.nic.empty() || settings.address.empty())
    return Error{"name the NIC and the node's address: driftlock accept-nic eth1 --address IP"};
  if (settings.peer_machine.empty() == settings.peer_port.empty())
    return Error{"name one peer: --peer-machine 'ssh HOST', or --peer-port INTERFACE"};
  if (settings.duration_ns <= 0 || settings.duration_ns > kLoadMaxNs)
    return Error{"--duration must be more than 0, and at most 60s"};
  return done();
}

std::string verdict_of(int code) {
  if (code >= kExitSignal) return "not judged, since the trial was interrupted";
  return std::array{"accepted", "accepted with warnings", "not accepted"}.at(code);
}

std::string report_text(const NicSettings& settings, const std::vector<std::string>& identity,
                        const Acceptance& acceptance, int code) {
  std::string report = settings.nic + " is " + verdict_of(code) + "\n\n" + joined(identity, "\n") +
                       "\nthe node's options: " + joined(acceptance.node_options(), " ") + "\n\n";
  for (const doctor::Finding& finding : acceptance.findings()) report += doctor::lines_of(finding);
  if (!acceptance.node_log().empty()) report += "\nThe node's log:\n" + acceptance.node_log();
  return report;
}

nlohmann::json report_object(const NicSettings& settings, const Acceptance& acceptance, int code) {
  nlohmann::json object{
      {"findings", nlohmann::json::array()}, {"report", settings.report_file}, {"exit", code}};
  for (const doctor::Finding& finding : acceptance.findings())
    object["findings"].push_back(doctor::describe(finding));
  if (const auto& figures = acceptance.figures()) object["figures"] = *figures;
  return object;
}

int accept_nic_command(const NicSettings& settings, const Report& report) {
  if (settings.as_peer) return act_as_peer();
  const Status usable = check_usage(settings);
  Result<Acceptance> acceptance = usable.ok() ? Acceptance::plan(settings) : usable.error();
  if (!acceptance.ok()) return report.fail(kExitUsage, "usage", acceptance.error().message);
  const auto cannot_write = [&] {
    return report.fail(kExitOutput, "no_report", errno_error(settings.report_file).message);
  };
  std::ofstream file(settings.report_file);
  if (!file) return cannot_write();
  const std::vector<std::string> identity = describe_nic(acceptance->port(), settings.nic);
  const Signals signals;
  acceptance->run(signals, [&report](const doctor::Finding& finding) {
    if (!report.json()) std::fputs(doctor::lines_of(finding).c_str(), stdout);
    std::fflush(stdout);
  });
  const int signal = Signals::ending_signal();
  const int code = signal != 0 ? kExitSignal + signal : doctor::exit_code(acceptance->findings());
  if (!(file << report_text(settings, identity, acceptance.value(), code) << std::flush))
    return cannot_write();
  report.result(report_object(settings, acceptance.value(), code),
                "\n" + settings.nic + " is " + verdict_of(code) + "; the report is in " +
                    settings.report_file);
  return code;
}

}  // namespace

void add_accept_nic_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "accept-nic", "check a NIC, measure locks through it from a peer, and write a report");
  auto& own = line.runs_with(accept_nic_command);
  line.option("nic", own.nic, "an interface, for AF_XDP; or a PCI address, for DPDK's own driver");
  line.option("--address", own.address, "the IP address of the private node that runs on the NIC");
  line.option("--peer-machine", own.peer_machine,
              "a command that runs driftlock at another machine, such as 'ssh HOST'");
  line.option("--peer-port", own.peer_port,
              "or an interface of this machine that has an address in the NIC's network");
  line.option("--set", own.node_options, "an option of the node: SECTION.KEY=VALUE")
      .one_word_each();
  line.duration("--duration", own.duration_ns, "of each of the two loads [2s]");
  line.option("--report", own.report_file, "the report's file [driftlock-nic-report.txt]");
  line.flag("--as-peer", own.as_peer, "the peer's part, which the command starts by itself");
}

}  // namespace driftlock::cli
