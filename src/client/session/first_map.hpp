// FirstMap: the slot map and the pass that a node sends with a cookie, if the open has asked for
// them. With both, a client can open a session at another node before it has any session.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "src/client/session/session_options.hpp"

namespace driftlock::client {

struct FirstMap {
  std::uint32_t version = 0;
  std::vector<std::uint8_t> bytes;
  Pass pass;  // with slot and epoch unset
};

// Takes an authentic answer to an open. Null unless it has a whole map.
[[nodiscard]] inline std::unique_ptr<FirstMap> read_first_map(
    std::span<const std::uint8_t> datagram, Nanoseconds local_ns) {
  constexpr Nanoseconds kPassLastsNs = 2 * kSecond;  // a node refuses an older `pass_time_ns`
  const auto header = wire::load<wire::Header>(datagram.data());
  const auto opened = wire::load<wire::OpenReply>(wire::record(datagram.data(), 0));
  if ((opened.features & wire::kMapsAtOpen) == 0 || header.op_count < 2) return nullptr;
  const auto reply = wire::load<wire::SlotMapReply>(wire::record(datagram.data(), 1));
  if (reply.op != wire::Op::kSlotMap || reply.status != wire::Status::kOk) return nullptr;
  auto map = std::make_unique<FirstMap>();
  for (std::size_t i = 2; i < header.op_count; ++i) {
    const auto more = wire::load<wire::More>(wire::record(datagram.data(), i));
    map->bytes.insert(map->bytes.end(), more.body.begin(), more.body.end());
  }
  if (reply.map_version == 0 || reply.map_bytes > map->bytes.size()) return nullptr;
  map->bytes.resize(reply.map_bytes);
  map->version = reply.map_version;
  map->pass = {.proof = opened.pass,
               .time_ns = header.time_ns,
               .until_ns = local_ns + kPassLastsNs,
               .service = wire::as<wire::CookieReply>(opened).service,
               .is_from_session = false};
  return map;
}

}  // namespace driftlock::client
