// The admin socket's answer about who holds which lock, and who waits.
#pragma once

#include <nlohmann/json.hpp>
#include "src/node/lcore/lock_look.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "holders"}
[[nodiscard]] nlohmann::json holders_answer(const NodeView& view, const nlohmann::json& question);
// This node's part of it, for the node that was asked.
[[nodiscard]] nlohmann::json holders_part(const NodeView& view, const nlohmann::json& question);

// A holder as the lock table alone knows it.
[[nodiscard]] HoldRecord record_of(const LockLook& look, const LockLook::Entry& entry,
                                   const LockLook::Holder& holder);
// The fields that say who holds or waits.
[[nodiscard]] nlohmann::json owner_answer(const NodeView& view, const HoldOwner& owner);

}  // namespace driftlock
