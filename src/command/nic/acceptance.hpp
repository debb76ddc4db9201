// Acceptance: tries one NIC. It runs the checks of `doctor`, then a private node on the NIC, and a
// peer's trial against that node. It binds no driver and reserves no memory. Whatever the node or
// its driver changes at the kernel's interface is restored.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "src/command/doctor/finding.hpp"
#include "src/command/nic/trial.hpp"
#include "src/command/settings.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

class PrivateNode;

struct NicSettings : Settings {
  std::string nic;  // an interface, or a PCI address
  std::string address;
  std::string peer_machine;  // a launcher; see ask_peer()
  std::string peer_port;
  std::vector<std::string> node_options;
  Nanoseconds duration_ns = 2 * kSecond;
  std::string report_file = "driftlock-nic-report.txt";
  bool as_peer = false;
};

class Acceptance {
 public:
  using Listener = std::function<void(const doctor::Finding&)>;

  // An Error if the settings describe no node.
  [[nodiscard]] static Result<Acceptance> plan(const NicSettings& settings);

  // Ends early after an error, or if a signal is pending that ends the program.
  void run(const Signals& signals, Listener listener);

  [[nodiscard]] const Options::Port& port() const { return site_.options.port; }
  [[nodiscard]] const std::vector<std::string>& node_options() const { return node_options_; }
  [[nodiscard]] const doctor::Findings& findings() const { return findings_; }
  [[nodiscard]] const std::optional<TrialFigures>& figures() const { return figures_; }
  [[nodiscard]] const std::string& node_log() const { return node_log_; }

 private:
  explicit Acceptance(NicSettings settings) : settings_(std::move(settings)) {}

  void add(const doctor::Findings& findings);
  [[nodiscard]] bool may_go_on() const;
  void examine_machine();
  void try_node(const Signals& signals);
  void try_locks(const PrivateNode& node, const Signals& signals);

  NicSettings settings_;
  std::vector<std::string> node_options_;  // SECTION.KEY=VALUE
  doctor::Site site_;
  Listener listener_;
  doctor::Findings findings_;
  std::optional<TrialFigures> figures_;
  std::string node_log_;
};

}  // namespace driftlock::cli
