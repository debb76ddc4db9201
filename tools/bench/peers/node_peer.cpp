#include "tools/bench/peers/node_peer.hpp"

#include <arpa/inet.h>

#include <cstdio>

#include "hw/client/key_file.hpp"
#include "tools/bench/load_client.hpp"

namespace driftlock::bench {
namespace {

template <Port P>
Pairs run(P& port, const NodeAddress& address, const Pressure& pressure) {
  const PollingThread<P> thread(kClientCpu);
  const ClientKey key = or_give_up(load_client_key(address.key_file, std::nullopt));
  LoadClient<P> client(port, endpoint(address),
                       {.lanes = pressure.connections,
                        .batch = pressure.batch,
                        .keys = pressure.connections * pressure.batch,
                        .seed = read_ticks(),
                        .client_key = key.key,
                        .client_id = key.id,
                        .term_ns = 0});
  client.open_sessions();
  while (!client.filled()) static_cast<void>(client.run_until(read_ticks() + ticks_of_ms(1)));
  Pairs pairs;
  client.keep_latencies(pairs.acquire_ticks);
  const std::uint64_t begin = read_ticks();
  const std::uint64_t answers = client.run_until(begin + ticks_of_ms(1e3 * pressure.seconds));
  pairs.seconds = 1e-6 * microseconds(read_ticks() - begin);
  pairs.count = answers * pressure.batch / 2;  // acquires and releases take turns
  client.close_sessions();
  return pairs;
}

}  // namespace

Endpoint endpoint(const NodeAddress& address) {
  Endpoint node{0, address.udp_port, {}};
  in_addr ipv4{};
  if (inet_pton(AF_INET, address.ipv4.c_str(), &ipv4) != 1) {
    give_up(address.ipv4 + " is no IPv4 address");
  }
  node.ipv4 = ntohl(ipv4.s_addr);
  auto& mac = node.mac;
  if (!address.device.empty() &&
      std::sscanf(address.mac.c_str(), "%2hhx:%2hhx:%2hhx:%2hhx:%2hhx:%2hhx", &mac[0], &mac[1],
                  &mac[2], &mac[3], &mac[4], &mac[5]) != 6) {
    give_up("--mac: that of the node's device, as 02:00:00:00:00:01");
  }
  return node;
}

ClientDevice::ClientDevice(const NodeAddress& address)
    : runtime(or_give_up(DpdkRuntime::start({.memory_mib = 64, .vdevs = {address.device}}))),
      port(or_give_up(DpdkPort::open({.device = address.device.substr(0, address.device.find(',')),
                                      .ipv4 = kClientIpv4,
                                      .udp_port = kClientPort}))) {}

Pairs run_node_peer(const NodeAddress& address, const Pressure& pressure) {
  if (address.device.empty()) {
    return run(*or_give_up(SocketPort::open({.ipv4 = INADDR_LOOPBACK})), address, pressure);
  }
  return run(*ClientDevice(address).port, address, pressure);
}

}  // namespace driftlock::bench
