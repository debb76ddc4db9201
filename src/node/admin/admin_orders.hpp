// The admin socket's commands that change something. Called by the admin thread; every order that
// is carried out goes to the audit log (admin_answers.cpp).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "force_release", "namespace": 0, "key": "...", "token": 0}: takes the lock from its
// holders at once, whatever they were promised; with a token, from the one that has it.
// {"command": "take_back", ..., "token": 7, "grace_ms": 0}: begins to take that hold back; see
// TakeBacks.
[[nodiscard]] nlohmann::json take_lock_answer(const NodeView& view, const nlohmann::json& question,
                                              const std::string& asker);
// {"command": "log_level", "level": "debug"}
[[nodiscard]] nlohmann::json log_level_answer(const nlohmann::json& question);
// {"command": "reload_keys"}: as SIGHUP does.
[[nodiscard]] nlohmann::json reload_keys_answer(const NodeView& view);
// {"command": "rehearse", ...}: faults of a simulated clock.
[[nodiscard]] nlohmann::json rehearse_answer(const NodeView& view, const nlohmann::json& question);

}  // namespace driftlock
