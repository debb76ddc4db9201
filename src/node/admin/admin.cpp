#include "src/node/admin/admin.hpp"

#include <fcntl.h>
#include <grp.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "hw/os/socket_address.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kPeersMax = 32;
constexpr std::size_t kQuestionBytesMax = 8192;  // a name of 1 KiB, as text and as numbers
constexpr auto kSilenceMax = std::chrono::seconds(30);
constexpr auto kHandshakeSilenceMax = std::chrono::seconds(5);

Error failed(const std::string& what) {
  return Error{"socket: " + what + ": " + std::strerror(errno)};
}

std::string name_of(int peer) {
  ucred credentials{};
  socklen_t length = sizeof(credentials);
  if (getsockopt(peer, SOL_SOCKET, SO_PEERCRED, &credentials, &length) != 0) return "unknown";
  return "uid " + std::to_string(credentials.uid) + " pid " + std::to_string(credentials.pid);
}

bool connects(const sockaddr_un& address) {
  const int probe = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const bool alive =
      connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ||
      errno == EAGAIN;
  close(probe);
  return alive;
}

// What a killed daemon left behind goes; a living one's socket stays, as does any other file.
Status clear_place(const std::string& path, const sockaddr_un& address) {
  struct stat status {};
  if (lstat(path.c_str(), &status) != 0) return done();
  if (!S_ISSOCK(status.st_mode)) return Error{"socket: " + path + " is not a socket"};
  if (connects(address)) return Error{"socket: another driftlockd serves " + path};
  if (unlink(path.c_str()) != 0) return failed("cannot remove " + path);
  return done();
}

Status set_owner(const std::string& path, const std::string& group) {
  if (!group.empty()) {
    const struct group* entry = getgrnam(group.c_str());
    if (entry == nullptr) return Error{"group: no group \"" + group + "\" on this machine"};
    if (chown(path.c_str(), static_cast<uid_t>(-1), entry->gr_gid) != 0) {
      return failed("cannot give " + path + " to group " + group);
    }
  }
  if (chmod(path.c_str(), 0660) != 0) return failed("cannot set the mode of " + path);
  return done();
}

Result<int> listen_on(const std::string& path, const std::string& group) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.data(), path.size());
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  const Status cleared = clear_place(path, address);
  if (!cleared.ok()) return cleared.error();
  const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (listener < 0) return failed("no socket");
  // Nobody may connect before the mode is set.
  const mode_t before = umask(0177);
  const bool bound =
      bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  const Error bind_error = failed("cannot make " + path);
  umask(before);
  if (!bound) {
    close(listener);
    return bind_error;
  }
  const Status owned = set_owner(path, group);
  if (!owned.ok() || listen(listener, 16) != 0) {
    const Error error = owned.ok() ? failed("cannot listen on " + path) : owned.error();
    close(listener);
    unlink(path.c_str());
    return error;
  }
  return listener;
}

}  // namespace

Result<std::unique_ptr<Admin>> Admin::open(const Options::Admin& options, AdminRole role,
                                           const NodeView& view, const std::string& metrics_url) {
  const bool watches = role == AdminRole::kWatcher;
  const std::string& path = watches ? options.watch_socket : options.socket;
  Result<int> listener = listen_on(path, watches ? options.watch_group : options.group);
  if (!listener.ok())
    return Error{(watches ? "admin.watch_" : "admin.") + listener.error().message};
  const int wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  return std::unique_ptr<Admin>(new Admin(path, role, *listener, wake, view, metrics_url));
}

Result<std::unique_ptr<Admin>> Admin::open_remote(const std::string& address, const NodeView& view,
                                                  const std::string& metrics_url) {
  HostPort where;
  DRIFTLOCK_ASSERT(parse_host_port(address, where));  // validated by the option table
  const SocketAddress own = parse_addresses(where.host).front().with_port(where.port);
  const int listener = socket(own.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  if (listener < 0 || setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
      setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
      bind(listener, own.data(), own.size()) != 0 || listen(listener, 64) != 0) {
    const Error error{"admin.address: cannot listen on " + address + ": " + std::strerror(errno)};
    if (listener >= 0) close(listener);
    return error;
  }
  const int wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  return std::unique_ptr<Admin>(
      new Admin("", AdminRole::kWatcher, listener, wake, view, metrics_url));
}

Admin::Admin(std::string path, AdminRole role, int listener, int wake, const NodeView& view,
             std::string metrics_url)
    : path_(std::move(path)),
      role_(role),
      listener_(listener),
      wake_(wake),
      view_(view),
      metrics_url_(std::move(metrics_url)) {}

Admin::~Admin() {
  stop();
  close(listener_);
  close(wake_);
  if (!path_.empty()) unlink(path_.c_str());
}

void Admin::start() {
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "admin");
    run();
  });
}

