// NodePath: a client's connected UDP socket to one node, so that what the network says ("connection
// refused") is known to be about that node. Such a socket keeps its source address and port for
// good. So after a send error or silence it is replaced: the machine may have another address by
// now, or a firewall may have lost the flow. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <span>

#include "hw/client/segment_backoff.hpp"
#include "hw/os/socket_address.hpp"
#include "src/base/time.hpp"

namespace driftlock {

class NodePath {
 public:
  // Its sockets join the epoll instance `poll`.
  NodePath(const SocketAddress& node, int poll) : node_(node), poll_(poll) {}

  [[nodiscard]] Endpoint node() const { return node_.endpoint(); }
  [[nodiscard]] const SocketAddress& address() const { return node_; }
  [[nodiscard]] bool has_socket() const { return socket_ != nullptr; }
  // Opens a new socket. An Error: there is no route, or no descriptor.
  [[nodiscard]] Status reconnect();
  // Unlocks `held`, which guards this object, during the system call: the answer may arrive before
  // the call returns. Requires a socket.
  [[nodiscard]] Status send(std::span<const std::uint8_t> datagram, Nanoseconds now_ns,
                            std::unique_lock<std::mutex>& held);
  // The same with segmentation offload. If false, nothing was sent, and send() is to be used.
  [[nodiscard]] bool send_segments(std::span<const std::uint8_t> datagrams,
                                   std::uint16_t segment_bytes, Nanoseconds now_ns,
                                   std::unique_lock<std::mutex>& held);
  // 0: nothing there.
  [[nodiscard]] Result<std::size_t> receive(std::span<std::uint8_t> buffer);

 private:
  static constexpr Nanoseconds kPatienceMinNs = 300 * kMillisecond;

  SocketAddress node_;
  int poll_;
  std::shared_ptr<const Descriptor> socket_;
  std::shared_ptr<const Descriptor>
      former_;  // for late answers, and pushes until the node has seen a new request
  std::uint32_t unanswered_ = 0;  // datagrams since the last answer, or the last new socket
  bool has_offload_ = false;      // of socket_, for receiving
  SegmentBackoff segments_;
  Nanoseconds first_unanswered_ns_ = 0;
  Nanoseconds patience_ns_ = kPatienceMinNs;
};

}  // namespace driftlock
