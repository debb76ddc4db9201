// bench_pairs: acquire and release, over and over, in one lock service that runs already. Prints
// one line of JSON. peers.py starts the services and calls this for each in turn.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "tools/bench/peers/etcd_peer.hpp"
#include "tools/bench/peers/library_peer.hpp"
#include "tools/bench/peers/node_peer.hpp"
#include "tools/bench/peers/scripted_peer.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

void print(Pairs pairs) {
  std::vector<std::uint64_t>& ticks = pairs.acquire_ticks;
  if (ticks.empty()) give_up("no acquire was answered");
  std::sort(ticks.begin(), ticks.end());
  const auto at = [&ticks](double share) {
    return microseconds(
        ticks[static_cast<std::size_t>(share * static_cast<double>(ticks.size() - 1))]);
  };
  const nlohmann::json line = {
      {"pairs", pairs.count},
      {"pairs_per_second", static_cast<double>(pairs.count) / pairs.seconds},
      {"processor_us_per_pair", 1e6 * pairs.processor_seconds / static_cast<double>(pairs.count)},
      {"acquire_p50_us", at(0.5)},
      {"acquire_p99_us", at(0.99)},
      {"acquire_p999_us", at(0.999)}};
  std::puts(line.dump().c_str());
}

int run(int argc, char** argv) {
  CLI::App app("Acquire and release in one lock service on this machine, over and over");
  Pressure pressure;
  NodeAddress node;
  std::uint16_t tcp_port = 0;
  app.add_option("--connections", pressure.connections, "at once; driftlock: datagrams")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
  app.add_option("--batch", pressure.batch, "operations sent together; driftlock: in a datagram")
      ->check(CLI::Range(1, 65536))
      ->capture_default_str();
  app.add_option("--seconds", pressure.seconds)->check(CLI::PositiveNumber)->capture_default_str();
  app.add_flag("--threads", pressure.threads, "a blocking thread for each connection");
  app.require_subcommand(1);
  app.fallthrough();

  const auto add_peer = [&](const char* name, const char* what, auto work) {
    CLI::App* const command = app.add_subcommand(name, what);
    command->add_option("port", tcp_port, "TCP port on loopback")->required();
    command->callback([=, &tcp_port, &pressure] { print(work(tcp_port, pressure)); });
  };
  add_peer("redis", "SET NX PX, and a script that deletes one's own",
           [](auto port, auto& how) { return run_scripted_peer(kRedis, port, how); });
  add_peer("memcached", "add and delete",
           [](auto port, auto& how) { return run_scripted_peer(kMemcached, port, how); });
  add_peer("zookeeper", "an ephemeral node",
           [](auto port, auto& how) { return run_scripted_peer(kZooKeeper, port, how); });
  add_peer("etcd", "a transaction each, under a lease", run_etcd_peer);

  CLI::App* const driftlock = app.add_subcommand("driftlock", "a running driftlockd");
  driftlock->add_option("--key-file", node.key_file)->required();
  driftlock->add_option("--node", node.ipv4, "its IPv4 address")->capture_default_str();
  driftlock->add_option("--udp-port", node.udp_port)->capture_default_str();
  driftlock->add_option("--device", node.device, "vdev of the client; else a kernel socket");
  driftlock->add_option("--mac", node.mac, "of the node, with --device");
  bool library = false;
  driftlock->add_flag("--library", library, "as a program would, by the C++ library");
  LibraryUse use;
  driftlock->add_option("--spin-us", use.spin_us, "the library polls for so long before it sleeps");
  driftlock->add_flag("--nowait", use.nowait, "the library's releases do not wait");
  driftlock->add_flag("--callbacks", use.callbacks, "the library begins a batch without blocking");
  driftlock->callback([&] {
    if (library) return print(run_library_peer(node, pressure, use));
    if (pressure.batch > wire::kOpsMax) give_up("--batch: a datagram has 14 operations at most");
    print(run_node_peer(node, pressure));
  });
  static_cast<void>(nominal_ns_per_tick());  // its first call sleeps: not within a measurement
  CLI11_PARSE(app, argc, argv);
  return 0;
}

}  // namespace
}  // namespace driftlock::bench

int main(int argc, char** argv) {
  return driftlock::bench::run(argc, argv);
}
