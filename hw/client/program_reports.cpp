#include "hw/client/program_reports.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>

#include "hw/client/agent_link.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/monotonic_time.hpp"
#include "hw/os/not_cancellable.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock {
namespace {

// The connection that has carried the report. If it is not open, errno says why.
Descriptor connect_and_send(const std::string& path, const ProgramReport& report) {
  sockaddr_un address{};
  errno = ENAMETOOLONG;
  if (path.empty() || !fill_address(address, path)) return {};
  Descriptor agent(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!agent.is_open()) return {};
  const bool is_sent =
      connect(agent.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
      send(agent.get(), &report, sizeof(report), MSG_NOSIGNAL) >= 0;
  return is_sent ? std::move(agent) : Descriptor();
}

// A changed deadline is always sent.
bool repeats_last_progress(const ProgramReport& report) {
  static std::atomic<Nanoseconds> due_ns{0};
  static std::atomic<std::uint32_t> within_ms{0};
  const Nanoseconds now_ns = monotonic_ns();
  if (now_ns < due_ns.load() && report.within_ms == within_ms.load()) return true;
  due_ns = now_ns + kSecond / 10;
  within_ms = report.within_ms;
  return false;
}

}  // namespace

void send_report(const ProgramReport& report) {
  if (report.kind == ProgramReport::Kind::kProgress && repeats_last_progress(report)) return;
  const NotCancellable meanwhile;
  connect_and_send(agent_socket_path(), report);
}

Result<ProgramReport::Answer> deliver_report(const ProgramReport& report, Nanoseconds timeout_ns) {
  const std::string path = agent_socket_path();
  if (path.empty()) return Error{"reports need an agent, and DRIFTLOCK_AGENT is \"none\""};
  const Descriptor agent = connect_and_send(path, report);
  if (!agent.is_open())
    return Error{errno_error("no agent at " + path).message + "; start `driftlock agent`"};
  pollfd state{agent.get(), POLLIN, 0};
  const auto timeout_ms = static_cast<int>(std::min(timeout_ns, 3600 * kSecond) / kMillisecond);
  if (poll(&state, 1, timeout_ms) != 1) return Error{"the agent at " + path + " does not answer"};
  auto answer = ProgramReport::Answer::kTaken;
  if (recv(agent.get(), &answer, sizeof(answer), 0) != sizeof(answer))
    return Error{"the agent at " + path + " takes no reports: it has too many clients"};
  return answer;
}

}  // namespace driftlock
