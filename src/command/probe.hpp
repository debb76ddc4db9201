// The probe's options, which `driftlock probe` and `driftlock agent` share.
#pragma once

#include "bpf/probe.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

[[nodiscard]] Result<ProbeOptions> probe_options(const Settings& settings);

}  // namespace driftlock::cli
