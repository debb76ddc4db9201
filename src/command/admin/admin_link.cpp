#include "src/command/admin/admin_link.hpp"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include <algorithm>
#include <array>

#include "hw/client/key_file.hpp"
#include "hw/client/server_names.hpp"
#include "hw/os/errno_error.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// The limit for sending also applies to connect().
void limit_waits(const Descriptor& socket, Nanoseconds timeout_ns) {
  const timeval timeout{timeout_ns / kSecond, timeout_ns % kSecond / kMicrosecond};
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
  setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
}

// If the user may not open the packaged admin socket, the read-only socket may still be open.
std::string socket_for_user(const std::string& admin) {
  constexpr const char* kWatch = "/run/driftlock/watch.sock";
  const bool watches =
      admin == Settings().admin && access(admin.c_str(), W_OK) != 0 && access(kWatch, W_OK) == 0;
  return watches ? kWatch : admin;
}

}  // namespace

bool lacks_admin(const Settings& settings) {
  return settings.admin_origin == Origin::kDefault &&
         access(socket_for_user(settings.admin).c_str(), W_OK) != 0;
}

Status AdminLink::open(const Settings& settings) {
  Status opened = settings.admin.starts_with(kRemoteAdmin)
                      ? open_remote(settings)
                      : open_socket(socket_for_user(settings.admin), settings.timeout_ns);
  if (opened.ok() || opened.error().code == ErrorCode::kUsage) return opened;
  return Error{opened.error().message, ErrorCode::kNoAnswer};
}

Status AdminLink::open_socket(const std::string& path, Nanoseconds timeout_ns) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path)) return Error{path + ": the path is too long"};
  std::ranges::copy(path, address.sun_path);
  socket_ = Descriptor(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  limit_waits(socket_, timeout_ns);
  if (connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0)
    return done();
  return Error{
      errno_error(path).message +
      " (driftlockd's admin socket, on its own machine; --admin says where: a path, or "
      "tls://HOST from another machine). If no node runs, start it, or try `driftlock dev`"};
}

Status AdminLink::open_remote(const Settings& settings) {
  const Result<ClientKey> key = load_client_key(settings.key_file, settings.client_id);
  const std::string nodes = settings.admin.substr(kRemoteAdmin.size());
  if (const Status written = key.ok() ? check_servers(nodes) : key.error(); !written.ok())
    return Error{written.error().message, ErrorCode::kUsage};
  const Result<ServerNames> names = ServerNames::resolve(nodes);
  if (!names.ok()) return names.error();
  const std::vector<SocketAddress> addresses = names->addresses();
  std::vector<std::string> troubles;
  for (const SocketAddress& address : addresses) {
    socket_ = Descriptor(socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    set_socket_option(socket_, IPPROTO_TCP, TCP_NODELAY, 1);
    const bool is_last = troubles.size() + 1 == addresses.size();
    limit_waits(socket_, is_last ? settings.timeout_ns : std::min(settings.timeout_ns, kSecond));
    if (connect(socket_.get(), address.data(), address.size()) != 0) {
      if (errno == EINPROGRESS) errno = ETIMEDOUT;
      troubles.push_back(errno_error(address.text()).message + " (is that its admin.address?)");
      continue;
    }
    tls_ = TlsLink::as_client(socket_.get(), key->id, key->key);
    if (!tls_)
      return Error{
          "libgnutls.so.30 is not installed, or does not allow TLS 1.3 with a pre-shared key"};
    if (tls_->shake_hands()) {
      limit_waits(socket_, settings.timeout_ns);
      return done();
    }
    troubles.push_back(address.text() +
                       (errno == EAGAIN ? " does not answer"
                                        : " does not accept this key: it is "
                                          "unknown there or revoked, or that is no admin.address"));
  }
  return Error{joined(troubles, "; ")};
}

Result<std::string> AdminLink::exchange(const std::string& line) {
  const ssize_t sent =
      tls_ ? tls_->send(line) : send(socket_.get(), line.data(), line.size(), MSG_NOSIGNAL);
  if (sent >= 0 && sent != std::ssize(line)) errno = EMSGSIZE;
  if (sent != std::ssize(line)) return errno_error("the node takes no question");
  std::string answer;
  for (std::array<char, 65536> buffer; !answer.ends_with('\n');) {
    const ssize_t bytes =
        tls_ ? tls_->receive(buffer) : read(socket_.get(), buffer.data(), buffer.size());
    if (bytes <= 0) return Error{"the node did not answer on its admin socket"};
    answer.append(buffer.data(), static_cast<std::size_t>(bytes));
  }
  return answer;
}

}  // namespace driftlock::cli
