// The admin socket's answer about who held a lock when: docs/history.md.
#pragma once

#include <nlohmann/json.hpp>
#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "history"}, as answer_line() would write it.
[[nodiscard]] std::string history_answer(const HoldsView& view, const Tenants& tenants,
                                         const nlohmann::json& question);
// This node's part of it, for the node that was asked.
[[nodiscard]] nlohmann::json history_part(const HoldsView& view, const nlohmann::json& question);

}  // namespace driftlock
