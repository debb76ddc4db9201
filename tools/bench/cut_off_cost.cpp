// What `driftlock run --cut-off` adds to each packet. One process sends UDP datagrams over loopback
// by turns from two sockets: one belongs to a control group with the eBPF program, and one does
// not. Needs root; exits with 77 without.
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <vector>

#include "bpf/cut_off.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/command/run/job_group.hpp"

namespace driftlock {
namespace {

constexpr int kRounds = 4001;
constexpr int kPerRound = 64;  // fit into the receiver's buffer
constexpr int kSkipped = 77;

class Path {
 public:
  Path() {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t length = sizeof(address);
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    is_open_ = bind(receiver_.get(), any, length) == 0 &&
               getsockname(receiver_.get(), any, &length) == 0 &&
               connect(sender_.get(), any, length) == 0;
  }

  // The time to send one datagram, in ns; 0 if one did not arrive.
  [[nodiscard]] double round() const {
    std::array<char, 64> bytes{};
    const Nanoseconds began_ns = monotonic_ns();
    for (int i = 0; i < kPerRound; ++i) send(sender_.get(), bytes.data(), bytes.size(), 0);
    const Nanoseconds took_ns = monotonic_ns() - began_ns;
    int arrived = 0;
    while (recv(receiver_.get(), bytes.data(), bytes.size(), MSG_DONTWAIT) > 0) ++arrived;
    return is_open_ && arrived == kPerRound ? static_cast<double>(took_ns) / kPerRound : 0;
  }

 private:
  Descriptor receiver_{socket(AF_INET, SOCK_DGRAM, 0)};
  Descriptor sender_{socket(AF_INET, SOCK_DGRAM, 0)};
  bool is_open_ = false;
};

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

// A socket stays in the control group in which it was made.
int measure(const cli::JobGroup& group, const CutOff& cut_off) {
  const Path plain;
  if (!group.enter()) return 1;
  const Path guarded;
  if (guarded.round() != 0) return 1;  // the program must be in this path
  cut_off.allow_until(kNever);
  std::vector<double> without;
  std::vector<double> with;
  for (int i = 0; i < kRounds; ++i) {
    without.push_back(plain.round());
    with.push_back(guarded.round());
  }
  if (median(without) == 0 || median(with) == 0) return 1;
  std::printf("one send of 64 bytes: %.0f ns without --cut-off, %.0f ns with it, ratio %.3f\n",
              median(without), median(with), median(with) / median(without));
  return 0;
}

int run() {
  const Result<cli::JobGroup> group = cli::JobGroup::make(true);
  const Result<CutOff> cut_off =
      group.ok() ? CutOff::attach(group.value().descriptor()) : Result<CutOff>(group.error());
  int status = 0;
  if (!cut_off.ok()) {
    std::printf("skipped: %s\n", cut_off.error().message.c_str());
  } else if (const pid_t child = fork(); child == 0) {
    return measure(group.value(), cut_off.value());
  } else if (waitpid(child, &status, 0) != child || status != 0) {
    std::puts("the datagrams were not let through and dropped as expected");
    status = 1;
  }
  if (group.ok()) group.value().remove();
  return cut_off.ok() ? status : kSkipped;
}

}  // namespace
}  // namespace driftlock

int main() {
  return driftlock::run();
}