void Admin::stop() {
  if (!thread_.joinable()) return;
  eventfd_write(wake_, 1);
  thread_.join();
}

void Admin::run() {
  std::vector<pollfd> waits;
  while (true) {
    waits.assign({{wake_, POLLIN, 0}, {listener_, POLLIN, 0}});
    for (const Peer& peer : peers_) {
      const bool writes = !peer.unsent.empty() || (peer.tls && peer.tls->waits_to_write());
      waits.push_back({peer.descriptor, static_cast<short>(writes ? POLLOUT : POLLIN), 0});
    }
    poll(waits.data(), waits.size(), 1000);
    if (waits[0].revents != 0) break;
    const auto now = std::chrono::steady_clock::now();
    for (std::size_t i = 0; i < peers_.size(); ++i) {
      Peer& peer = peers_[i];
      bool stays = now - peer.active < (peer.is_stranger() ? kHandshakeSilenceMax : kSilenceMax);
      if (waits[i + 2].revents != 0) {
        peer.active = now;
        stays = peer.unsent.empty() ? read_from(peer) : write_to(peer);
      }
      if (!stays) let_go(peer);
    }
    std::erase_if(peers_, [](const Peer& peer) { return peer.descriptor < 0; });
    if (waits[1].revents != 0) accept_peers();
  }
  for (Peer& peer : peers_) let_go(peer);
  peers_.clear();
}

// If there are too many, a peer that has not proven a key goes first.
void Admin::accept_peers() {
  for (std::size_t accepted = 0; accepted < kPeersMax / 2; ++accepted) {
    SocketAddress from;
    socklen_t length = sizeof(from);
    const int descriptor = accept4(listener_, from.data(), &length, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (descriptor < 0) return;
    if (peers_.size() == kPeersMax) {
      const auto idlest = std::ranges::min_element(
          peers_, {}, [](const Peer& peer) { return std::pair(!peer.is_stranger(), peer.active); });
      let_go(*idlest);
      peers_.erase(idlest);
    }
    Peer peer{descriptor, {}, {}, {}, std::chrono::steady_clock::now(), nullptr};
    peer.name = path_.empty() ? host_text(from.endpoint()) : name_of(descriptor);
    if (path_.empty())
      peer.tls =
          TlsLink::as_node(descriptor, std::bind_front(&RemoteOperators::find_key, &remote_));
    if (path_.empty() && !peer.tls) {
      let_go(peer);
    } else {
      peers_.push_back(std::move(peer));
    }
  }
}

bool Admin::read_from(Peer& peer) {
  std::array<char, TlsLink::kRecordBytesMax> bytes;
  const ssize_t count = peer.tls ? peer.tls->receive(bytes)
                                 : recv(peer.descriptor, bytes.data(), kQuestionBytesMax, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return true;
  if (count <= 0) {
    if (peer.is_stranger() && !peer.tls->identity().empty())
      remote_.note_failed_handshake(peer.tls->identity(), peer.name);
    return false;
  }
  peer.unread.append(bytes.data(), static_cast<std::size_t>(count));
  std::size_t end = 0;
  while ((end = peer.unread.find('\n')) <= kQuestionBytesMax) {
    const std::string line = peer.unread.substr(0, end);
    peer.unsent += peer.tls ? remote_.answer(line, peer.tls->identity(), peer.name)
                            : answer_admin(line, view_, metrics_url_, peer.name, role_);
    peer.unread.erase(0, end + 1);
  }
  if (peer.unread.size() > kQuestionBytesMax) return false;
  return peer.unsent.empty() || write_to(peer);
}

// TLS takes one record at a time.
bool Admin::write_to(Peer& peer) {
  std::string_view rest = std::string_view(peer.unsent).substr(peer.sent);
  ssize_t count = 0;
  while (!rest.empty() && count >= 0) {
    count = peer.tls ? peer.tls->send(rest)
                     : send(peer.descriptor, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count > 0) rest.remove_prefix(static_cast<std::size_t>(count));
  }
  const bool stays = count >= 0 || errno == EAGAIN || errno == EINTR;
  peer.sent = rest.empty() ? 0 : peer.unsent.size() - rest.size();
  if (rest.empty()) peer.unsent.clear();
  return stays;
}

void Admin::let_go(Peer& peer) {
  close(peer.descriptor);
  peer.descriptor = -1;
}

}  // namespace driftlock
