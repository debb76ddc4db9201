// The client's machine: a connected, unprivileged UDP socket for each node, and the local clocks.
#pragma once

#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "hw/client/node_path.hpp"
#include "hw/client/server_names.hpp"
#include "hw/client/spare_socket.hpp"
#include "hw/client/system_transport.hpp"
#include "hw/os/descriptor_watch.hpp"
#include "hw/os/fresh_random.hpp"
#include "src/base/result.hpp"
#include "src/client/blocking/client.hpp"
#include "src/client/local_time.hpp"

namespace driftlock {

class UdpTransport final : public SystemTransport {
 public:
  // "host", "192.0.2.7:4780" or "[2001:db8::7]:4780"; or several of a cluster's, with commas
  // between.
  [[nodiscard]] static Result<std::unique_ptr<UdpTransport>> open(const std::string& servers);
  ~UdpTransport() override;
  UdpTransport(const UdpTransport&) = delete;
  UdpTransport& operator=(const UdpTransport&) = delete;

  [[nodiscard]] std::vector<Endpoint> servers() const override;
  void resolve_again() override { names_.resolve_again(); }
  [[nodiscard]] Status send(const Endpoint& to, std::span<const std::uint8_t> datagram) override;
  [[nodiscard]] Status send_segments(const Endpoint& to, std::span<const std::uint8_t> datagrams,
                                     std::size_t segment_bytes) override;
  [[nodiscard]] Result<std::size_t> receive(std::span<std::uint8_t> buffer, Nanoseconds timeout_ns,
                                            Endpoint& from) override;
  void wake() override;
  [[nodiscard]] int descriptor() const override { return poll_; }
  [[nodiscard]] client::DatagramWatch* watch() override {
    if (!watch_) watch_.emplace(poll_);
    return watch_->is_open() ? &*watch_ : nullptr;
  }

 private:
  UdpTransport(int poll, int waker, ServerNames names)
      : poll_(poll), waker_(waker), names_(std::move(names)) {}
  [[nodiscard]] NodePath& path_to(const Endpoint& node);
  [[nodiscard]] Result<std::size_t> take(std::span<std::uint8_t> buffer, Endpoint& from);

  const int poll_;   // epoll of all sockets
  const int waker_;  // eventfd
  std::optional<DescriptorWatch> watch_;
  ServerNames names_;
  std::mutex mutex_;                 // send() may make a socket while receive() waits
  std::deque<NodePath> paths_;       // addresses are stable
  std::vector<SpareSocket> spares_;  // one for each family of the servers
};

// CLOCK_BOOTTIME, which counts on through a suspend, for local instants; CLOCK_REALTIME and the
// kernel's NTP state (adjtimex, asked once a second) for TAI.
class SystemClock final : public client::LocalClock {
 public:
  [[nodiscard]] client::LocalTime read() override;
  [[nodiscard]] Nanoseconds local_ns() const override;

 private:
  Nanoseconds refresh(Nanoseconds local_ns);

  // Each value is valid on its own, so any thread may read and refresh them without a mutex.
  std::atomic<Nanoseconds> refresh_at_ns_ = kLongAgo;
  std::atomic<Nanoseconds> tai_offset_ns_ = 0;
  // The kernel's maximum error, less its growth since local time 0. kNever: not synchronized.
  std::atomic<Nanoseconds> error_at_zero_ns_ = kNever;
};

// 256 bits from the kernel.
[[nodiscard]] SecretKey random_seed();

// A client over UDP: fills in the seed, for messages the node's name, and what describes the
// client.
[[nodiscard]] Result<std::unique_ptr<Client>> connect_udp(const std::string& server,
                                                          ClientOptions options);

}  // namespace driftlock
