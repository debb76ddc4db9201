// Turns the JSON of the admin socket into text. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/node/settings/tenants.hpp"

namespace driftlock {

[[nodiscard]] std::string json_line(nlohmann::json value);
// With its newline. Each id also gets its text, and each namespace its name.
[[nodiscard]] std::string answer_line(const Tenants& tenants, nlohmann::json answer);

}  // namespace driftlock
