// The admin socket's commands that change something. Called by the admin thread; every order that
// is carried out goes to the audit log (admin_answers.cpp).
#pragma once

#include "src/answers/tenants.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// These two go to the lock's owner, if the order is for the cluster.
[[nodiscard]] Result<admin::Released> force_release(const NodeView& view,
                                                    const admin::ForceReleaseOrder& order);
[[nodiscard]] Result<admin::Begun> take_back(const NodeView& view,
                                             const admin::TakeBackOrder& order);
[[nodiscard]] Result<admin::LogLevelSet> log_level_answer(const admin::LogLevelOrder& order);
// As SIGHUP does.
[[nodiscard]] Result<admin::KeysReloaded> reload_keys_answer(const NodeView& view);
[[nodiscard]] Result<admin::ClockFaultsSet> rehearse_answer(const NodeView& view,
                                                            const admin::RehearseOrder& order);

}  // namespace driftlock
