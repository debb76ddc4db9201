// Asks the nodes for the held locks that fit a filter.
#pragma once

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"

namespace driftlock::cli {

struct HoldersFilter : SearchSettings {
  std::string prefix;
  bool waiting = false;
};

[[nodiscard]] Result<admin::Holders> ask_holders(const HoldersFilter& settings);

}  // namespace driftlock::cli
