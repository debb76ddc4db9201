// The requests of a client, and how a node reads them. src/wire/protocol.def describes the records.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include "src/wire/generated/requests.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::wire {

using Request = AnyRequest;
static_assert(sizeof(Request) == kRecordBytes && alignof(Request) == 1);
static_assert(std::is_trivially_copyable_v<Request>);

// The token by which a request names a hold; 0 if it names none.
inline std::uint64_t token_of(const Request& request) {
  return names_hold(request.op) ? std::uint64_t{as<HoldRequest>(request).token} : 0;
}
// AcquireRequest::standing.
constexpr std::uint8_t standing_of(std::uint8_t priority, bool stands_by) {
  return static_cast<std::uint8_t>(2 * priority + (stands_by ? 1 : 0));
}
inline std::uint8_t priority_of(const AcquireRequest& request) {
  return request.standing / 2;
}
inline bool stands_by(const AcquireRequest& request) {
  return request.standing % 2 != 0;
}

// The number of records that follow a request.
inline std::size_t more_count(const Request& request) {
  return takes_more(request.op) ? as<ContinuedRequest>(request).more_count : 0;
}

// Takes the next hold from the bodies of the More records of a reclaim. False at their end.
inline bool next_reclaim(std::span<const std::uint8_t>& bodies, ReclaimRequest& reclaim) {
  if (bodies.size() < sizeof(ReclaimEntry)) return false;
  const auto entry = load<ReclaimEntry>(bodies.data());
  bodies = bodies.subspan(sizeof(entry));
  if (entry.key_length == 0 || entry.key_length > std::min(kKeyBytesMax, bodies.size()))
    return false;
  reclaim = {};
  reclaim.token = entry.token;
  reclaim.ticket = entry.ticket;
  reclaim.namespace_id = entry.namespace_id;
  reclaim.permits = entry.permits;
  reclaim.permits_max = entry.permits_max;
  reclaim.mode = entry.mode;
  reclaim.key_length = entry.key_length;
  std::copy_n(bodies.begin(), entry.key_length, reclaim.key.begin());
  bodies = bodies.subspan(entry.key_length);
  return true;
}

}  // namespace driftlock::wire
