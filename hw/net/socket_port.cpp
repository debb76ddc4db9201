#include "hw/net/socket_port.hpp"

#include <arpa/inet.h>
#include <linux/errqueue.h>
#include <linux/net_tstamp.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <string>

#include <netinet/udp.h>
#include "hw/os/control_message.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/monotonic_time.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/base/assert.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {
namespace {

constexpr int kTransmitTries = 8;
// While the port is flooded: what comes meanwhile is served late by as much. With 100,000 datagrams
// a second 30 of them cost one waking.
constexpr Nanoseconds kGatherNs = 300 * kMicrosecond;
constexpr std::size_t kFloodMin = 4;  // datagrams between two sleeps: fewer are no flood
// A stamp is believed where it lies at most a second before the burst, and not after it.
constexpr Nanoseconds kStampAgeMax = kSecond;

void ask_for_buffer(const Descriptor& socket, int option, int forced_option, int bytes) {
  // The forced one needs CAP_NET_ADMIN and passes the kernel's limit; a smaller buffer is no error.
  if (!set_socket_option(socket, SOL_SOCKET, forced_option, bytes))
    set_socket_option(socket, SOL_SOCKET, option, bytes);
}

}  // namespace

struct SocketPort::Now {
  std::uint64_t ticks = 0;
  std::int64_t realtime_ns = 0;

  static Now read() {
    timespec realtime{};
    clock_gettime(CLOCK_REALTIME, &realtime);
    return {read_ticks(), to_ns(realtime)};
  }
};

SocketPort::SocketPort(const SocketPortOptions& options)
    : stamping_interface_(options.stamping_interface),
      ns_per_tick_(nominal_ns_per_tick()),
      memory_(std::make_unique<std::uint8_t[]>(std::size_t{options.buffers} * kBufferBytes)),
      areas_(new std::uint8_t[kBurst * kAreaBytes]) {
  static_assert(kBufferBytes >= wire::kDatagramBytesMax);
  free_.reserve(options.buffers);
  for (std::size_t i = options.buffers; i-- > 0;) free_.push_back(&memory_[i * kBufferBytes]);
  for (std::size_t i = 0; i < kBurst; ++i) {
    messages_[i].msg_hdr.msg_name = &slots_[i].address;
    prepare_receive(i);
  }
}

Result<std::unique_ptr<SocketPort>> SocketPort::open(const SocketPortOptions& options) {
  DRIFTLOCK_ASSERT(options.buffers >= kBurst);
  std::unique_ptr<SocketPort> port(new SocketPort(options));
  if (!port->timer_.is_open()) return errno_error("timerfd_create");
  std::vector<SocketAddress> addresses = options.addresses;
  if (addresses.empty()) addresses.emplace_back(Endpoint{options.ipv4});
  for (const SocketAddress& address : addresses) {
    const std::uint16_t udp_port = port->sockets_.empty() ? options.udp_port : port->udp_port();
    const driftlock::Status bound = port->bind_socket(options, address.with_port(udp_port));
    if (!bound.ok()) return bound.error();
  }
  return port;
}

