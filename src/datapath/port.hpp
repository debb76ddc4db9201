// The Port concept: where datagrams come from and go to. One lcore owns a port outright.
// Implemented over DPDK ethdev (hw/dpdk/dpdk_port.hpp), a kernel socket (hw/net/socket_port.hpp)
// and the simulator's network.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <span>

#include "src/base/time.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock {

// When a datagram arrived, in ticks of the node's counter (hw/os/tick_counter.hpp), and how that
// was learned.
struct ReceiveStamp {
  std::uint64_t ticks = 0;
  StampSource source = StampSource::kNone;
};

// A UDP payload in the port's buffer. It is answered in place: the reply overwrites the request.
struct Datagram {
  std::uint8_t* payload = nullptr;  // may be unaligned
  std::uint16_t length = 0;
  std::uint16_t capacity = 0;      // bytes writable at payload
  Endpoint peer;                   // received: who sent it; sent: who gets it
  std::uint8_t traffic_class = 0;  // the IP traffic class to send; not set on receive
  bool is_segment = false;         // it arrived in one buffer with others, and may be answered so
  ReceiveStamp stamp;
  void* buffer = nullptr;  // the port's own
};

inline constexpr std::size_t kBurst = 32;

// receive(out): fills up to out.size() datagrams addressed to the port, returns how many; never
// blocks. allocate(out): an empty buffer of at least wire::kDatagramBytesMax bytes for a push;
// false if none left. send(datagrams): takes them all, to each one's peer; those the device cannot
// take are counted, dropped. release(datagram): gives an unanswered datagram's buffer back. Each
// datagram that receive() or allocate() handed out is given back exactly once, by send() or
// release().
template <typename P>
concept Port = requires(P port, std::span<Datagram> datagrams, Datagram& datagram) {
  { port.receive(datagrams) } -> std::same_as<std::size_t>;
  { port.allocate(datagram) } -> std::same_as<bool>;
  { port.send(datagrams) } -> std::same_as<void>;
  { port.release(datagram) } -> std::same_as<void>;
};

}  // namespace driftlock
