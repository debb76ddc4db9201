#include "hw/client/agent_link.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/not_cancellable.hpp"
#include "hw/os/socket_address.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock {
namespace {

ino_t inode_of(int descriptor) {
  struct stat status {};
  return fstat(descriptor, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

// A will lets its reader end the client's sessions. In a folder that anybody can write, anybody may
// have made the socket.
bool may_trust(int socket, const std::string& path) {
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return false;
  if (peer.uid == 0 || peer.uid == geteuid()) return true;
  struct stat folder {};
  return stat(("./" / std::filesystem::path(path)).parent_path().c_str(), &folder) == 0 &&
         ((folder.st_mode & S_IWOTH) == 0 || folder.st_uid == peer.uid);
}

bool send_will(int socket, const Will& will, std::span<const int> descriptors) {
  std::vector<std::uint8_t> bytes = will.encode();
  iovec data{bytes.data(), bytes.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(3 * sizeof(int))> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  if (!descriptors.empty()) {
    message.msg_control = control.data();
    message.msg_controllen = CMSG_SPACE(descriptors.size_bytes());
    cmsghdr* const rights = CMSG_FIRSTHDR(&message);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(descriptors.size_bytes());
    std::memcpy(CMSG_DATA(rights), descriptors.data(), descriptors.size_bytes());
  }
  return sendmsg(socket, &message, MSG_NOSIGNAL) >= 0;
}

}  // namespace

std::string agent_socket_path() {
  const char* const named = secure_getenv("DRIFTLOCK_AGENT");
  if (named == nullptr || *named == 0) return "/run/driftlock-agent/agent.sock";
  return named == std::string_view("none") ? "" : named;
}

// The agent sends from this socket, and so from the client's network namespace.
Descriptor socket_for_agent() {
  Descriptor both = udp_socket(AF_INET6);
  if (both.is_open() && set_socket_option(both, IPPROTO_IPV6, IPV6_V6ONLY, 0)) return both;
  return udp_socket(AF_INET);
}

Descriptor open_pidfd(pid_t process) {
  return Descriptor(static_cast<int>(syscall(SYS_pidfd_open, process, 0)));
}

void AgentLink::leave(const Will& will) {
  const std::lock_guard held(mutex_);
  will_ = will;
  is_delivered_ = false;
  deliver();
}

void AgentLink::follow(pid_t child) {
  DRIFTLOCK_ASSERT(end_ >= 0);
  const std::lock_guard held(mutex_);
  process_ = child;
  is_delivered_ = false;
  deliver();
}

void AgentLink::report_failure() {
  const std::lock_guard held(mutex_);
  if (!will_ || socket_ < 0) return;
  for (std::size_t i = 0; i < will_->nodes.size(); ++i) {
    const SocketAddress to(will_->nodes[i]);
    const std::vector<std::uint8_t> notice = will_->report_to(i, {.has_failed = 1});
    sendto(udp_socket(will_->nodes[i].is_ipv6() ? AF_INET6 : AF_INET).get(), notice.data(),
           notice.size(), MSG_DONTWAIT, to.data(), to.size());
  }
}

void AgentLink::check() {
  const std::lock_guard held(mutex_);
  const Nanoseconds now_ns = monotonic_ns();
  if (now_ns < check_at_ns_) return;
  check_at_ns_ = now_ns + kSecond / 2;
  deliver();
}

void AgentLink::withdraw() {
  const NotCancellable meanwhile;
  const std::lock_guard held(mutex_);
  if (std::exchange(is_withdrawn_, true) || !will_ || socket_ < 0) return;
  will_->nodes.clear();
  if (owns_socket() || reach_agent()) send_will(socket_, *will_, {});
  disconnect();
}

// The program may have closed the descriptor, and may use its number for something else.
bool AgentLink::owns_socket() const {
  return socket_ >= 0 && inode_of(socket_) == inode_;
}

void AgentLink::disconnect() {
  if (owns_socket()) close(socket_);
  socket_ = -1;
  is_delivered_ = false;
}

bool AgentLink::reach_agent() {
  pollfd state{socket_, POLLOUT, 0};
  // A UNIX socket is writable while it is mostly empty. So there is always room for a withdrawal.
  if (owns_socket() && poll(&state, 1, 0) >= 0 && (state.revents & POLLHUP) == 0)
    return state.revents == POLLOUT;
  disconnect();
  sockaddr_un address{};
  if (access(path_.c_str(), F_OK) != 0 || !fill_address(address, path_)) return false;
  socket_ = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  inode_ = inode_of(socket_);
  if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      !may_trust(socket_, path_))
    disconnect();
  return socket_ >= 0;
}

// Each unread will has descriptors in flight, which count against a limit of the whole user.
bool AgentLink::is_agent_stuck() {
  int unread = 0;
  const Nanoseconds now_ns = monotonic_ns();
  if (ioctl(socket_, SIOCOUTQ, &unread) != 0 || unread == 0) all_read_at_ns_ = now_ns;
  return now_ns - all_read_at_ns_ > kSecond;
}

void AgentLink::deliver() {
  const NotCancellable meanwhile;
  if (!will_ || is_withdrawn_ || !reach_agent() || is_delivered_ || is_agent_stuck()) return;
  const Descriptor udp = socket_for_agent();
  const Descriptor process = open_pidfd(process_);
  const std::array descriptors{udp.get(), process.get(), end_};
  is_delivered_ = send_will(socket_, *will_, std::span(descriptors).first(end_ >= 0 ? 3 : 2));
}

}  // namespace driftlock
