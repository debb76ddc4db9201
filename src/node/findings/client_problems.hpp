// What `status` says about clients. These are no problems of the node's health: /readyz and the
// metric driftlock_problem leave them out.
#pragma once

#include "src/node/admin/health.hpp"

namespace driftlock {

// Holders that seem to hang, and clients that are refused. Only Problem::details has names.
[[nodiscard]] Problems judge_clients(const NodeView& view);
// What each quota amounts to at all lcores of the service together. Empty if there is one lcore.
[[nodiscard]] std::vector<admin::Quota> quota_answers(const NodeView& view);

}  // namespace driftlock
