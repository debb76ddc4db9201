// Control messages for sendmsg(2).
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <cstring>

namespace driftlock {

// Appends one. The buffer at msg_control must have room for it.
template <typename T>
void add_control(msghdr& message, int level, int type, const T& value) {
  std::uint8_t* const at = static_cast<std::uint8_t*>(message.msg_control) + message.msg_controllen;
  auto* const part = reinterpret_cast<cmsghdr*>(at);
  part->cmsg_level = level;
  part->cmsg_type = type;
  part->cmsg_len = CMSG_LEN(sizeof(value));
  std::memcpy(at + CMSG_LEN(0), &value, sizeof(value));
  message.msg_controllen += CMSG_SPACE(sizeof(value));
}

}  // namespace driftlock
