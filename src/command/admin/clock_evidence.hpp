// What a node's clock bound rests on, and what its width costs, in lines for people.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace driftlock::cli {

// Of the answer to `clock`; each line begins with a line break. Empty where there is nothing to
// say.
[[nodiscard]] std::string describe_evidence(const nlohmann::json& clock);

}  // namespace driftlock::cli
