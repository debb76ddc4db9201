// The probe's options, which `driftlock probe` and `driftlock agent` share.
#pragma once

#include "bpf/probe.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

struct InterfaceSettings : Settings {
  std::string interface;
  std::string hook = "tc";
  std::string ports;  // empty: any
};

[[nodiscard]] Result<ProbeOptions> probe_options(const InterfaceSettings& settings);

}  // namespace driftlock::cli
