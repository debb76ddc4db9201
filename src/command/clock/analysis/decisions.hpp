// The replay of a compact recording: each run's turns go through a new model with the recorded
// options, and every decision is compared with the recorded one. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace driftlock::cli {

struct DecisionReplay {
  struct Change {
    std::size_t turn = 0;  // in the whole recording
    double utc_s = 0.0;    // 0: the node knew no time yet
    double half_width_ns = 0.0;
    std::string what;
  };

  std::size_t runs = 0;
  std::size_t turns = 0;
  std::size_t same = 0;
  std::size_t different = 0;
  std::size_t by_first_model = 0;  // of those two: compared by their hard bounds alone
  std::size_t unchecked = 0;       // an earlier turn of their run is not in the recording
  std::size_t damaged_bytes = 0;
  std::vector<Change> changes;  // of the recorded state, and each run's first difference
};

[[nodiscard]] DecisionReplay replay_decisions(std::string_view recording);

}  // namespace driftlock::cli
