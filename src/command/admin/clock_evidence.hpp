// What a node's clock bound rests on, and what its width costs, in lines for people.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace driftlock::cli {

// Formats the answer to `clock`; each line begins with a line break. May be empty.
[[nodiscard]] std::string describe_evidence(const nlohmann::json& clock);

}  // namespace driftlock::cli
