// The receive stamps of the gossip socket.
#include "hw/net/gossip_socket.hpp"

#include <gtest/gtest.h>
#include <sys/time.h>

#include <array>
#include <csignal>

#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace gossip_socket_test {

// Stops the thread at arbitrary instructions, as a busy host does.
class Interruptions {
 public:
  Interruptions() : former_(std::signal(SIGALRM, &spin)) { every(200); }
  ~Interruptions() {
    every(0);
    static_cast<void>(std::signal(SIGALRM, former_));
  }
  Interruptions(const Interruptions&) = delete;
  Interruptions& operator=(const Interruptions&) = delete;

 private:
  static void spin(int /*signal*/) {
    const std::uint64_t began = read_ticks();
    while (read_ticks() - began < 50'000) {
    }
  }
  static void every(suseconds_t interval_us) {
    const itimerval timer{{0, interval_us}, {0, interval_us}};
    setitimer(ITIMER_REAL, &timer, nullptr);
  }

  sighandler_t former_;
};

// ClockLink assumes this. A stamp that is too early makes a correct peer's clock look wrong.
TEST(GossipSocket, NoDatagramIsStampedBeforeItWasSent) {
  const SocketAddress loopback = parse_addresses("127.0.0.1").at(0);
  Result<std::unique_ptr<GossipSocket>> opened = GossipSocket::open(loopback);
  ASSERT_TRUE(opened.ok());
  GossipSocket& socket = **opened;
  const Endpoint itself = loopback.with_port(socket.udp_port()).endpoint();
  const Interruptions interruptions;
  std::array<std::uint8_t, 8> bytes{};
  int stamped = 0;
  for (int i = 0; i < 100'000; ++i) {
    const std::uint64_t sent_ticks = read_ticks();
    socket.send(bytes, itself);
    GossipSocket::Received received;
    while (received.length == 0) received = socket.receive(bytes);
    ASSERT_GE(received.ticks, sent_ticks) << "datagram " << i;
    stamped += received.stamp == StampSource::kSoftware ? 1 : 0;
  }
  EXPECT_GT(stamped, 0);
}

}  // namespace gossip_socket_test
}  // namespace driftlock
