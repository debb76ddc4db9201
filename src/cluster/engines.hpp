// Engines: the node's lock engines as the cluster thread drives them, one for each lcore. It keeps
// the duties that they read, and goes through their tables in slices, so that the thread is never
// kept from renewing its lease. Owned by the ClusterNode.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "src/cluster/engine_tasks.hpp"
#include "src/cluster/member/member.hpp"
#include "src/datapath/fast_path.hpp"

namespace driftlock::cluster {

struct EngineAccess {
  Engine* engine = nullptr;  // only its atomics and gauges, except in a task
  const FastPathCounters* counters = nullptr;
  // Must outlive the lcore's thread, which reads them.
  std::unique_ptr<Duties>* duties = nullptr;
  std::function<void(EngineTask&)> run;  // on the lcore; returns when the task is done
};

class Engines {
 public:
  Engines(std::vector<EngineAccess> lcores, const Slicing& slicing);

  [[nodiscard]] const std::vector<EngineAccess>& all() const { return lcores_; }
  [[nodiscard]] std::vector<Roster*> rosters() const;
  [[nodiscard]] Nanoseconds lease_end_wanted() const;
  [[nodiscard]] std::uint64_t sum(Counter EngineGauges::*gauge) const;
  void set_serve_until(Nanoseconds until_ns, Nanoseconds jumped_ns) const;
  void set_service(std::uint64_t service) const;
  void set_lease_horizon(Nanoseconds horizon_tai_ns) const;
  void run_on_all(EngineTask& task) const;

  // Also starts freeing the locks in other owners' slots, and notifying clients of the map.
  // `has_kept`: the slots that the node gains must wait for their kept locks.
  void set_duties(const Member& member, bool has_kept);
  // The slots whose kept locks are still to be loaded.
  [[nodiscard]] const SlotSet& awaiting_kept() const { return awaiting_kept_; }
  void note_loaded(const SlotSet& slots) { awaiting_kept_ &= ~slots; }
  // Begins to ask every session to renew.
  void ask_clients();
  // That client's latest entry in `times` at any lcore.
  [[nodiscard]] Nanoseconds last_of(ClientTimes EngineGauges::*times, Reporter reporter) const;
  [[nodiscard]] bool has_work() const { return sweeps() || asks(); }
  void work();
  // A task that lists every holder in that lcore's moving slots.
  [[nodiscard]] std::unique_ptr<HolderTask> list_holders(
      std::uint16_t lcore, std::vector<std::uint16_t> reclaimed) const;

 private:
  [[nodiscard]] bool sweeps() const;
  [[nodiscard]] bool asks() const;
  void sweep();
  void finish_sweep_for(const Duties& next, std::size_t lcore);

  std::vector<EngineAccess> lcores_;
  Slicing slicing_;
  std::vector<std::uint32_t> swept_;  // by lcore: the next lock
  std::vector<std::uint32_t> asked_;  // by lcore: the next session
  std::vector<SlotSet> unswept_;      // by lcore: slots that have left since the last whole sweep
  SlotSet awaiting_kept_;
};

}  // namespace driftlock::cluster
