// What the benchmarks over a port share: two ports with a network between them, and the thread that
// polls either of them.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <type_traits>
#include <vector>

#include "hw/dpdk/dpdk_port.hpp"
#include "hw/dpdk/dpdk_runtime.hpp"
#include "hw/dpdk/ring_devices.hpp"
#include "hw/net/socket_port.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::bench {

inline constexpr int kClientCpu = 0;
inline constexpr int kServerCpu = 1;
// Addresses for ports that bypass the kernel.
inline constexpr std::uint32_t kServerIpv4 = 0x0A630301;  // 10.99.3.1
inline constexpr std::uint32_t kClientIpv4 = 0x0A630302;
inline constexpr std::uint16_t kClientPort = 40000;

[[noreturn]] inline void give_up(const std::string& what) {
  std::fprintf(stderr, "%s\n", what.c_str());
  std::exit(1);
}

template <typename T>
T or_give_up(Result<T> result) {
  if (!result.ok()) give_up(result.error().message);
  return std::move(result).value();
}

inline std::uint64_t ticks_of_ms(double ms) {
  return static_cast<std::uint64_t>(ms * 1e6 / nominal_ns_per_tick());
}

inline double microseconds(std::uint64_t ticks) {
  return static_cast<double>(ticks) * nominal_ns_per_tick() / double{kMicrosecond};
}

inline double quantile(std::vector<double> values, double share) {
  std::sort(values.begin(), values.end());
  return values[static_cast<std::size_t>(share * static_cast<double>(values.size() - 1))];
}

// Prepares the calling thread to poll a port of kind P, for this object's lifetime.
template <Port P>
class PollingThread {
 public:
  explicit PollingThread(int cpu) {
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(cpu, &set);
    pthread_setaffinity_np(pthread_self(), sizeof(set), &set);
    if constexpr (kDpdk) {
      if (!DpdkRuntime::register_thread().ok()) give_up("no lcore left");
    }
  }
  ~PollingThread() {
    if constexpr (kDpdk) DpdkRuntime::unregister_thread();
  }
  PollingThread(const PollingThread&) = delete;
  PollingThread& operator=(const PollingThread&) = delete;

 private:
  static constexpr bool kDpdk = std::is_same_v<P, DpdkPort>;
};

inline constexpr int kIdlePollsMax = 200;  // some 100 us of them

// Told what each poll found. On a busy machine a thread that only spins keeps the
// kernel from delivering what it waits for: it sleeps after a while. DPDK's ports need no kernel.
template <Port P>
class Idling {
 public:
  void found(P& port, std::size_t count) {
    if constexpr (std::is_same_v<P, SocketPort>) {
      idle_polls_ = count > 0 ? 0 : idle_polls_ + 1;
      if (idle_polls_ > kIdlePollsMax) static_cast<void>(port.wait(kMillisecond));
    }
  }

 private:
  int idle_polls_ = 0;
};

template <Port P>
struct PortPair {
  std::unique_ptr<P> server;
  std::unique_ptr<P> client;
  Endpoint server_address;
};

inline PortPair<DpdkPort> open_dpdk_pair(const std::string& server, const std::string& client) {
  PortPair<DpdkPort> pair;
  pair.server = or_give_up(
      DpdkPort::open({.device = server, .ipv4 = kServerIpv4, .udp_port = wire::kDefaultPort}));
  pair.client =
      or_give_up(DpdkPort::open({.device = client, .ipv4 = kClientIpv4, .udp_port = kClientPort}));
  pair.server_address = {kServerIpv4, wire::kDefaultPort, pair.server->interface().mac};
  return pair;
}

inline PortPair<SocketPort> open_socket_pair() {
  constexpr std::uint32_t kLoopback = 0x7F000001;
  PortPair<SocketPort> pair;
  pair.server = or_give_up(SocketPort::open({.ipv4 = kLoopback}));
  pair.client = or_give_up(SocketPort::open({.ipv4 = kLoopback}));
  pair.server_address = {kLoopback, pair.server->udp_port(), {}};
  return pair;
}

inline constexpr const char* kPortsHelp =
    "rings (between two lcores), socket (the kernel's, on loopback), or the vdevs of both ends: "
    "net_af_xdp0,iface=NAME net_af_xdp1,iface=NAME";

inline void add_common_options(CLI::App& app, std::vector<std::string>& ports, std::string& json) {
  app.add_option("ports", ports, kPortsHelp)->required()->expected(1, 2);
  app.add_option("--json", json, "file to write the results to");
}

inline void write_results(const std::string& file, const nlohmann::json& results) {
  if (!file.empty() && !(std::ofstream(file) << results.dump(2) << "\n")) {
    give_up("cannot write " + file);
  }
}

// Calls work(PortPair&) with what `ports` names.
template <typename Work>
void with_ports(const std::vector<std::string>& ports, Work work) {
  if (ports == std::vector<std::string>{"socket"}) {
    PortPair<SocketPort> pair = open_socket_pair();
    work(pair);
    return;
  }
  const bool rings = ports == std::vector<std::string>{"rings"};
  if (!rings && ports.size() != 2) give_up("ports: " + std::string(kPortsHelp));
  DpdkOptions options{.memory_mib = 128};
  if (!rings) options.vdevs = ports;
  const auto runtime = or_give_up(DpdkRuntime::start(options));
  const auto device = [](const std::string& vdev) { return vdev.substr(0, vdev.find(',')); };
  const auto names =
      rings ? or_give_up(make_ring_devices()) : std::pair(device(ports[0]), device(ports[1]));
  PortPair<DpdkPort> pair = open_dpdk_pair(names.first, names.second);
  work(pair);
}

}  // namespace driftlock::bench
