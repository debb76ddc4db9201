// Announcement: the address of a node that waits to join. A plain value.
//
// A node that comes back at a new address may need to hear its peers before it can write its
// record. If all nodes have new addresses, as after a restart of all pods, the records lead
// nowhere. The nodes then find each other by their announcements. An announcement grants nothing.
#pragma once

#include <string>
#include <string_view>

#include "src/base/result.hpp"
#include "src/cluster/records/slot_map.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock::cluster {

struct Announcement {
  NodeId id = 0;
  Endpoint address;  // where other nodes send
};

[[nodiscard]] std::string encode(const Announcement& announcement);
[[nodiscard]] Result<Announcement> decode_announcement(std::string_view bytes);

}  // namespace driftlock::cluster
