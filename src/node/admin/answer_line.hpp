// Turns the JSON of the admin socket into text, and reads the answers of other nodes. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/node/settings/tenants.hpp"

namespace driftlock {

[[nodiscard]] std::string json_line(nlohmann::json value);
// With its newline. Each id also gets its text, and each namespace its name.
[[nodiscard]] std::string answer_line(const Tenants& tenants, nlohmann::json answer);
// The result is no object if the bytes are not MessagePack.
[[nodiscard]] nlohmann::json unpack_answer(const std::string& bytes);

}  // namespace driftlock
