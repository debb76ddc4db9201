// Turns the figures of a trial, and the node's own account of it, into findings. Pure.
#pragma once

#include "src/command/doctor/finding.hpp"
#include "src/command/nic/trial.hpp"

namespace driftlock::cli {

// The node's view after the trial.
struct NodeAccount {
  std::string stamp_source;              // as `driftlock status` names it
  std::vector<std::uint64_t> datagrams;  // by lcore
};

[[nodiscard]] doctor::Findings judge_trial(const TrialFigures& figures, const NodeAccount& node);

}  // namespace driftlock::cli
