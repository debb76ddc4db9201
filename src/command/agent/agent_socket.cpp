#include "src/command/agent/agent_socket.hpp"

#include <sys/socket.h>
#include <sys/stat.h>

#include <filesystem>

#include "hw/os/errno_error.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock::cli {
namespace {

// A connection that waits has up to three descriptors in flight. The kernel limits those for each
// user, in all its programs together. A client that finds no room tries again in half a second.
constexpr int kBacklog = 32;

Descriptor packet_socket() {
  return Descriptor(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

}  // namespace

Result<std::unique_ptr<AgentSocket>> AgentSocket::listen_at(const std::string& path) {
  sockaddr_un address{};
  if (path.empty())
    return Error{"DRIFTLOCK_AGENT is \"none\": name a socket there, or with --socket"};
  if (!fill_address(address, path))
    return Error{path + ": the path of a socket has 107 bytes at most"};
  const auto* const name = reinterpret_cast<const sockaddr*>(&address);
  Descriptor socket = packet_socket();
  const Descriptor probe = packet_socket();
  if (!socket.is_open() || !probe.is_open()) return errno_error("cannot open a socket for " + path);
  std::error_code ignored;
  if (std::filesystem::is_socket(path, ignored)) {
    if (connect(probe.get(), name, sizeof(address)) == 0 || errno != ECONNREFUSED)
      return Error{path + " is in use: is another agent running?"};
    unlink(path.c_str());
  } else if (std::filesystem::exists(path, ignored)) {
    return Error{path + " exists, and is not a socket"};
  }
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  const mode_t before = umask(0111);
  const bool is_bound = bind(socket.get(), name, sizeof(address)) == 0;
  umask(before);
  if (!is_bound || listen(socket.get(), kBacklog) != 0) {
    return Error{
        errno_error("cannot listen at " + path).message +
        "; set DRIFTLOCK_AGENT, for the agent and its clients, to a path that you may write"};
  }
  return std::make_unique<AgentSocket>(path, std::move(socket));
}

Reception receive_registration(int connection, Registration& registration) {
  std::array<std::uint8_t, Will::kBytesMax + 1> bytes;
  std::array<int, 3> descriptors{-1, -1, -1};
  iovec data{bytes.data(), bytes.size()};
  alignas(cmsghdr) std::array<char, CMSG_LEN(sizeof(descriptors))> control{};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t length = recvmsg(connection, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (length < 0) return errno == EAGAIN ? Reception::kNothing : Reception::kClosed;
  if (const cmsghdr* rights = CMSG_FIRSTHDR(&message);
      rights != nullptr && rights->cmsg_type == SCM_RIGHTS)
    std::memcpy(descriptors.data(), CMSG_DATA(rights), rights->cmsg_len - CMSG_LEN(0));
  const std::span<const std::uint8_t> received(bytes.data(), static_cast<std::size_t>(length));
  const std::optional<Will> will = Will::decode(received);
  registration = {will.value_or(Will{}), Descriptor(descriptors[0]), Descriptor(descriptors[1]),
                  Descriptor(descriptors[2]), ProgramReport::decode(received)};
  // If `end` was cut off for lack of descriptors, the end of the process would be taken for it.
  const bool is_whole = registration.process.is_open() && (message.msg_flags & MSG_CTRUNC) == 0;
  if (!is_whole) registration.will.nodes.clear();
  return will || registration.report ? Reception::kMessage : Reception::kClosed;
}

}  // namespace driftlock::cli
