#include "src/command/nic/peer.hpp"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <chrono>
#include <iostream>
#include <thread>

#include "hw/os/errno_error.hpp"
#include "hw/os/small_file.hpp"
#include "hw/os/socket_address.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_lists.hpp"
#include "src/command/settings.hpp"
#include "src/command/setup/private_node.hpp"

namespace driftlock::cli {
namespace {

template <typename Message>
std::optional<Message> parse_message(const std::string& text) {
  try {
    return nlohmann::json::parse(text).get<Message>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

std::vector<std::string> peer_command(const std::string& launcher) {
  if (launcher.empty())
    return {"/proc/self/exe", "--config", "/dev/null", "accept-nic", "--as-peer"};
  return {"sh", "-c", "exec " + launcher + " driftlock --config /dev/null accept-nic --as-peer"};
}

// The signal stays pending for the caller.
void await_peer(pid_t peer) {
  while (waitpid(peer, nullptr, WNOHANG) == 0) {
    if (Signals::ending_signal() != 0) kill(peer, SIGTERM);
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

// The launcher may print lines of its own.
Result<TrialFigures> figures_in(const std::string& output) {
  std::vector<std::string> lines = split(output, '\n');
  for (std::string& line : lines) {
    if (auto figures = parse_message<TrialFigures>(line)) return *std::move(figures);
    line = printable(line);
  }
  const std::string said = joined(lines, "; ");
  return Error{said.empty() ? "the peer has ended without an answer" : said};
}

}  // namespace

Status check_second_port(const std::string& interface, const Endpoint& node) {
  if (kernel_has_address(node))
    return Error{"the kernel has the node's address, so the datagrams would stay in this machine"};
  SocketAddress address(node);
  const Descriptor probe = udp_socket(address.family());
  socklen_t size = address.size();
  if (::connect(probe.get(), address.data(), size) != 0 ||
      getsockname(probe.get(), address.data(), &size) != 0)
    return errno_error("no route to the node's address");
  const std::string chosen = interface_with_address(address.endpoint());
  if (chosen == interface) return done();
  return Error{"the route to the node's address begins at " + chosen};
}

Result<TrialFigures> ask_peer(const std::string& launcher, const TrialOrder& order,
                              const Signals& signals) {
  const Descriptor input(memfd_create("order", MFD_CLOEXEC));
  const Descriptor output(memfd_create("figures", MFD_CLOEXEC));
  const std::string line = nlohmann::json(order).dump() + "\n";
  if (!output.is_open() || pwrite(input.get(), line.data(), line.size(), 0) != std::ssize(line))
    return errno_error("the order for the peer");
  const pid_t peer = fork();
  if (peer < 0) return errno_error("the peer does not start");
  if (peer == 0) {
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    signals.restore();
    dup2(input.get(), STDIN_FILENO);
    dup2(output.get(), STDOUT_FILENO);
    dup2(output.get(), STDERR_FILENO);
    execute(peer_command(launcher));
  }
  await_peer(peer);
  const Result<std::string> said =
      read_small_file("/proc/self/fd/" + std::to_string(output.get()), 1);
  return said.ok() ? figures_in(said.value()) : said.error();
}

int act_as_peer() {
  std::string line;
  std::getline(std::cin, line);
  const std::optional<TrialOrder> order = parse_message<TrialOrder>(line);
  const Result<TrialFigures> figures =
      order ? run_trial(*order) : Error{"no order on the standard input; is the release the same?"};
  if (!figures.ok()) {
    std::fprintf(stderr, "%s\n", figures.error().message.c_str());
    return order ? kExitUnreachable : kExitUsage;
  }
  std::puts(nlohmann::json(figures.value()).dump().c_str());
  return kExitOk;
}

}  // namespace driftlock::cli
