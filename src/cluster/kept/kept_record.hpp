// The stored form of a hold that is kept or has a value: the same in etcd and in the state
// directory.
#pragma once

#include <string>
#include <string_view>

#include "src/base/result.hpp"
#include "src/lock/kept/stored_hold.hpp"

namespace driftlock::cluster {

[[nodiscard]] std::string encode(const StoredHold& hold);
[[nodiscard]] Result<StoredHold> decode_stored_hold(std::string_view bytes);

// Marks a record that a node writes for a slot that it may not own. The owner has to take it in.
void mark_as_brought(std::string& record);
[[nodiscard]] bool is_brought(std::string_view record);

}  // namespace driftlock::cluster
