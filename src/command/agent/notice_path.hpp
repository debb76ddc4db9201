// NoticePath: the sockets from which the agent speaks for one client.
//
// The client's socket sends from its network namespace, and keeps that namespace alive with all its
// interfaces. So after a death the agent also sends from a socket of its own, and lets the client's
// go as soon as it can.
#pragma once

#include <cstdint>
#include <span>

#include "hw/os/descriptor.hpp"
#include "src/agent/witness.hpp"

namespace driftlock::cli {

class NoticePath {
 public:
  NoticePath() = default;
  explicit NoticePath(Descriptor clients) : clients_(std::move(clients)) {}

  void send(const Endpoint& node, std::span<const std::uint8_t> datagram) const;
  void receive(Witness& witness);

  // The client has died. Its socket is kept until a node answers the agent's own, or until
  // `lock_delay_ns` and a few repeats are over.
  void begin_leaving(Nanoseconds lock_delay_ns, Nanoseconds now_ns);
  // Returns when to call again, or kNever.
  Nanoseconds leave_if_due(Nanoseconds now_ns);

 private:
  Descriptor clients_;
  Descriptor own_;
  bool is_own_answered_ = false;
  Nanoseconds died_ns_ = kNever;
  Nanoseconds leave_by_ns_ = kNever;
};

// An integer option of level SOL_SOCKET; 0 if there is none.
[[nodiscard]] int socket_option(const Descriptor& socket, int option);

}  // namespace driftlock::cli
