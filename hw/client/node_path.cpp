#include "hw/client/node_path.hpp"

#include <sys/epoll.h>

#include <netinet/udp.h>
#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include "hw/os/control_message.hpp"
#include "hw/os/errno_error.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kUnansweredMin = 3;  // fewer are ordinary losses
constexpr Nanoseconds kPatienceMaxNs = 2 * kSecond;

// These errors mean that a socket's source address or interface is gone.
bool is_stale(int error) {
  return error == ENETUNREACH || error == EINVAL || error == EADDRNOTAVAIL || error == ENODEV ||
         error == ENETDOWN;
}

bool is_offload_wanted() {
  const char* const text = std::getenv("DRIFTLOCK_OFFLOAD");
  return text == nullptr || std::string_view(text) != "none";
}

// The kernel may deliver several answers in one buffer.
void note_answers(std::span<const std::uint8_t> datagrams, SegmentBackoff& segments) {
  while (segments.waits() && datagrams.size() >= sizeof(wire::Header)) {
    const auto header = wire::load<wire::Header>(datagrams.data());
    segments.answered(header.nonce);
    datagrams = datagrams.subspan(
        std::clamp<std::size_t>(header.length, sizeof(wire::Header), datagrams.size()));
  }
}

}  // namespace

Status NodePath::reconnect() {
  Descriptor fresh = udp_socket(node_.family());
  epoll_event wanted{};
  wanted.events = EPOLLIN;
  if (!fresh.is_open() || connect(fresh.get(), node_.data(), node_.size()) != 0 ||
      epoll_ctl(poll_, EPOLL_CTL_ADD, fresh.get(), &wanted) != 0) {
    return Error{std::strerror(errno)};
  }
  // Closing alone leaves it in the epoll instance while a forked child has it too.
  if (former_) epoll_ctl(poll_, EPOLL_CTL_DEL, former_->get(), nullptr);
  former_ = std::exchange(socket_, std::make_shared<const Descriptor>(std::move(fresh)));
  unanswered_ = 0;
  has_offload_ = false;
  return done();
}

Status NodePath::send(std::span<const std::uint8_t> datagram, Nanoseconds now_ns,
                      std::unique_lock<std::mutex>& held) {
  if (unanswered_ >= kUnansweredMin && now_ns - first_unanswered_ns_ >= patience_ns_ &&
      reconnect().ok()) {
    patience_ns_ = std::min(2 * patience_ns_, kPatienceMaxNs);  // the path may only be slow
  }
  if (unanswered_++ == 0) first_unanswered_ns_ = now_ns;
  for (bool first = true;; first = false) {
    const std::shared_ptr<const Descriptor> socket = socket_;
    held.unlock();
    if (::send(socket->get(), datagram.data(), datagram.size(), MSG_NOSIGNAL) >= 0) return done();
    const bool stale = is_stale(errno);
    Error error = errno_error("send");
    held.lock();
    if (!first || !stale || !reconnect().ok()) return error;
  }
}

bool NodePath::send_segments(std::span<const std::uint8_t> datagrams, std::uint16_t segment_bytes,
                             Nanoseconds now_ns, std::unique_lock<std::mutex>& held) {
  // A faulty device may drop segments. A pipeline sends several times within one tick of the clock.
  if (!socket_ || (unanswered_ >= kUnansweredMin && now_ns > first_unanswered_ns_)) return false;
  static const bool is_wanted = is_offload_wanted();
  if (!is_wanted) return false;
  has_offload_ = has_offload_ || set_socket_option(*socket_, SOL_UDP, UDP_GRO, 1);
  const std::uint64_t nonce = wire::load<wire::Header>(datagrams.data()).nonce;
  if (!has_offload_ || !segments_.admit(nonce, datagrams.size(), now_ns)) return false;
  if (unanswered_++ == 0) first_unanswered_ns_ = now_ns;
  const std::shared_ptr<const Descriptor> socket = socket_;
  held.unlock();
  iovec data{const_cast<std::uint8_t*>(datagrams.data()), datagrams.size()};
  alignas(cmsghdr) std::array<std::uint8_t, CMSG_SPACE(sizeof(segment_bytes))> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  add_control(message, SOL_UDP, UDP_SEGMENT, segment_bytes);
  return sendmsg(socket->get(), &message, MSG_NOSIGNAL) >= 0;
}

Result<std::size_t> NodePath::receive(std::span<std::uint8_t> buffer) {
  for (const Descriptor* each : {socket_.get(), former_.get()}) {
    if (each == nullptr) continue;
    const ssize_t bytes = recv(each->get(), buffer.data(), buffer.size(), 0);
    if (bytes < 0 && errno != EAGAIN && errno != EINTR) return errno_error("receive");
    if (bytes <= 0) continue;
    unanswered_ = 0;
    note_answers(buffer.first(static_cast<std::size_t>(bytes)), segments_);
    if (each == socket_.get()) patience_ns_ = kPatienceMinNs;
    return static_cast<std::size_t>(bytes);
  }
  return std::size_t{0};
}

}  // namespace driftlock