Status SocketPort::bind_socket(const SocketPortOptions& options, SocketAddress address) {
  Result<Descriptor> opened = listen_udp(address);
  if (!opened.ok()) return opened.error();
  const Descriptor& socket = *opened;
  ask_for_buffer(socket, SO_RCVBUF, SO_RCVBUFFORCE, options.kernel_buffer_bytes);
  ask_for_buffer(socket, SO_SNDBUF, SO_SNDBUFFORCE, options.kernel_buffer_bytes);
  set_socket_option(socket, SOL_SOCKET, SO_RXQ_OVFL, 1);
  set_socket_option(socket, SOL_UDP, UDP_GRO, 1);
  // Without them the stamp is the TSC at the burst, and every reply says so.
  set_socket_option(socket, SOL_SOCKET, SO_TIMESTAMPING,
                    SOF_TIMESTAMPING_RX_SOFTWARE | SOF_TIMESTAMPING_SOFTWARE |
                        SOF_TIMESTAMPING_RX_HARDWARE | SOF_TIMESTAMPING_RAW_HARDWARE);
  if (address.is_ipv6()) {
    set_socket_option(socket, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
    set_socket_option(socket, IPPROTO_IPV6, IPV6_TCLASS, options.traffic_class);
  } else {
    set_socket_option(socket, IPPROTO_IP, IP_PKTINFO, address.is_any() || stamping_interface_ != 0);
    set_socket_option(socket, IPPROTO_IP, IP_TOS, options.traffic_class);
  }
  sockets_.push_back({std::move(opened).value(), address});
  return done();
}

void SocketPort::prepare_receive(std::size_t index) {
  Slot& slot = arrival_slots_[index];
  slot.data = {&areas_[index * kAreaBytes], kAreaBytes};
  msghdr& message = arrivals_[index].msg_hdr;
  message.msg_name = &slot.address;
  message.msg_namelen = sizeof(SocketAddress);
  message.msg_iov = &slot.data;
  message.msg_iovlen = 1;
  message.msg_control = slot.control.data();
  message.msg_controllen = kControlBytes;
}

// It goes on behind the socket that filled the last burst, so that one family starves no other.
std::size_t SocketPort::receive(std::span<Datagram> out) {
  out = out.first(std::min(out.size(), free_.size()));
  std::size_t count = split_trains(out);
  for (std::size_t i = 0; i < sockets_.size() && count < out.size(); ++i) {
    last_read_ = (last_read_ + 1) % sockets_.size();
    receive_from(sockets_[last_read_], std::min(out.size() - count, kBurst));
    count += split_trains(out.subspan(count));
  }
  received_lately_ += count;
  counters_.received.add(count);
  return count;
}

void SocketPort::receive_from(Socket& socket, std::size_t wanted) {
  const int filled = recvmmsg(socket.descriptor.get(), arrivals_.data(),
                              static_cast<unsigned>(wanted), MSG_DONTWAIT, nullptr);
  if (filled <= 0) return;
  const Now now = Now::read();
  read_at_ticks_ = now.ticks;
  unsplit_ = std::span(trains_).first(static_cast<std::size_t>(filled));
  for (std::size_t i = 0; i < unsplit_.size(); ++i) {
    Train& train = trains_[i];
    train = {{}, {&areas_[i * kAreaBytes], arrivals_[i].msg_len}, arrivals_[i].msg_len};
    train.next.peer = arrival_slots_[i].address.endpoint();
    read_control(socket, arrivals_[i].msg_hdr, now, train);
    prepare_receive(i);
  }
}

std::size_t SocketPort::split_trains(std::span<Datagram> out) {
  std::size_t count = 0;
  while (count < out.size() && !unsplit_.empty()) {
    Train& train = unsplit_.front();
    const std::size_t length = std::min(train.segment_bytes, train.bytes.size());
    Datagram& datagram = out[count++] = train.next;
    datagram.buffer = datagram.payload = free_.back();
    free_.pop_back();
    datagram.capacity = kBufferBytes;
    datagram.length = static_cast<std::uint16_t>(std::min(length, kBufferBytes));
    std::copy_n(train.bytes.data(), datagram.length, datagram.payload);
    // The stamp is the first datagram's. The others may have been sent after it was taken.
    train.next.stamp = {read_at_ticks_, StampSource::kTsc};
    train.bytes = train.bytes.subspan(length);
    if (train.bytes.empty()) unsplit_ = unsplit_.subspan(1);
  }
  return count;
}

void SocketPort::read_control(Socket& socket, msghdr& message, const Now& now, Train& train) {
  Datagram& datagram = train.next;
  const cmsghdr* stamped = nullptr;
  unsigned interface = 0;
  for (cmsghdr* part = CMSG_FIRSTHDR(&message); part != nullptr;
       part = CMSG_NXTHDR(&message, part)) {
    const auto is = [part](int level, int type) {
      return part->cmsg_level == level && part->cmsg_type == type;
    };
    if (is(SOL_SOCKET, SCM_TIMESTAMPING)) {
      stamped = part;
    } else if (is(SOL_UDP, UDP_GRO)) {
      train.segment_bytes = std::max(wire::load<unsigned>(CMSG_DATA(part)), 1U);
      datagram.is_segment = true;
    } else if (is(SOL_SOCKET, SO_RXQ_OVFL)) {
      const auto dropped = wire::load<std::uint32_t>(CMSG_DATA(part));
      counters_.receive_drops.add(dropped - std::exchange(socket.kernel_drops_seen, dropped));
    } else if (is(IPPROTO_IP, IP_PKTINFO)) {
      const auto asked = wire::load<in_pktinfo>(CMSG_DATA(part));
      LocalAddresses::note(asked, datagram.peer);
      interface = static_cast<unsigned>(asked.ipi_ifindex);
    } else if (is(IPPROTO_IPV6, IPV6_PKTINFO)) {
      const auto asked = wire::load<in6_pktinfo>(CMSG_DATA(part));
      local_addresses_.note(asked, datagram.peer);
      interface = asked.ipi6_ifindex;
    }
  }
  datagram.stamp = {now.ticks, StampSource::kTsc};
  if (stamped == nullptr) return;
  // [0] the kernel's, by CLOCK_REALTIME; [2] the NIC's, by its own clock.
  const auto stamps = wire::load<scm_timestamping>(CMSG_DATA(stamped));
  const bool known_clock = stamping_interface_ == 0 || stamping_interface_ == interface;
  if (known_clock && stamp_from_device(stamps.ts[2], now, datagram.stamp)) return;
  if (!stamp_from_kernel(stamps.ts[0], now, datagram.stamp)) counters_.stamps_out_of_range.add();
}

bool SocketPort::stamp_from_kernel(const timespec& stamp, const Now& now, ReceiveStamp& out) {
  const std::int64_t age_ns = now.realtime_ns - to_ns(stamp);
  if (age_ns < 0 || age_ns > kStampAgeMax) return false;
  out = {now.ticks - static_cast<std::uint64_t>(static_cast<double>(age_ns) / ns_per_tick_),
         StampSource::kSoftware};
  return true;
}

bool SocketPort::stamp_from_device(const timespec& stamp, const Now& now, ReceiveStamp& out) {
  if (stamp.tv_sec == 0 && stamp.tv_nsec == 0) return false;
  const DeviceClockMap map = device_clock_.map();
  if (!map.valid()) return false;
  const std::uint64_t ticks = map.to_ticks(static_cast<std::uint64_t>(to_ns(stamp)));
  const double age_ns =
      static_cast<double>(static_cast<std::int64_t>(now.ticks - ticks)) * ns_per_tick_;
  if (age_ns < 0.0 || age_ns > static_cast<double>(kStampAgeMax)) return false;
  out = {ticks, StampSource::kHardware};
  return true;
}

bool SocketPort::allocate(Datagram& datagram) {
  if (free_.empty()) {
    counters_.no_buffer.add();
    return false;
  }
  datagram = {};
  datagram.payload = free_.back();
  datagram.capacity = kBufferBytes;
  datagram.buffer = datagram.payload;
  free_.pop_back();
  return true;
}

void SocketPort::send(std::span<Datagram> datagrams) {
  while (!datagrams.empty()) {
    const bool ipv6 = datagrams.front().peer.is_ipv6();
    std::size_t count = 1;
    while (count < std::min(datagrams.size(), kBurst) && datagrams[count].peer.is_ipv6() == ipv6)
      ++count;
    transmit(datagrams.first(count));
    datagrams = datagrams.subspan(count);
  }
}

void SocketPort::address_message(const Datagram& datagram, Slot& slot, msghdr& message) const {
  const Endpoint& peer = datagram.peer;
  const int traffic_class = datagram.traffic_class;
  message.msg_control = slot.control.data();
  message.msg_controllen = 0;
  if (peer.is_ipv6()) {
    in6_pktinfo from = local_addresses_.ipv6_for(peer);
    slot.address = SocketAddress(peer, from.ipi6_ifindex);
    // Else the routes choose the interface.
    if (!IN6_IS_ADDR_LINKLOCAL(&from.ipi6_addr)) from.ipi6_ifindex = 0;
    add_control(message, IPPROTO_IPV6, IPV6_PKTINFO, from);
    if (traffic_class != 0) add_control(message, IPPROTO_IPV6, IPV6_TCLASS, traffic_class);
  } else {
    const in_pktinfo from = LocalAddresses::ipv4_for(peer);
    slot.address = SocketAddress(peer);
    if (from.ipi_spec_dst.s_addr != 0) add_control(message, IPPROTO_IP, IP_PKTINFO, from);
    if (traffic_class != 0) add_control(message, IPPROTO_IP, IP_TOS, traffic_class);
  }
  message.msg_namelen = slot.address.size();
}

// Returns the number of messages. Segments have one length, except for a shorter last one.
std::size_t SocketPort::prepare_transmit(std::span<const Datagram> datagrams, bool may_join) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < datagrams.size(); ++count) {
    const Datagram& first = datagrams[i];
    const auto follows = [&](std::size_t at) {
      const Datagram& next = datagrams[at];
      return first.is_segment && next.is_segment && next.peer == first.peer &&
             next.length <= first.length && datagrams[at - 1].length == first.length;
    };
    msghdr& message = messages_[count].msg_hdr;
    address_message(first, slots_[count], message);
    message.msg_iov = &parts_[i];
    message.msg_iovlen = 0;
    do {
      parts_[i] = {datagrams[i].payload, datagrams[i].length};
      ++message.msg_iovlen;
    } while (++i < datagrams.size() && may_join && follows(i));
    if (message.msg_iovlen > 1) add_control(message, SOL_UDP, UDP_SEGMENT, first.length);
  }
  return count;
}

