// `driftlock doctor` and `driftlock setup`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/command/doctor/finding.hpp"
#include "src/command/settings.hpp"

namespace driftlock::doctor {

struct DoctorSettings {
  std::string config = "/etc/driftlock/driftlockd.toml";
  std::string interface;  // empty: the configuration's
  std::string admin;      // the node's socket; empty: the configuration's
  std::string etcd;
  std::string only;       // one check
  bool selftest = false;  // doctor: tries the clocks instead
  bool apply = false;     // setup
  bool as_node = false;   // doctor: even if the machine has no node
  cli::Settings client;
};

// Whether the client's settings give a session.
[[nodiscard]] Finding try_service(const cli::Settings& settings);
[[nodiscard]] Findings examine_client(const Site& site, const cli::Settings& settings);

[[nodiscard]] nlohmann::json describe(const Finding& finding);
[[nodiscard]] std::string lines_of(const Finding& finding);
// 0: nothing wrong; 1: warnings; 2: errors.
[[nodiscard]] int exit_code(const Findings& findings);

// Returns exit_code().
int doctor_command(const DoctorSettings& settings, bool json);
// Shows what it would do; does it with `apply`. 0: nothing is left to do, or all was done; 1: it
// would do something; 2: a command failed.
int setup_command(const DoctorSettings& settings, bool json);

}  // namespace driftlock::doctor
