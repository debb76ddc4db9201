// A client among several nodes, for its unit tests: real engines, whose duties the test writes as a
// cluster thread would; one thread, virtual time.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "src/client/routing/cluster_core.hpp"
#include "tests/unit/datapath/fake_node.hpp"

namespace driftlock::test {

using client::ClusterCore;
using client::Completion;
using client::HolderState;
using client::Operation;

inline constexpr std::size_t kNodes = 3;
inline constexpr Nanoseconds kTai = 1'700'000'000 * kSecond;
inline const SecretKey kKey{{11, 22, 33, 44}};

inline Endpoint endpoint(std::size_t node) {
  return {static_cast<std::uint32_t>(0x0A000001 + node), 4780, {}};
}
inline std::uint64_t word(std::size_t node) {
  return wire::endpoint_word(endpoint(node).ipv4, 4780);
}

class ClientInCluster : public ::testing::Test {
 protected:
  struct Node {
    std::unique_ptr<Engine> engine;
    QueuePort port;
    SetClock clock;
    NoObserver observer;
    FastPathCounters counters;
    std::unique_ptr<FastPath<QueuePort, SetClock, NoObserver>> path;
    bool up = true;
    // Of its answers, by the first record: those do not arrive.
    std::function<bool(wire::Op)> unheard = [](wire::Op) { return false; };
    std::vector<std::uint8_t> last_unheard;
    Duties duties;
  };

  ClientInCluster() {
    for (std::size_t i = 0; i < kNodes; ++i) start(i, 1);
    client::SessionOptions options;
    options.client_id = 7;
    options.client_key = kKey;
    options.term_ns = kSecond;
    options.slots = 8;
    client_ =
        std::make_unique<ClusterCore>(options, SecretKey{{1, 2, 3, 4}},
                                      std::vector<Endpoint>{endpoint(0), endpoint(1), endpoint(2)});
  }

  Nanoseconds term_max_ns_ = 0;  // of nodes that start from now on

  // A node's life: it knows no session of the one before.
  void start(std::size_t index, std::uint32_t epoch, bool clustered = true,
             Nanoseconds ready_after_tai_ns = kLongAgo) {
    Node& node = nodes_[index];
    EngineOptions options;
    options.sessions = {16, 8};
    options.locks.locks_max = options.locks.claims_max = 256;
    options.clustered = clustered;
    options.ready_after_tai_ns = ready_after_tai_ns;
    options.epoch = epoch;
    if (term_max_ns_ != 0) options.term_max_ns = options.term_default_ns = term_max_ns_;
    options.ticket_key = SecretKey{{8, 8, 8, 8}};
    options.node_secret = SecretKey{{5, 6, epoch, index}};
    node.path.reset();
    node.engine = std::make_unique<Engine>(options, keyring_, std::pmr::new_delete_resource());
    node.path = std::make_unique<FastPath<QueuePort, SetClock, NoObserver>>(
        node.port, node.clock, *node.engine, node.observer, node.counters);
    node.engine->set_lease_horizon(kNever);
    node.engine->set_serve_until(kNever);
  }

  // What the map is to be from now on; told to the nodes by tell().
  void give(std::uint32_t slot, std::size_t to, std::uint32_t epoch) {
    owners_[slot] = to;
    epochs_[slot] = epoch;
    leases_until_[slot] = kTai + now_ns_ + 2 * kSecond;
  }
  void tell(std::size_t to) {
    Node& node = nodes_[to];
    node.duties.version = version_;
    node.duties.map_bytes.assign(4 + 8 * kNodes + 6 * kSlotCount, 0);
    std::uint8_t* bytes = node.duties.map_bytes.data();
    wire::store(bytes, static_cast<std::uint16_t>(kNodes));
    wire::store(bytes + 2, static_cast<std::uint16_t>(kSlotCount));
    for (std::size_t i = 0; i < kNodes; ++i) {
      wire::store(bytes + 4 + 8 * i, i == unknown_ ? std::uint64_t{0} : word(i));
    }
    for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
      const bool own = owners_[slot] == to;
      node.duties.slots[slot] = {own ? DutyState::kServed : DutyState::kForeign, false,
                                 epochs_[slot], leases_until_[slot],
                                 owners_[slot] == unknown_ ? 0 : word(owners_[slot])};
      wire::store(bytes + 4 + 8 * kNodes + std::size_t{2} * slot,
                  static_cast<std::uint16_t>(owners_[slot]));
      wire::store(bytes + 4 + 8 * kNodes + std::size_t{2} * kSlotCount + std::size_t{4} * slot,
                  epochs_[slot]);
    }
    node.engine->set_duties(&node.duties);
    for (std::uint32_t at = 0; at < node.engine->locks().locks_max();) {
      at = node.engine->drop_foreign(at, 64, {Interval::around(kTai + now_ns_, 1000)});
    }
  }
  void tell_all() {
    ++version_;
    for (std::size_t i = 0; i < kNodes; ++i) tell(i);
  }

