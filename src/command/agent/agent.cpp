// `driftlock agent`: tells nodes when a client process of this host has ended, and how it fares
// until then. It has no key, and no lock passes through it.
#include <poll.h>
#include <sys/resource.h>

#include <csignal>

#include <nlohmann/json.hpp>
#include "hw/client/agent_link.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/command/agent/path_watch.hpp"
#include "src/command/agent/watched_clients.hpp"
#include "src/command/commands.hpp"
#include "src/command/probe.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {
namespace {

struct AgentSettings : InterfaceSettings {
  std::string socket;
  bool run_queue = true;
  bool probes = true;
};

// Raises the limit of descriptors, and returns for how many clients they suffice.
std::size_t make_room_for_clients() {
  constexpr rlim_t kOwn = 64;
  constexpr rlim_t kPerClient = 4;
  constexpr rlim_t kClientsMax = 65'536;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  return std::min((std::max(limit.rlim_max, kOwn) - kOwn) / kPerClient, kClientsMax);
}

// Null with --no-probe.
Result<std::unique_ptr<PathWatch>> watch_paths(const AgentSettings& settings) {
  Result<ProbeOptions> options = probe_options(settings);
  if (!options.ok()) return options.error();
  if (settings.interface.empty()) {
    options->prefers_tcx = true;
    return settings.probes ? std::make_unique<PathWatch>(options.value(), nullptr) : nullptr;
  }
  if (!settings.probes) return Error{"--no-probe excludes --interface"};
  Result<std::unique_ptr<Probe>> probe = Probe::attach(settings.interface, options.value());
  if (!probe.ok()) return probe.error();
  return std::make_unique<PathWatch>(options.value(), std::move(probe).value());
}

void log_death(const Report& report, const Will& will, pid_t process) {
  pollfd output{STDOUT_FILENO, POLLOUT, 0};
  if (poll(&output, 1, 0) != 1 || output.revents != POLLOUT)
    return;  // a full pipe must not stop the agent
  report.result({{"died", process}, {"client_id", will.client_id}},
                (process == 0 ? "a process" : "process " + std::to_string(process)) +
                    " of client " + std::to_string(will.client_id) +
                    " has ended without closing its sessions");
}

const char* explanation_of(BlindSpot spot) {
  switch (spot) {
    case BlindSpot::kProcesses:
      return "a client is outside the agent's pid namespace: nothing warns before it fails, and "
             "only the death of a `driftlock run` is reported; run the agent in the host's pid "
             "namespace";
    case BlindSpot::kControlGroups:
      return "the agent cannot see a client's control group: that client's memory limit and quota "
             "are not followed; give the agent the host's /sys/fs/cgroup and cgroup namespace";
    case BlindSpot::kFiles:
      break;
  }
  return "the agent may not read a client's files in /proc: its disk is not followed, nor, before "
         "Linux 6.2, its descriptors; that needs CAP_SYS_PTRACE and CAP_DAC_READ_SEARCH";
}

void serve(WatchedClients& clients, HostReader& host, PathWatch* paths, Signals& signals,
           const Report& report) {
  const Witness::PathOf path_of = [paths](const Endpoint& node, std::uint64_t session_id) {
    return paths != nullptr ? paths->path_of(node, session_id) : PathSigns{};
  };
  bool is_reporting = false;
  bool has_warned = false;
  std::set<BlindSpot> explained;
  for (Nanoseconds round_ns = monotonic_ns();;) {
    const Nanoseconds notice_ns = clients.turn();
    const Nanoseconds now_ns = monotonic_ns();
    if (!is_reporting && now_ns >= round_ns) {
      round_ns = now_ns + kSecond;
      host.begin_round(now_ns);
      for (const std::string& text :
           paths != nullptr ? paths->begin_round() : std::vector<std::string>())
        report.result({{"cannot_see", text}}, text);
      clients.begin_round();
      is_reporting = true;
    }
    is_reporting = is_reporting && clients.report_some(host, path_of);
    if (clients.refused() != 0 && !std::exchange(has_warned, true))
      report.note("too many clients: further ones are not watched; raise `ulimit -Hn`");
    for (const BlindSpot spot : host.blind_spots()) {
      if (!explained.insert(spot).second) continue;
      report.result({{"cannot_see", explanation_of(spot)}}, explanation_of(spot));
    }
    const Nanoseconds sleep_ns = is_reporting ? 0 : std::min(notice_ns, round_ns) - now_ns;
    const auto signal = signals.wait(std::max<Nanoseconds>(sleep_ns, 0), clients.descriptor());
    if (signal && ends_program(signal->number)) return;
  }
}

}  // namespace

int agent_command(const AgentSettings& settings, const Report& report) {
  Signals signals;
  std::signal(SIGPIPE, SIG_IGN);
  if (!open_pidfd(getpid()).is_open())
    return report.fail(kExitUsage, "kernel",
                       "the agent needs pidfd_open(2), of Linux 5.3 or later");
  const Result<std::unique_ptr<PathWatch>> paths = watch_paths(settings);
  if (!paths.ok()) return report.fail(kExitUsage, "probe", paths.error().message);
  const std::string path = settings.socket.empty() ? agent_socket_path() : settings.socket;
  const Result<std::unique_ptr<AgentSocket>> socket = AgentSocket::listen_at(path);
  if (!socket.ok()) return report.fail(kExitUsage, "socket", socket.error().message);
  Result<std::unique_ptr<RunQueueWatch>> run_queue =
      settings.run_queue ? RunQueueWatch::attach() : Error{"--no-run-queue"};
  const bool times_waits = run_queue.ok();
  if (!times_waits && settings.run_queue)
    report.note("waits for a processor are not measured: " + run_queue.error().message);
  HostReader host(times_waits ? std::move(run_queue).value() : nullptr);
  const std::size_t clients_max = make_room_for_clients();
  WatchedClients clients(socket.value()->descriptor(), clients_max, host.processes(),
                         std::bind_front(log_death, report),
                         std::bind_front(&HostReader::take_report, &host));
  report.result({{"ready", path}, {"clients_max", clients_max}, {"run_queue", times_waits}},
                "driftlock agent ready at " + printable(path) + ", for up to " +
                    std::to_string(clients_max) + " clients");
  serve(clients, host, paths->get(), signals, report);
  return kExitOk;
}

void add_agent_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "agent", "free the locks of this host's processes when they die, and warn before");
  auto& own = line.runs_with(agent_command);
  line.option("--socket", own.socket,
              "where to listen [DRIFTLOCK_AGENT, else /run/driftlock-agent/agent.sock]");
  line.option("--interface,-i", own.interface,
              "time requests only there [on each interface that leads to a node]");
  line.option("--ports", own.ports, "the nodes' UDP ports, FIRST or FIRST-LAST [any]");
  line.flag(
      "--no-probe", [&own] { own.probes = false; }, "attach no eBPF program to an interface");
  line.flag(
      "--no-run-queue", [&own] { own.run_queue = false; },
      "attach no eBPF program to the scheduler");
}

}  // namespace driftlock::cli
