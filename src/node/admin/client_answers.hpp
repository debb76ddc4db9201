// The admin socket's answer about single clients: who asks how much, who is silent, who looks as if
// it were about to fail. Asked by the admin thread.
#pragma once

#include "src/answers/clients.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] Result<admin::Clients> clients_answer(const HoldsView& view,
                                                    const admin::ClientsQuestion& question);

}  // namespace driftlock
