#include "hw/client/udp_transport.hpp"

#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "hw/client/agent_link.hpp"
#include "hw/client/process_description.hpp"
#include "hw/os/not_cancellable.hpp"
#include "src/base/printable.hpp"

namespace driftlock {
namespace {

// TAI minus UTC since 2017-01-01, where the kernel has not been told.
constexpr Nanoseconds kTaiOffsetNs = 37 * kSecond;
constexpr Nanoseconds kRefreshNs = kSecond;

// The kernel lets its own maximum error grow by 500 ppm.
constexpr Nanoseconds error_growth(Nanoseconds duration_ns) {
  return duration_ns / 2000;
}

Nanoseconds read_clock_ns(clockid_t id) {
  timespec now{};
  clock_gettime(id, &now);
  return Nanoseconds{now.tv_sec} * kSecond + now.tv_nsec;
}

std::string failure(const char* what) {
  return std::string(what) + ": " + std::strerror(errno);
}

Result<Nanoseconds> spin_of_environment() {
  const char* text = std::getenv("DRIFTLOCK_SPIN_US");
  if (text == nullptr || *text == 0) return Nanoseconds{0};
  std::uint16_t us = 0;
  const auto [end, error] = std::from_chars(text, text + std::strlen(text), us);
  if (error == std::errc() && *end == 0) return us * kMicrosecond;
  return Error{"DRIFTLOCK_SPIN_US is a number of microseconds, 0 to 65535, not " + printable(text)};
}

// Connecting a UDP socket sends nothing.
bool has_route(const SocketAddress& to) {
  const Descriptor socket = udp_socket(to.family());
  return socket.is_open() && connect(socket.get(), to.data(), to.size()) == 0;
}

}  // namespace

Result<std::unique_ptr<UdpTransport>> UdpTransport::open(const std::string& servers) {
  Result<ServerNames> names = ServerNames::resolve(servers);
  if (!names.ok()) return names.error();
  const int poll = epoll_create1(EPOLL_CLOEXEC);
  const int waker = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  std::unique_ptr<UdpTransport> transport(new UdpTransport(poll, waker, std::move(names).value()));
  if (poll < 0 || waker < 0) return Error{failure("no descriptors")};
  const Status routed = transport->path_to(transport->servers().front()).reconnect();
  if (!routed.ok()) return Error{"cannot reach " + servers + ": " + routed.error().message};
  for (const SocketAddress& server : transport->names_.addresses()) {
    if (!std::ranges::contains(transport->spares_, server.family(), &SpareSocket::family))
      transport->spares_.emplace_back(server.family(), poll);
  }
  return transport;
}

UdpTransport::~UdpTransport() {
  if (poll_ >= 0) close(poll_);
  if (waker_ >= 0) close(waker_);
}

// Those to which there is a route; all where there is none.
std::vector<Endpoint> UdpTransport::servers() const {
  std::vector<Endpoint> routed;
  std::vector<Endpoint> others;
  for (const SocketAddress& each : names_.addresses()) {
    (has_route(each) ? routed : others).push_back(each.endpoint());
  }
  return routed.empty() ? others : routed;
}

NodePath& UdpTransport::path_to(const Endpoint& node) {
  const auto known = std::ranges::find(paths_, node, &NodePath::node);
  if (known != paths_.end()) return *known;
  // A link-local owner is on the interface that a server was named with.
  const std::uint32_t interface =
      std::ranges::max(names_.addresses(), {}, &SocketAddress::interface).interface();
  return paths_.emplace_back(SocketAddress(node, interface), poll_);
}

Status UdpTransport::send(const Endpoint& to, std::span<const std::uint8_t> datagram) {
  const NotCancellable meanwhile;
  std::unique_lock held(mutex_);
  NodePath& path = path_to(to);
  if (const Status connected = path.has_socket() ? done() : path.reconnect(); !connected.ok()) {
    const auto spare = std::ranges::find(spares_, path.address().family(), &SpareSocket::family);
    return spare != spares_.end() && spare->send(path.address(), datagram).ok() ? done()
                                                                                : connected;
  }
  return path.send(datagram, read_clock_ns(CLOCK_MONOTONIC_COARSE), held);
}

Status UdpTransport::send_segments(const Endpoint& to, std::span<const std::uint8_t> datagrams,
                                   std::size_t segment_bytes) {
  {
    const NotCancellable meanwhile;
    std::unique_lock held(mutex_);
    if (path_to(to).send_segments(datagrams, static_cast<std::uint16_t>(segment_bytes),
                                  read_clock_ns(CLOCK_MONOTONIC_COARSE), held))
      return done();
  }
  return Transport::send_segments(to, datagrams, segment_bytes);
}

// 0: none of them has anything.
Result<std::size_t> UdpTransport::take(std::span<std::uint8_t> buffer, Endpoint& from) {
  const std::lock_guard held(mutex_);
  for (NodePath& path : paths_) {
    Result<std::size_t> bytes = path.receive(buffer);
    if (bytes.ok() && bytes.value() == 0) continue;
    from = path.node();
    return bytes;
  }
  for (SpareSocket& spare : spares_) {
    if (const std::size_t bytes = spare.receive(buffer, from); bytes != 0) return bytes;
  }
  return std::size_t{0};
}

Result<std::size_t> UdpTransport::receive(std::span<std::uint8_t> buffer, Nanoseconds timeout_ns,
                                          Endpoint& from) {
  const NotCancellable meanwhile;
  // A caller that can wait has usually just sent, so a first try would be a wasted system call.
  if (timeout_ns == 0) return take(buffer, from);
  std::array<pollfd, 2> waiting{pollfd{poll_, POLLIN, 0}, pollfd{waker_, POLLIN, 0}};
  const timespec timeout{timeout_ns / kSecond, timeout_ns % kSecond};
  if (ppoll(waiting.data(), waiting.size(), &timeout, nullptr) <= 0) return std::size_t{0};
  if (waiting[1].revents != 0) {
    std::uint64_t count = 0;
    static_cast<void>(!read(waker_, &count, sizeof(count)));
  }
  if (waiting[0].revents == 0) return std::size_t{0};
  return take(buffer, from);
}

void UdpTransport::wake() {
  const std::uint64_t one = 1;
  static_cast<void>(!write(waker_, &one, sizeof(one)));
}

Nanoseconds SystemClock::local_ns() const {
  return read_clock_ns(CLOCK_BOOTTIME);
}

// Returns error_at_zero_ns_.
Nanoseconds SystemClock::refresh(Nanoseconds local_ns) {
  timex state{};
  const int clock_state = adjtimex(&state);
  const bool synchronized =
      clock_state >= 0 && clock_state != TIME_ERROR && (state.status & STA_UNSYNC) == 0;
  const Nanoseconds error_ns =
      synchronized ? Nanoseconds{state.maxerror} * kMicrosecond - error_growth(local_ns) : kNever;
  error_at_zero_ns_ = error_ns;
  tai_offset_ns_ = state.tai != 0 ? Nanoseconds{state.tai} * kSecond : kTaiOffsetNs;
  refresh_at_ns_ = local_ns + kRefreshNs;
  return error_ns;
}

client::LocalTime SystemClock::read() {
  client::LocalTime now;
  // In this order: an error is older than the time for which it grows, and as new as its expiry.
  const Nanoseconds refresh_at_ns = refresh_at_ns_;
  Nanoseconds error_ns = error_at_zero_ns_;
  now.local_ns = local_ns();
  if (now.local_ns >= refresh_at_ns) error_ns = refresh(now.local_ns);
  now.tai_ns = read_clock_ns(CLOCK_REALTIME) + tai_offset_ns_;
  if (error_ns != kNever) {
    now.tai = Interval::around(now.tai_ns, error_ns + error_growth(now.local_ns) + 1);
    now.state = ClockState::kSync;
  }
  return now;
}

SecretKey random_seed() {
  return fresh_bits<SecretKey>();
}

Result<std::unique_ptr<Client>> connect_udp(const std::string& server, ClientOptions options) {
  Result<std::unique_ptr<UdpTransport>> transport = UdpTransport::open(server);
  if (!transport.ok()) return transport.error();
  options.seed = random_seed();
  options.session.fresh_random = fresh_random;
  options.node_name = server;
  if (options.agent == nullptr) options.agent = std::make_shared<AgentLink>();
  if (options.spin_ns == 0) {
    const Result<Nanoseconds> spin = spin_of_environment();
    if (!spin.ok()) return spin.error();
    options.spin_ns = spin.value();
    options.polls_within_budget = std::getenv("DRIFTLOCK_SPIN_US") == nullptr;
  }
  if (options.session.description.empty() && !options.is_described) {
    options.session.description = describe_process().lines();
  }
  return Client::connect(std::move(options), std::move(transport).value(),
                         std::make_unique<SystemClock>());
}

}  // namespace driftlock
