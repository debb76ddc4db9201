// The admin commands `keys` and `namespaces`: docs/operators.md.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] nlohmann::json keys_answer(const SettingsView& view, const nlohmann::json& question,
                                         const std::string& asker, bool is_remote);
[[nodiscard]] nlohmann::json namespaces_answer(const SettingsView& view,
                                               const nlohmann::json& question);

}  // namespace driftlock
