#include "tools/bench/peers/library_peer.hpp"

#include <algorithm>
#include <latch>

#include "hw/client/connect.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/port_transport.hpp"
#include "hw/client/udp_transport.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

void expect_ok(wire::Status status) {
  if (status != wire::Status::kOk) give_up(std::string("driftlock: ") + wire::to_string(status));
}

template <typename Acquire, typename Release>
Pairs by_turns(const Pressure& pressure, const Acquire& acquire, const Release& release) {
  Pairs pairs;
  const std::uint64_t begin = read_ticks();
  const std::uint64_t end = begin + ticks_of_ms(1e3 * pressure.seconds);
  for (std::uint64_t now = begin; now < end; now = read_ticks()) {
    acquire();
    pairs.acquire_ticks.push_back(read_ticks() - now);
    release();
    pairs.count += pressure.batch;
  }
  pairs.seconds = 1e-6 * microseconds(read_ticks() - begin);
  return pairs;
}

Pairs run_blocking(Client& client, const std::string& name, const Pressure& pressure, bool nowait) {
  LockAnswer answer;
  const auto acquire = [&] {
    answer = or_give_up(client.lock(name));
    expect_ok(answer.status);
  };
  return by_turns(pressure, acquire, [&] {
    if (nowait) return client.unlock_nowait(*answer.lock);
    expect_ok(or_give_up(client.unlock(*answer.lock)));
  });
}

// Begins them all, without regard to how many the client can have under way.
void start_each(Client& client, std::span<const client::Operation> operations,
                std::span<client::Completion> answers) {
  std::latch left(static_cast<std::ptrdiff_t>(operations.size()));
  for (std::size_t i = 0; i < operations.size(); ++i) {
    client.start(operations[i], [&left, &answer = answers[i]](auto, const auto& told) {
      answer = or_give_up(told);
      left.count_down();
    });
  }
  left.wait();
}

Pairs run_pipelined(Client& client, const std::string& name, const Pressure& pressure,
                    bool callbacks) {
  std::vector<client::Operation> operations(pressure.batch);
  std::vector<client::Completion> answers(pressure.batch);
  for (std::size_t i = 0; i < operations.size(); ++i)
    operations[i].name_lock(0, name + "/" + std::to_string(i));
  const auto ask = [&](wire::Op op) {
    for (std::size_t i = 0; i < operations.size(); ++i) {
      operations[i].op = op;
      operations[i].token = answers[i].reply.token;
    }
    if (callbacks) {
      start_each(client, operations, answers);
    } else if (const Status asked = client.call_each(operations, answers); !asked.ok()) {
      give_up(asked.error().message);
    }
    for (const client::Completion& each : answers) {
      if (each.verdict != client::Verdict::kAnswered) give_up("driftlock: no answer");
      expect_ok(each.reply.status);
    }
  };
  return by_turns(
      pressure, [&] { ask(wire::Op::kAcquire); }, [&] { ask(wire::Op::kRelease); });
}

}  // namespace

Pairs run_library_peer(const NodeAddress& address, const Pressure& pressure,
                       const LibraryUse& use) {
  ClientOptions options;
  use_key(or_give_up(load_client_key(address.key_file, std::nullopt)), "", options.session);
  options.spin_ns = use.spin_us * kMicrosecond;
  std::optional<ClientDevice> device;
  if (!address.device.empty()) device.emplace(address);
  const auto client = or_give_up(device ? connect_port(*device->port, endpoint(address), options)
                                        : connect_udp(address_text(endpoint(address)), options));
  return in_threads(pressure, [&](std::size_t number) {
    std::optional<PollingThread<SocketPort>> beside_the_node;
    if (use.spin_us != 0) beside_the_node.emplace(kClientCpu);
    const std::string name = "library/" + std::to_string(number);
    return pressure.batch == 1 ? run_blocking(*client, name, pressure, use.nowait)
                               : run_pipelined(*client, name, pressure, use.callbacks);
  });
}

}  // namespace driftlock::bench