// All of one family.
void SocketPort::transmit(std::span<Datagram> datagrams) {
  const Socket& socket = datagrams.front().peer.is_ipv6() ? sockets_.back() : sockets_.front();
  std::span<const Datagram> rest = datagrams;
  // After an error they go one by one: the route may not allow segmentation.
  bool may_join = true;
  for (int tries = 0; !rest.empty();) {
    const auto count = static_cast<unsigned>(prepare_transmit(rest, may_join));
    const int taken = sendmmsg(socket.descriptor.get(), messages_.data(), count, MSG_DONTWAIT);
    for (const mmsghdr& sent :
         std::span(messages_).first(static_cast<std::size_t>(std::max(taken, 0)))) {
      counters_.sent.add(sent.msg_hdr.msg_iovlen);
      rest = rest.subspan(sent.msg_hdr.msg_iovlen);
    }
    if (taken > 0 || std::exchange(may_join, false)) continue;
    if ((errno != EAGAIN && errno != ENOBUFS && errno != EINTR) || ++tries == kTransmitTries) {
      // This peer cannot be reached, or the device is full: give up the first of the rest.
      counters_.send_drops.add();
      rest = rest.subspan(1);
      tries = 0;
    }
  }
  for (Datagram& datagram : datagrams) give_back(datagram);
}

