// SocketPort: the Port concept over a non-blocking UDP socket of the kernel's, for machines without
// a NIC to spare and for programs that run without root. One thread owns it, except for
// hardware_clock_sample() (one control thread) and the counters (read by any). Nothing is allocated
// after open().
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "hw/clock/device_clock.hpp"
#include "hw/net/local_addresses.hpp"
#include "hw/os/bell.hpp"
#include "hw/os/sleep_timer.hpp"
#include "hw/os/socket_address.hpp"
#include "src/base/counter.hpp"
#include "src/base/result.hpp"
#include "src/datapath/port.hpp"

namespace driftlock {

struct SocketPortOptions {
  std::uint32_t ipv4 = 0;      // host byte order; 0 = any
  std::uint16_t udp_port = 0;  // 0 = the kernel chooses
  std::uint32_t buffers = 4096;
  int kernel_buffer_bytes = 8 << 20;  // asked for each way; the kernel's limit holds without root
  std::vector<SocketAddress> addresses{};  // in place of `ipv4`: one of each family at most
  std::uint8_t traffic_class = 0;          // of datagrams that have none of their own
  unsigned stamping_interface = 0;         // the index of the NIC whose stamps count; 0 = any
};

// writer: the port's thread.
struct SocketPortCounters {
  Counter received;
  Counter sent;
  Counter send_drops;           // the kernel would not take them
  Counter no_buffer;            // allocate() refused
  Counter receive_drops;        // by the kernel: its buffer was full
  Counter stamps_out_of_range;  // stamps that made no sense (a clock was set): TSC used instead
};

class SocketPort {
 public:
  [[nodiscard]] static Result<std::unique_ptr<SocketPort>> open(const SocketPortOptions& options);
  SocketPort(const SocketPort&) = delete;
  SocketPort& operator=(const SocketPort&) = delete;

  // The Port concept.
  [[nodiscard]] std::size_t receive(std::span<Datagram> out);
  [[nodiscard]] bool allocate(Datagram& datagram);
  void send(std::span<Datagram> datagrams);
  void release(Datagram& datagram);

  // Sleeps until something has arrived (true), and for the timeout at most: for an idle loop. If
  // most datagrams since the last sleep went unanswered, the port is being flooded. It then lets
  // datagrams accumulate, because a wake-up costs as much as receiving a few.
  [[nodiscard]] bool wait(Nanoseconds timeout_ns);
  // Ends the present or the next wait(). Any thread.
  void wake() const { bell_.ring(); }

  // The NIC's clock read `device_ns` when the node's counter stood at `ticks`. After some of these
  // the NIC's stamps are used if packets carry them; until then the kernel's are.
  void hardware_clock_sample(std::uint64_t device_ns, std::uint64_t ticks) {
    device_clock_.add(device_ns, ticks);
  }

  [[nodiscard]] std::uint32_t ipv4() const { return sockets_.front().address.endpoint().ipv4; }
  [[nodiscard]] std::uint16_t udp_port() const {
    return sockets_.front().address.endpoint().udp_port;
  }
  [[nodiscard]] const SocketPortCounters& counters() const { return counters_; }

 private:
  static constexpr std::size_t kBufferBytes = 2048;
  static constexpr std::size_t kControlBytes = 176;
  // Receive offload joins datagrams up to 64 KiB. The rest spreads the areas over the cache.
  static constexpr std::size_t kAreaBytes = (64 << 10) + 192;
  // What the kernel fills in or reads for one datagram of a burst.
  struct alignas(64) Slot {
    alignas(cmsghdr) std::array<std::uint8_t, kControlBytes> control{};
    SocketAddress address;
    iovec data{};
  };
  // Datagrams of one peer that the kernel has delivered together, and that are not handed out yet.
  struct Train {
    Datagram next;  // without a buffer
    std::span<const std::uint8_t> bytes;
    std::size_t segment_bytes = 0;
  };
  struct Socket {
    Descriptor descriptor;
    SocketAddress address;
    std::uint32_t kernel_drops_seen = 0;
  };
  struct Now;  // one instant by two clocks

  explicit SocketPort(const SocketPortOptions& options);
  [[nodiscard]] Status bind_socket(const SocketPortOptions& options, SocketAddress address);
  void receive_from(Socket& socket, std::size_t wanted);
  void prepare_receive(std::size_t index);
  [[nodiscard]] std::size_t split_trains(std::span<Datagram> out);
  void read_control(Socket& socket, msghdr& message, const Now& now, Train& train);
  [[nodiscard]] bool stamp_from_kernel(const timespec& stamp, const Now& now, ReceiveStamp& out);
  [[nodiscard]] bool stamp_from_device(const timespec& stamp, const Now& now, ReceiveStamp& out);
  void address_message(const Datagram& datagram, Slot& slot, msghdr& message) const;
  [[nodiscard]] std::size_t prepare_transmit(std::span<const Datagram> datagrams, bool may_join);
  void transmit(std::span<Datagram> datagrams);
  void give_back(Datagram& datagram);

  std::vector<Socket> sockets_;  // IPv4 first
  std::size_t last_read_ = 0;
  const unsigned stamping_interface_;
  LocalAddresses local_addresses_;
  double ns_per_tick_ = 1.0;
  std::size_t received_lately_ = 0;    // since the last sleep
  std::size_t unanswered_lately_ = 0;  // of these
  std::unique_ptr<std::uint8_t[]> memory_;
  std::vector<std::uint8_t*> free_;  // buffers; never grows beyond its first size
  std::array<Slot, kBurst> slots_{};
  std::array<mmsghdr, kBurst> messages_{};
  std::array<iovec, kBurst> parts_{};      // of messages_
  std::unique_ptr<std::uint8_t[]> areas_;  // one for each of arrivals_
  std::array<Slot, kBurst> arrival_slots_{};
  std::array<mmsghdr, kBurst> arrivals_{};
  std::array<Train, kBurst> trains_{};
  std::span<Train> unsplit_;
  std::uint64_t read_at_ticks_ = 0;
  DeviceClock device_clock_;
  SocketPortCounters counters_;
  SleepTimer timer_;
  Bell bell_;
};

}  // namespace driftlock
