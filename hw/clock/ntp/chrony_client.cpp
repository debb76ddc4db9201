#include "hw/clock/ntp/chrony_client.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock {

// Sequence numbers start anywhere, so that an answer to an earlier process is not taken for ours.
ChronyClient::ChronyClient(ChronyAddress address)
    : address_(std::move(address)), sequence_(static_cast<std::uint32_t>(monotonic_ns())) {
  const std::string folder = address_.socket_path.substr(0, address_.socket_path.rfind('/') + 1);
  own_path_ = folder + "driftlock." + std::to_string(getpid()) + "." +
              std::to_string(sequence_ % 1'000'000) + ".sock";
}

ChronyClient::~ChronyClient() {
  disconnect();
}

void ChronyClient::disconnect() {
  if (socket_ < 0) return;
  close(socket_);
  if (by_socket_) unlink(own_path_.c_str());
  socket_ = -1;
}

bool ChronyClient::connect_to_port() {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(address_.port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socket_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  return socket_ >= 0 &&
         ::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
}

// chronyd answers to a client's socket in its own folder, which its user must be able to write.
bool ChronyClient::connect_to_socket() {
  sockaddr_un own{};
  sockaddr_un server{};
  if (!fill_address(own, own_path_) || !fill_address(server, address_.socket_path)) return false;
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (socket_ < 0 || bind(socket_, reinterpret_cast<const sockaddr*>(&own), sizeof(own)) < 0) {
    return false;
  }
  return chmod(own_path_.c_str(), 0666) == 0 &&
         ::connect(socket_, reinterpret_cast<const sockaddr*>(&server), sizeof(server)) == 0;
}

Status ChronyClient::connect() {
  if (socket_ >= 0) return done();
  if (by_socket_ ? connect_to_socket() : connect_to_port()) return done();
  const Error error{name() + ": " + std::strerror(errno)};
  disconnect();
  by_socket_ = false;
  return error;
}

// A closed port is refused by the kernel at once: then the socket is tried, the next time.
template <typename Parse>
auto ChronyClient::ask(const ChronyRequest& request, Nanoseconds deadline_ns, Parse parse) {
  using Answer = typename decltype(parse(std::span<const std::uint8_t>{}, 0U))::value_type;
  const Status connected = connect();
  if (!connected.ok()) return Result<Answer>{connected.error()};
  ssize_t size = send(socket_, request.data(), request.size(), 0);
  std::array<std::uint8_t, 512> reply{};
  while (size >= 0 || errno == EAGAIN || errno == EINTR) {
    const Nanoseconds left_ns = deadline_ns - monotonic_ns();
    if (left_ns <= 0) return Result<Answer>{Error{name() + " does not answer"}};
    pollfd waiting{socket_, POLLIN, 0};
    poll(&waiting, 1, static_cast<int>(left_ns / kMillisecond) + 1);
    size = recv(socket_, reply.data(), reply.size(), 0);
    if (size < 0) continue;
    const auto told = parse({reply.data(), static_cast<std::size_t>(size)}, sequence_);
    if (told) return Result<Answer>{*told};
  }
  const Error error{name() + ": " + std::strerror(errno) + " (is chronyd running, its cmdport " +
                    std::to_string(address_.port) + "?)"};
  disconnect();
  by_socket_ = !by_socket_ && access(address_.socket_path.c_str(), W_OK) == 0;
  return Result<Answer>{error};
}

Result<ChronyTracking> ChronyClient::tracking(Nanoseconds timeout_ns) {
  const Nanoseconds deadline_ns = monotonic_ns() + timeout_ns;
  const auto once = [&] {
    return ask(chrony_tracking_request(++sequence_), deadline_ns, parse_chrony_tracking);
  };
  const bool by_port = !by_socket_;
  Result<ChronyTracking> told = once();
  if (told.ok() || !by_port || !by_socket_) return told;
  Result<ChronyTracking> by_socket = once();
  return by_socket.ok() ? by_socket : told;
}

Result<std::vector<ChronyUpstream>> ChronyClient::upstreams(Nanoseconds timeout_ns) {
  constexpr std::uint32_t kMost = 64;
  const Nanoseconds deadline_ns = monotonic_ns() + timeout_ns;
  const Result<std::uint32_t> count =
      ask(chrony_count_request(++sequence_), deadline_ns, parse_chrony_count);
  if (!count.ok()) return count.error();
  std::vector<ChronyUpstream> found;
  for (std::uint32_t i = 0; i < std::min(count.value(), kMost); ++i) {
    const Result<ChronyUpstream> each =
        ask(chrony_upstream_request(++sequence_, i), deadline_ns, parse_chrony_upstream);
    if (!each.ok()) return each.error();
    found.push_back(each.value());
  }
  return found;
}

std::vector<ClockUpstream> ChronyClient::statistics(std::span<const ChronyUpstream> upstreams,
                                                    Nanoseconds timeout_ns) {
  const Nanoseconds deadline_ns = monotonic_ns() + timeout_ns;
  std::vector<ClockUpstream> found;
  for (std::uint32_t i = 0; i < upstreams.size(); ++i) {
    const Result<ClockUpstream> each =
        ask(chrony_statistics_request(++sequence_, i), deadline_ns, parse_chrony_statistics);
    if (!each.ok()) break;
    found.emplace_back(each.value()).role = upstreams[i].role;
  }
  return found;
}

std::string ChronyClient::name() const {
  return by_socket_ ? "chrony:" + address_.socket_path
                    : "chrony:127.0.0.1:" + std::to_string(address_.port);
}

}  // namespace driftlock
