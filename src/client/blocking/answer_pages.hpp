// Decodes the continuation records of an answer into plain values.
#pragma once

#include <vector>

#include "src/client/blocking/client.hpp"

namespace driftlock {

void read_held(const std::vector<std::uint8_t>& page, std::vector<OwnLock>& locks);
[[nodiscard]] LockClaims claims_in(const client::Completion& query);
void read_listed(const client::Completion& answer, std::vector<LockInUse>& locks);
// Of the answer to `get_value`.
[[nodiscard]] std::string value_in(const client::Completion& answer);

}  // namespace driftlock
