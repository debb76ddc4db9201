// What the client library asks of the machine under it: a clock and a socket. Implemented in
// hw/client/udp_transport.hpp for a real machine and by the simulator. src/client itself reads no
// clock and makes no system call: LocalTime is an argument everywhere.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::client {

// One reading of the machine's clocks.
struct LocalTime {
  // A clock that never steps and runs on while the machine sleeps (CLOCK_BOOTTIME). Its rate is
  // trusted to within the drift bound of the options.
  Nanoseconds local_ns = 0;
  // What the system clock says of TAI, right or wrong.
  Nanoseconds tai_ns = 0;
  // The hard bound on TAI if something disciplines the system clock; unlimited elsewhere.
  Interval tai;
  ClockState state = ClockState::kLost;
};

class LocalClock {
 public:
  virtual ~LocalClock() = default;
  [[nodiscard]] virtual LocalTime read() = 0;
  // The same clock as LocalTime::local_ns, without a system call; called from any thread.
  [[nodiscard]] virtual Nanoseconds local_ns() const = 0;
};

// Waits for datagrams without taking them. The library's thread sleeps here, so that a caller can
// receive its own answer meanwhile without waking it.
class DatagramWatch {
 public:
  virtual ~DatagramWatch() = default;
  // Blocks until wake(), the timeout or, unless muted, a datagram.
  virtual void wait(Nanoseconds timeout_ns) = 0;
  virtual void wake() = 0;
  virtual void mute(bool muted) = 0;  // may be called during wait()
};

// The way to this host's agent. No call blocks, and none fails: without an agent they do nothing.
class WillKeeper {
 public:
  virtual ~WillKeeper() = default;
  // Replaces the will that the agent has.
  virtual void leave(const Will& will) = 0;
  // Call it every second or so: leaves the will again if the agent is a new one.
  virtual void check() = 0;
  // After this, the end of the process ends no session.
  virtual void withdraw() = 0;
};

// Datagrams to and from nodes. receive() is called by one thread, send() and wake() by
// any, send() never by two at once.
class Transport {
 public:
  virtual ~Transport() = default;
  // The nodes to contact first; at least one.
  [[nodiscard]] virtual std::vector<Endpoint> servers() const = 0;
  // Called if no node answers: resolves the host names again for a later servers(). Never blocks.
  virtual void resolve_again() {}
  // An error is a lost datagram with a reason ("connection refused"): the caller carries on.
  [[nodiscard]] virtual Status send(const Endpoint& to, std::span<const std::uint8_t> datagram) = 0;
  // Waits until a datagram, wake() or the timeout, whichever comes first. 0 bytes = no datagram.
  [[nodiscard]] virtual Result<std::size_t> receive(std::span<std::uint8_t> buffer,
                                                    Nanoseconds timeout_ns, Endpoint& from) = 0;
  // Receives a datagram that comes while other threads have a few turns on this processor. It may
  // also return 0 at once.
  [[nodiscard]] virtual Result<std::size_t> receive_yielding(std::span<std::uint8_t> /*buffer*/,
                                                             Endpoint& /*from*/) {
    return std::size_t{0};
  }
  virtual void wake() = 0;
  // False in a forked child: a client belongs to the process that created it.
  [[nodiscard]] virtual bool is_ours() const { return true; }
  // For poll(2); -1 if there is none.
  [[nodiscard]] virtual int descriptor() const { return -1; }
  // If there is a watch, any thread may call receive(), but only one at a time with a timeout.
  [[nodiscard]] virtual DatagramWatch* watch() { return nullptr; }

  // How callers sleep while another receives, and are woken. The standard library's way yields
  // several times before it sleeps, and wakes all who wait on the word.
  virtual void wait_for_bit(std::atomic<std::uint32_t>& word, std::uint32_t bit) {
    for (std::uint32_t seen = word; (seen & bit) == 0; seen = word) word.wait(seen);
  }
  virtual void set_bits(std::atomic<std::uint32_t>& word, std::uint32_t bits) {
    word |= bits;
    word.notify_all();
  }

  // Sends datagrams of `segment_bytes` each, of which the last may be shorter, in one system call
  // if it can. After this, receive() may return several datagrams in the same way.
  [[nodiscard]] virtual Status send_segments(const Endpoint& to,
                                             std::span<const std::uint8_t> datagrams,
                                             std::size_t segment_bytes) {
    for (; datagrams.size() > segment_bytes; datagrams = datagrams.subspan(segment_bytes)) {
      if (Status sent = send(to, datagrams.first(segment_bytes)); !sent.ok()) return sent;
    }
    return send(to, datagrams);
  }
};

}  // namespace driftlock::client
