// The file of a node's trace (cluster::PastTrace), and the tokens of the system's clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/base/time.hpp"
#include "src/cluster/start/life_record.hpp"

namespace driftlock {

// The token of that time by the system's clock, which is read before the node has a bound.
[[nodiscard]] std::uint64_t token_at_unix(Nanoseconds unix_ns);

void write_trace(const std::string& path, const cluster::PastTrace& trace);
// Nothing if the file is missing, or belongs to another user.
[[nodiscard]] std::optional<cluster::PastTrace> read_trace(const std::string& path);

}  // namespace driftlock