  // What the client has to say, to where the nodes will look next.
  void send() {
    std::array<std::uint8_t, wire::kDatagramBytesMax> out;
    Endpoint to;
    while (const std::size_t bytes = client_->next_datagram(now(), out, to)) {
      Node& node = nodes_[to.ipv4 - endpoint(0).ipv4];
      if (!node.up) continue;
      node.port.arriving.push_back(
          {{0x0A0000FF, 1000, {}}, {out.begin(), out.begin() + static_cast<long>(bytes)}});
    }
  }

  void run(Nanoseconds duration_ns) {
    for (const Nanoseconds end = now_ns_ + duration_ns; now_ns_ < end;
         now_ns_ += 100 * kMicrosecond) {
      send();
      for (std::size_t i = 0; i < kNodes; ++i) turn(i);
      Completion completion;
      while (client_->next_completion(completion)) done_.push_back(completion);
      client::Event event;
      while (client_->next_event(event)) {
        if (event.kind == client::EventKind::kRevoked) ++revoked_;
      }
    }
  }

  void turn(std::size_t index) {
    Node& node = nodes_[index];
    node.clock.now_ticks = node.port.now_ticks = static_cast<std::uint64_t>(kTai + now_ns_);
    if (!node.up) return;
    node.path->poll();
    while (!node.port.sent.empty()) {
      const std::vector<std::uint8_t>& bytes = node.port.sent.front().bytes;
      const bool answers = bytes.size() >= wire::kDatagramBytesMin;  // an error has no record
      const wire::Op op =
          answers ? wire::load<wire::Reply>(wire::record(bytes.data(), 0)).op : wire::Op::kNone;
      if (!answers || !node.unheard(op)) {
        client_->receive(endpoint(index), bytes, now());
      } else {
        node.last_unheard = bytes;
      }
      node.port.sent.pop_front();
    }
  }

  [[nodiscard]] client::LocalTime now() const {
    client::LocalTime time;
    time.local_ns = now_ns_;
    time.tai_ns = kTai + now_ns_;
    return time;
  }

  static client::LockName name(int lock) { return {0, "lock" + std::to_string(lock)}; }
  static std::uint32_t slot(int lock) {
    const client::LockName named = name(lock);
    return slot_of({0, {named.bytes.data(), named.length}});
  }

  // Locks 0 to count - 1, in this order.
  void acquire(int count) {
    for (int i = 0; i < count; ++i) {
      Operation operation;
      operation.op = wire::Op::kAcquire;
      operation.name = name(i);
      operation.wait_ns = operation.patience_ns = 5 * kSecond;
      client_->submit(operation, now());
      run(20 * kMillisecond);
    }
    run(kSecond);
    ASSERT_EQ(done_.size(), static_cast<std::size_t>(count));
    for (const Completion& each : done_) ASSERT_EQ(each.reply.status, wire::Status::kOk);
  }

  // Nodes 0 and 1 share the slots, node 1 under an epoch higher by `apart`; the client has locks.
  void begin(int locks, std::uint32_t apart = 1) {
    for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
      give(slot, slot % 2, 1 + apart * (slot % 2));
    }
    for (Nanoseconds& each : leases_until_) each = kLongAgo;
    tell_all();
    client_->open(now());
    acquire(locks);
  }

  // How many of the locks acquired their owners know to be held.
  [[nodiscard]] std::size_t held_at_nodes() const {
    std::size_t held = 0;
    for (const Node& node : nodes_) {
      held += node.engine->gauges().holders.read();
    }
    return held;
  }

  Keyring keyring_{{{7, "test", kKey}}};
  std::array<Node, kNodes> nodes_;
  std::unique_ptr<ClusterCore> client_;
  Nanoseconds now_ns_ = 0;
  std::uint32_t version_ = 0;
  std::size_t unknown_ = kNodes;  // the nodes have not heard where that one is
  std::array<std::size_t, kSlotCount> owners_{};
  std::array<std::uint32_t, kSlotCount> epochs_{};
  std::array<Nanoseconds, kSlotCount> leases_until_{};
  std::vector<Completion> done_;
  int revoked_ = 0;
};

}  // namespace driftlock::test
