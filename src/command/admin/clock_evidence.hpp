// What a node's clock bound rests on, and what its width costs, in lines for people.
#pragma once

#include <string>

#include "src/answers/clock.hpp"

namespace driftlock::cli {

// Formats the answer to `clock`; each line begins with a line break. May be empty.
[[nodiscard]] std::string describe_evidence(const admin::Clock& clock);

}  // namespace driftlock::cli
