#include "hw/net/gossip_socket.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace {

// An older stamp has waited for a stopped process; one from the future was taken before a step.
constexpr Nanoseconds kGossipStampAgeMax = 50 * kMillisecond;

bool kernel_stamp(msghdr& message, timespec& stamp) {
  for (cmsghdr* part = CMSG_FIRSTHDR(&message); part != nullptr;
       part = CMSG_NXTHDR(&message, part)) {
    if (part->cmsg_level != SOL_SOCKET || part->cmsg_type != SCM_TIMESTAMPNS) continue;
    std::memcpy(&stamp, CMSG_DATA(part), sizeof(stamp));
    return true;
  }
  return false;
}

}  // namespace

Result<std::unique_ptr<GossipSocket>> GossipSocket::open(const SocketAddress& address) {
  Result<std::unique_ptr<PeerSocket>> socket = PeerSocket::open(address);
  if (!socket.ok()) return socket.error();
  const int on = 1;
  // Where the kernel does not stamp, the tick count at reading is used.
  static_cast<void>(
      setsockopt((*socket)->descriptor(), SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on)));
  std::unique_ptr<GossipSocket> opened(new GossipSocket(std::move(socket).value()));
  opened->ns_per_tick_ = nominal_ns_per_tick();
  return opened;
}

GossipSocket::Received GossipSocket::receive(std::span<std::uint8_t> buffer) {
  iovec data{buffer.data(), buffer.size()};
  alignas(cmsghdr) std::array<char, 128> control;
  SocketAddress sender;
  msghdr message{};
  message.msg_name = sender.data();
  message.msg_namelen = sizeof(sender);
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t bytes = recvmsg(socket_->descriptor(), &message, 0);
  if (bytes <= 0) return {};
  Received received;
  received.length = static_cast<std::size_t>(bytes);
  received.from = sender.endpoint();
  // The ticks are read last, so that an interruption here makes the stamp late, and never early.
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  received.ticks = read_ticks();
  timespec stamp{};
  if (!kernel_stamp(message, stamp)) {
    received.stamp = StampSource::kTsc;
    return received;
  }
  const Nanoseconds age_ns = to_ns(now) - to_ns(stamp);
  if (age_ns < 0 || age_ns > kGossipStampAgeMax) {
    received.stamp = StampSource::kTsc;
    return received;
  }
  received.ticks -= static_cast<std::uint64_t>(static_cast<double>(age_ns) / ns_per_tick_);
  received.stamp = StampSource::kSoftware;
  return received;
}

}  // namespace driftlock
