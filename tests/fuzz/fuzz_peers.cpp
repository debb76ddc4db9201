// Fuzz target: a node's entry for its peers, ClusterNode::received() with its PeerChannel. Two
// whole nodes form a cluster. The input is a script that lets them work, and that replays, damages
// or invents their datagrams, without the cluster's key or with it.
#include <sodium.h>

#include <deque>

#include "src/cluster/cluster_node.hpp"
#include "src/cluster/records/bytes.hpp"
#include "tests/support/memory_store.hpp"

using namespace driftlock;
using namespace driftlock::cluster;

namespace {

using Bytes = std::vector<std::uint8_t>;

struct Datagram {
  cluster::NodeId to = 0;
  Bytes sent;
  Bytes plain{};  // as its receiver has read it
};

struct Surroundings {
  Nanoseconds now_ns = 1'800'000'000 * kSecond;
  test::MemoryStore store;
  std::deque<Datagram> network;
};

EngineOptions engine_options() {
  EngineOptions options;
  options.sessions = {.sessions_max = 4, .slots_per_session = 4, .wide_sessions_max = 1};
  options.locks = {.locks_max = 8, .claims_max = 8, .long_keys_max = 2, .hash_seed = 1};
  options.clustered = options.has_standby = options.has_peers = true;
  return options;
}

ClusterNodeOptions node_options(bool encrypts) {
  return {.member = {.rebalance_after_ns = 50 * kMillisecond},
          .keys = {{{1, 2, 3, 4}}, {{5, 6, 7, 8}}},
          .encrypts = encrypts};
}

Incarnation incarnation_of(cluster::NodeId id) {
  Incarnation self;
  self.record.id = self.record.peer_port = self.record.udp_port = id;
  self.record.ipv4 = self.record.peer_ipv4 = self.record.incarnation = 1;
  self.identity = {id, id};
  return self;
}

class Machine final : public ClusterHost {
 public:
  Machine(cluster::NodeId id, bool encrypts, Surroundings& around)
      : around_(around),
        node_(node_options(encrypts), incarnation_of(id),
              {{&engine_, &counters_, &duties_, [this](EngineTask& task) { run(task); }}}, *this) {}

  ClusterNode& node() { return node_; }
  void turn() {
    for (const CoordinatorAnswer& answer : std::exchange(answers_, {})) node_.answered(answer);
    for (bool has_more = true; has_more;) has_more = node_.step();
  }

  [[nodiscard]] ClockReading now() const override {
    ClockReading reading;
    reading.tai = Interval::around(around_.now_ns, kMicrosecond);
    reading.estimate_ns = around_.now_ns;
    reading.state = ClockState::kSync;
    return reading;
  }
  [[nodiscard]] Nanoseconds uptime() const override { return around_.now_ns; }
  void send(const Endpoint& to, Bytes datagram) override {
    around_.network.push_back({to.udp_port, std::move(datagram)});
  }
  void ask_coordinator(const CoordinatorRequest& request) override {
    answers_.push_back(around_.store.apply(request));
  }
  void log(const Note& /*note*/) override {}
  [[nodiscard]] Nanoseconds disk_horizon() const override { return around_.now_ns + 60 * kSecond; }
  [[nodiscard]] ClockVerdict judge_clock(bool /*owns_slots*/) override { return {}; }
  void gossip_with(const PeerList& /*peers*/) override {}

 private:
  void run(EngineTask& task) {
    for (bool is_done = false; !is_done;) is_done = task.run(engine_, now());
  }

  Surroundings& around_;
  const Keyring keyring_{{{1, "client", {}}}};
  std::unique_ptr<Duties> duties_;
  Engine engine_{engine_options(), keyring_, std::pmr::new_delete_resource()};
  FastPathCounters counters_;
  std::vector<CoordinatorAnswer> answers_;
  ClusterNode node_;
};

class TwoNodes {
 public:
  explicit TwoNodes(std::uint8_t encrypting)
      : first_(1, (encrypting & 1U) != 0, around_), second_(2, (encrypting & 2U) != 0, around_) {
    for (int turns = 0; fresh_.size() < 4; ++turns) {
      DRIFTLOCK_ASSERT(turns < 100);
      turn();
    }
  }

  void act(Reader& script) {
    const auto action = script.get<std::uint8_t>() % 5;
    if (action == 0) return turn();
    Datagram chosen = fresh_[fresh_.size() - 1 - script.get<std::uint8_t>() % fresh_.size()];
    if (action == 1) {
      DRIFTLOCK_ASSERT(deliver(chosen) != Arrival::kFresh);
    } else if (action == 2) {
      const Bytes genuine = chosen.sent;
      overwrite(chosen.sent, script);
      DRIFTLOCK_ASSERT(chosen.sent == genuine || deliver(chosen) == Arrival::kForged);
    } else if (action == 3) {
      chosen.sent.assign(script.get<std::uint16_t>() % wire::kDatagramBytesMax + 1, 0);
      overwrite(chosen.sent, script);
      DRIFTLOCK_ASSERT(deliver(chosen) != Arrival::kFresh);
    } else {
      overwrite(chosen.plain, script);
      (chosen.to == 1 ? second_ : first_).node().send(chosen.to, chosen.plain);
    }
  }

  void turn() {
    around_.now_ns += 20 * kMillisecond;
    for (Datagram& each : std::exchange(around_.network, {})) {
      if (deliver(each) == Arrival::kFresh) fresh_.push_back(std::move(each));
    }
    first_.turn();
    second_.turn();
  }

 private:
  static void overwrite(Bytes& bytes, Reader& script) {
    std::size_t at = script.get<std::uint16_t>();
    for (auto left = script.get<std::uint8_t>(); left > 0; --left)
      bytes[at++ % bytes.size()] = script.get<std::uint8_t>();
  }

  Arrival deliver(Datagram& datagram) {
    datagram.plain = datagram.sent;
    const Endpoint from = incarnation_of(datagram.to == 1 ? 2 : 1).record.peer_endpoint();
    return (datagram.to == 1 ? first_ : second_).node().received(datagram.plain, from);
  }

  Surroundings around_;
  Machine first_;
  Machine second_;
  std::vector<Datagram> fresh_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  DRIFTLOCK_ASSERT(sodium_init() >= 0);
  Reader script({reinterpret_cast<const char*>(data), size});
  const auto nodes = std::make_unique<TwoNodes>(script.get<std::uint8_t>());
  for (int steps = 0; steps < 64 && script.left() != 0; ++steps) nodes->act(script);
  nodes->turn();
  return 0;
}
