// The admin socket's answer about single clients: who asks how much, who is silent, who looks as if
// it were about to fail. Asked by the admin thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "clients", "limit": 100}: suspects first, then the busiest.
[[nodiscard]] nlohmann::json clients_list_answer(const HoldsView& view,
                                                 const nlohmann::json& question);

}  // namespace driftlock
