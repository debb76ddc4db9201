// SimStore: the coordinator (etcd) as the nodes meet it. Itself one place, so that what is applied
// is applied at one instant and in one order; what is not ideal is the way there and back: requests
// that are lost, or applied long after their node has given up, answers that are lost, late or come
// twice, watches that lag, elections, and times at which nobody answers. One thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "src/base/random.hpp"
#include "src/cluster/coordinator.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

class SimStore {
 public:
  using Deliver =
      std::function<void(std::uint32_t node, std::uint64_t life, cluster::CoordinatorAnswer)>;
  SimStore(Events& events, Random random, std::uint32_t nodes, SimTotals& totals);

  void connect(Deliver deliver) { deliver_ = std::move(deliver); }
  // By that node, in that life of it. Its answer comes, or "not reached" after a time.
  void begin(std::uint32_t node, std::uint64_t life, const cluster::CoordinatorRequest& request);
  // A node's watch follows its life.
  void watch(std::uint32_t node, std::uint64_t life) { lives_[node] = life; }

  void begin(const Fault& fault);
  void end(const Fault& fault);
  // The returned function puts the present state back.
  [[nodiscard]] std::function<void()> snapshot() {
    return [this, saved = Saved{0, keys_, revision_}] { put_back(saved); };
  }
  // Away for so long before an earlier state answers.
  void set_outage(Nanoseconds outage_ns) { outage_ns_ = outage_ns; }
  // As EtcdCoordinator: a copy of a request after each timeout, and "not reached" only after
  // `patience_ns`.
  void be_patient(Nanoseconds patience_ns, bool has_default_timeout) {
    patience_ns_ = patience_ns;
    if (has_default_timeout) timeout_ns_ = 500 * kMillisecond;
  }
  // Called with the node whose swap of the map is held up.
  void on_swap_held(std::function<void(std::uint32_t)> held) { swap_held_ = std::move(held); }

 private:
  struct Asked {
    std::uint32_t node = 0;
    std::uint64_t life = 0;
    cluster::CoordinatorRequest request;
    std::shared_ptr<bool> is_over;  // for its node; shared by the copies of a request
    std::uint64_t history = 0;      // of the store that it was sent to
  };
  struct Saved {
    Nanoseconds from_ns = 0;
    std::map<std::string, cluster::KeyValue> keys;
    std::int64_t revision = 1;
  };

  void put_back(const Saved& saved);

  void arrive(std::uint64_t number);
  void apply(std::uint64_t number);
  void send(const Asked& asked);
  [[nodiscard]] Nanoseconds way_back(std::uint32_t node);
  void reply(const Asked& asked, const cluster::CoordinatorAnswer& answer);
  void tell_watchers(const cluster::CoordinatorRequest& request, std::int64_t revision);
  [[nodiscard]] cluster::CoordinatorAnswer answer_to(const cluster::CoordinatorRequest& request);
  [[nodiscard]] Nanoseconds way(std::uint32_t node);
  [[nodiscard]] bool strikes(FaultKind kind, std::uint32_t node);
  [[nodiscard]] bool in_force(FaultKind kind, std::uint32_t node) const;
  [[nodiscard]] bool cut(std::uint32_t node, bool back);
  void count(FaultKind kind) { ++totals_.injected[static_cast<std::size_t>(kind)]; }

  std::function<void(std::uint32_t)> swap_held_ = [](std::uint32_t) {};
  Events& events_;
  Random random_;
  SimTotals& totals_;
  Deliver deliver_;
  std::vector<std::uint64_t> lives_;
  std::vector<Fault> faults_;
  Nanoseconds base_delay_ns_;
  Nanoseconds timeout_ns_;
  Nanoseconds patience_ns_ = 0;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Asked> asked_;
  std::map<std::string, cluster::KeyValue> keys_;
  std::int64_t revision_ = 1;
  std::vector<Saved> saved_;
  Nanoseconds outage_ns_ = 0;
  Nanoseconds away_until_ns_ = kLongAgo;
  std::uint64_t history_ = 0;
};

}  // namespace driftlock::sim
