#include "src/node/findings/wait_watch.hpp"

#include <algorithm>

#include "src/base/printable.hpp"
#include "src/node/lcore/lock_look.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kLocksRead = 2000;
constexpr std::size_t kBusiestListed = 20;

class DeadlockTask final : public EngineTask {
 public:
  explicit DeadlockTask(const cluster::ListedWait& wait) : wait_(wait) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    const auto* key = reinterpret_cast<const std::uint8_t*>(wait_.key.data());
    engine.note_deadlock({wait_.namespace_id, {key, wait_.key.size()}}, wait_.waiter);
    return true;
  }

 private:
  const cluster::ListedWait& wait_;
};

}  // namespace

std::vector<PeerDesk::Errand> WaitWatch::operator()() {
  cluster_.share_waits(sum_of(lcores_, &EngineGauges::waiters) == 0 ? cluster::WaitList()
                                                                    : own_waits());
  tell_of_deadlocks();
  return {};
}

// The busiest locks, then the longest waits.
cluster::WaitList WaitWatch::own_waits() const {
  LockLook look(kLocksRead, true);
  for (const auto& lcore : lcores_) lcore->shard->ask_in_slices(look);
  const auto listed = [&](const WaitEdge& edge) -> cluster::ListedWait {
    const LockLook::Entry& lock = look.entries()[edge.lock];
    return {self_,          lock.namespace_id, lock.key_text(), lock.waiters,
            edge.waited_ms, edge.waiter,       edge.blocker};
  };
  cluster::WaitList waits;
  for (std::uint32_t i = 0; i < look.entries().size(); ++i) {
    const LockLook::Entry& lock = look.entries()[i];
    waits.push_back(listed(
        {.lock = i,
         .waited_ms =
             lock.waiter_count == 0 ? 0 : look.waiters()[lock.waiter_first].waited_us / 1000}));
  }
  waits = cluster::busiest(std::move(waits));
  waits.resize(std::min(waits.size(), kBusiestListed));
  std::vector<WaitEdge> edges = look.wait_edges_of_clients();
  std::ranges::sort(edges, std::greater(), &WaitEdge::waited_ms);
  edges.resize(std::min(edges.size(), cluster::kListedWaitsMax - waits.size()));
  std::ranges::transform(edges, std::back_inserter(waits), listed);
  return waits;
}

void WaitWatch::tell_of_deadlocks() {
  std::set<std::string> found;
  for (cluster::WaitList cycle : cluster::lasting_deadlocks(cluster_.waits())) {
    std::ranges::sort(cycle, {}, &cluster::ListedWait::key);
    std::string locks;
    for (const cluster::ListedWait& wait : cycle) {
      locks += (locks.empty() ? "" : ", ") + printable(wait.key) + " at node " +
               std::to_string(wait.node);
      if (wait.node != self_) continue;
      DeadlockTask task(wait);
      for (const auto& lcore : lcores_) lcore->shard->ask(task);
    }
    if (!logged_.contains(locks))
      log_line(LogLevel::kWarning, "deadlock: clients wait for each other's locks",
               {{"locks", locks}});
    found.insert(locks);
  }
  logged_ = std::move(found);
}

}  // namespace driftlock
