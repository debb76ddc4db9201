// Locks go to the setting `server`, and orders to the setting `admin`. If the user has named a
// server, an order must not reach another service because `admin` was left as it was.
#pragma once

#include "src/command/admin/admin_link.hpp"

namespace driftlock::cli {

// An Error if the user means the service at `settings.server`, and `link` leads to none of its
// nodes.
[[nodiscard]] Status check_same_service(const Settings& settings, AdminLink& link);
// Says how the link's service differs from the server's; empty if they are the same.
[[nodiscard]] Result<std::string> other_service(const Settings& settings, AdminLink& link);

}  // namespace driftlock::cli
