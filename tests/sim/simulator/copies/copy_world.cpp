#include "tests/sim/simulator/copies/copy_world.hpp"

#include <deque>

#include "tests/sim/simulator/copies/copied_program.hpp"
#include "tests/sim/simulator/single.hpp"

namespace driftlock::sim {
namespace {

constexpr Nanoseconds kCopiesRecoverNs = 60 * kSecond;
constexpr std::uint32_t kOriginal = 0;
constexpr std::uint32_t kCopy = 1;
constexpr std::uint32_t kStranger = 2;

SecretKey key_of(std::uint64_t client_id) {
  return SecretKey{{client_id, 2, 3, 4}};
}

NodePlan copies_node(Random& random) {
  NodePlan plan;
  plan.engine.sessions = {256, 8, 2};
  plan.engine.locks.locks_max = plan.engine.locks.claims_max = 128;
  plan.engine.locks.hash_seed = random.next();
  plan.engine.term_default_ns = kSecond;
  plan.engine.term_max_ns = 4 * kSecond;
  plan.keyring = Keyring({{1, "copied", key_of(1)}, {2, "stranger", key_of(2)}});
  return plan;
}

class CopyWorld {
 public:
  explicit CopyWorld(const SimOptions& options);
  Verdict run();

 private:
  void add_programs();
  void plan_fault(const Fault& fault);
  void deliver(const Packet& packet);
  void try_snapshot();
  void publish_clock();
  void check();

  const SimOptions& options_;
  Random random_;
  SimTotals totals_;
  Events events_;
  Network network_;
  Monitor monitor_{events_, totals_};
  SimNode node_{events_, network_, monitor_, copies_node(random_), Random(options_.seed, 5)};
  SimSingle single_{events_, node_, Random(options_.seed, 6)};
  std::deque<CopiedProgram> programs_;
  const bool share_address_ = random_.chance(0.5);
  bool are_parted_ = false;
};

CopyWorld::CopyWorld(const SimOptions& options)
    : options_(options),
      random_(options.seed, 1),
      events_(options.trace),
      network_(events_, Random(options.seed, 4), kStranger + 1, 1, totals_) {
  network_.connect([this](Packet packet) { node_.arrive(std::move(packet)); },
                   [this](const Packet& packet) { deliver(packet); });
  network_.delay_errors();
  single_.start();
  add_programs();
  for (const Fault& fault : plan_faults(options, kStranger + 1)) plan_fault(fault);
  events_.at(random_.spread(kMillisecond, options.duration_ns / 2), [this] { try_snapshot(); });
}

void CopyWorld::add_programs() {
  CopiedProgram::Plan plan;
  plan.keys = static_cast<std::uint32_t>(1 + random_.below(3));
  for (const std::uint32_t number : {kOriginal, kCopy, kStranger}) {
    plan.number = number;
    if (number != kCopy) {
      plan.seed = random_.next();
      plan.session.client_id = number == kOriginal ? 1 : 2;
      plan.session.client_key = key_of(plan.session.client_id);
      plan.session.term_ns = random_.spread(200 * kMillisecond, 3 * kSecond);
      plan.session.resume_within_ns = random_.chance(0.3) ? 3 * kSecond : 0;
      plan.core = number == kOriginal ? options_.core : "";
    }
    programs_.emplace_back(events_, plan, [this, number](std::vector<std::uint8_t> bytes) {
      if (number == kCopy && !are_parted_) return;
      const std::uint32_t address = number == kCopy && share_address_ ? kOriginal : number;
      network_.send({address, 0, 1000, true, false, std::move(bytes)});
    });
  }
}

// A crash makes the node answer old sessions with errors, which the network may delay.
void CopyWorld::plan_fault(const Fault& fault) {
  if (fault.kind <= FaultKind::kOneWay) {
    events_.at(fault.from_ns, [this, fault] { network_.begin(fault); });
    events_.at(fault.until_ns, [this, fault] { network_.end(fault); });
  } else if (fault.kind == FaultKind::kNodeCrash) {
    events_.at(fault.from_ns, [this] {
      if (!node_.up()) return;
      node_.crash();
      single_.crashed();
    });
    events_.at(fault.until_ns, [this] {
      if (!node_.up()) single_.start();
    });
  }
}

void CopyWorld::deliver(const Packet& packet) {
  programs_[packet.client].receive(packet);
  if (packet.client == kOriginal && (share_address_ || !are_parted_))
    programs_[kCopy].receive(packet);
}

void CopyWorld::try_snapshot() {
  if (!programs_[kOriginal].is_at_rest() || !programs_[kCopy].is_at_rest())
    return events_.after(kMillisecond, [this] { try_snapshot(); });
  events_.trace("the snapshot is taken");
  are_parted_ = true;
  const auto pause = [this] {
    return random_.chance(0.3) ? 0 : random_.spread(kMillisecond, 5 * kSecond);
  };
  const Nanoseconds pause_ns = pause();
  for (const std::uint32_t number : {kOriginal, kCopy}) {
    programs_[number].restore(static_cast<std::uint32_t>(random_.next()),
                              random_.chance(0.6) ? pause_ns : pause(), random_.chance(0.5));
  }
}

void CopyWorld::publish_clock() {
  node_.publish_clock();
  events_.after(100 * kMillisecond, [this] { publish_clock(); });
}

void CopyWorld::check() {
  for (const auto& [one, other] : {std::pair(kOriginal, kCopy), std::pair(kOriginal, kStranger),
                                   std::pair(kCopy, kStranger)}) {
    if ((are_parted_ || other == kStranger) && programs_[one].conflicts_with(programs_[other]))
      events_.violate("exclusion", "processes " + std::to_string(one) + " and " +
                                       std::to_string(other) + " hold one lock");
  }
}

Verdict CopyWorld::run() {
  publish_clock();
  events_.run_until(options_.duration_ns, [this] {
    check();
    return false;
  });
  const std::array before{programs_[kOriginal].grants(), programs_[kCopy].grants()};
  const bool do_both_work = events_.run_until(options_.duration_ns + kCopiesRecoverNs, [&] {
    check();
    return are_parted_ && programs_[kOriginal].grants() > before[0] &&
           programs_[kCopy].grants() > before[1];
  });
  if (!do_both_work) events_.violate("progress", "a copy gets no lock after all faults are over");
  totals_.simulated_ns = events_.now_ns();
  return {!events_.broken(), events_.check(), events_.message(), events_.now_ns(), 0, totals_};
}

}  // namespace

Verdict run_copy_seed(const SimOptions& options) {
  return CopyWorld(options).run();
}

}  // namespace driftlock::sim
