// TCP to a server on this machine.
#pragma once

#include <cstdint>
#include <string>

namespace driftlock::bench {

// With TCP_NODELAY. Both functions exit on failure.
[[nodiscard]] int connect_loopback(std::uint16_t tcp_port);
void send_to(int socket, const std::string& bytes);

}  // namespace driftlock::bench