void SocketPort::release(Datagram& datagram) {
  ++unanswered_lately_;
  give_back(datagram);
}

void SocketPort::give_back(Datagram& datagram) {
  DRIFTLOCK_ASSERT(free_.size() < free_.capacity());  // else it is given back twice
  free_.push_back(static_cast<std::uint8_t*>(datagram.buffer));
  datagram.buffer = nullptr;
}

bool SocketPort::wait(Nanoseconds timeout_ns) {
  if (!unsplit_.empty()) return true;
  const bool flooded = received_lately_ >= kFloodMin && 2 * unanswered_lately_ > received_lately_;
  received_lately_ = unanswered_lately_ = 0;
  if (flooded && timeout_ns > kGatherNs) {
    const timespec gather{0, kGatherNs};
    clock_nanosleep(CLOCK_MONOTONIC, 0, &gather, nullptr);
    return true;
  }
  std::array descriptors{pollfd{timer_.expire_within(timeout_ns), POLLIN, 0},
                         pollfd{bell_.descriptor(), POLLIN, 0},
                         pollfd{sockets_.front().descriptor.get(), POLLIN, 0},
                         pollfd{sockets_.back().descriptor.get(), POLLIN, 0}};
  ppoll(descriptors.data(), 2 + sockets_.size(), nullptr, nullptr);
  if (descriptors[1].revents != 0) bell_.reset();
  return descriptors[2].revents != 0 || descriptors[3].revents != 0;
}

static_assert(Port<SocketPort>);

}  // namespace driftlock
