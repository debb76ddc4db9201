#include "src/cluster/records/announcement.hpp"

#include <cstdint>

#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint32_t kAnnouncementMagic = 0x31414C44;  // "DLA1"

}  // namespace

std::string encode(const Announcement& announcement) {
  const Endpoint& address = announcement.address;
  Writer writer;
  writer.put(kAnnouncementMagic).put(announcement.id);
  writer.put(address.udp_port).put(address.ipv4);
  for (const std::uint8_t byte : address.ipv6) writer.put(byte);
  return writer.take();
}

Result<Announcement> decode_announcement(std::string_view bytes) {
  Reader reader(bytes);
  const bool is_known = reader.get<std::uint32_t>() == kAnnouncementMagic;
  Announcement announcement;
  announcement.id = reader.get<NodeId>();
  announcement.address.udp_port = reader.get<std::uint16_t>();
  announcement.address.ipv4 = reader.get<std::uint32_t>();
  for (std::uint8_t& byte : announcement.address.ipv6) byte = reader.get<std::uint8_t>();
  if (!is_known || !reader.complete()) return Error{"this is not the address of a driftlock node"};
  return announcement;
}

}  // namespace driftlock::cluster
