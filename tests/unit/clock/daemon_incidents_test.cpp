// Generated incidents of a machine's time daemons, through the real adapters, SourceList and
// ClockModel. INCIDENT_FIRST and INCIDENT_SEEDS choose the seeds; INCIDENT_TRACE prints each
// sample.
//
// The assumptions are those of docs/guarantees.md: grandmasters and servers are right, or else one
// of two is wrong by more than both errors, and the node has both until it can notice that.
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>

#include "src/clock/clock_model.hpp"
#include "tests/unit/clock/model_machine.hpp"

namespace driftlock::test {
namespace daemon_incidents_test {

constexpr Nanoseconds kIntervalNs = 100 * kMillisecond;

struct ModelNode {
  std::unique_ptr<SourceList> sources;
  ClockModel model{{}};
  std::string trouble{};

  ClockReading turn(ModelMachine& machine) {
    const Result<ClockSample> sample = sources->sample();
    trouble = sample.ok() ? "" : sample.error().message;
    if (sample.ok()) model.update(sample.value());
    if (!sample.ok()) model.missed(machine.ticks());
    if (!sample.ok() && trouble.empty()) ADD_FAILURE() << "a missed sample has no cause";
    return read_clock(model.hard_snapshot(), machine.ticks());
  }
  [[nodiscard]] bool has_all_sources() const {
    return std::ranges::all_of(sources->states(),
                               [](const SourceState& each) { return each.trouble.empty(); });
  }
};

// The two halves of Arrangement.
enum class Keepers { kKnown, kSuspect };

class Incidents {
 public:
  explicit Incidents(std::uint64_t seed, Keepers keepers = Keepers::kKnown)
      : keepers_(keepers), random_(seed) {}

  void run() {
    pass(30 * kSecond);
    has_begun_ = true;
    for (int incident = 0; incident < 6 && !testing::Test::HasFailure(); ++incident) {
      happen();
      pass(random_.spread(kIntervalNs, 20 * kSecond));
    }
    mend();
    lost_at_s_ = elapsed_s();
    for (int i = 0; i < 3000 && !has_recovered(); ++i) pass(kSecond);
    EXPECT_TRUE(has_recovered()) << node_.trouble << node_.sources->evidence().contradiction
                                 << story_;
  }

 private:
  Arrangement some_arrangement() {
    constexpr auto kKnown = static_cast<std::size_t>(Arrangement::kKernelByNtpdRs);
    return static_cast<Arrangement>(
        keepers_ == Keepers::kKnown ? random_.below(kKnown)
                                    : kKnown + random_.below(kArrangementNames.size() - kKnown));
  }
  [[nodiscard]] bool is_well() const {
    return node_.model.state() == ClockState::kSync && node_.sources->states()[0].trouble.empty() &&
           node_.sources->evidence().contradiction.empty();
  }
  // A silent keeper's usual slews must not make the clock LOST again and again.
  [[nodiscard]] bool has_recovered() const {
    return is_well() && (keepers_ == Keepers::kKnown || elapsed_s() - lost_at_s_ > 30.0);
  }
  [[nodiscard]] double hidden_ns() const {
    return 8 * (machine_.master.delay_ns + machine_.server.delay_ns);
  }
  double some_step_ns(double least_ns, Nanoseconds most_ns) {
    const Nanoseconds size_ns =
        random_.chance(0.2) ? kTaiLessUtcNs : random_.spread(std::llround(least_ns), most_ns);
    return static_cast<double>(random_.chance(0.5) ? size_ns : -size_ns);
  }

  template <typename Daemon>
  void disturb(std::optional<Daemon>& daemon, const std::string& name) {
    if (!daemon) return;
    if (daemon->state == DaemonState::kRuns) {
      daemon->state = random_.chance(0.5) ? DaemonState::kHangs : DaemonState::kDead;
      return tell(name + " stops");
    }
    revive(daemon);
    tell(name + " runs again");
  }
  template <typename Daemon>
  static void revive(std::optional<Daemon>& daemon) {
    if (daemon && daemon->state == DaemonState::kDead) daemon->restart();
    if (daemon) daemon->state = DaemonState::kRuns;
  }
  void toggle(bool& is_heard, const std::string& name) {
    is_heard = !is_heard;
    tell(name + (is_heard ? " heard again" : " no longer heard"));
  }

  void happen() {
    switch (random_.below(12)) {
      case 0:
        return disturb(machine_.ptp4l_model, "ptp4l");
      case 1:
        disturb(machine_.phc2sys_model, "phc2sys");
        disturb(machine_.silent_model, "the silent keeper");
        return disturb(machine_.chronyd_model, "chronyd");
      case 2:
        return toggle(machine_.master.is_heard, "the grandmaster is");
      case 3:
        return toggle(machine_.server.is_heard, "the server is");
      case 4:
        if (machine_.ptp4l_model) toggle(machine_.ptp4l_model->hears_syncs, "Syncs are");
        return;
      case 5:
        if (machine_.ptp4l_model) machine_.ptp4l_model->change_master();
        return tell("another grandmaster wins");
      case 6:
        alone_.reset();
        return set(machine_.kernel, "somebody sets the kernel's clock by");
      case 7:
        if (!has_two_origins_) alone_.reset();  // the copy goes wrong too
        return set(machine_.phc, "the driver resets the PHC by");
      case 8:
        return pause_node();
      default:
        return keepers_ == Keepers::kKnown ? go_wrong() : drift();
    }
  }

  // An assumed error, or a copy, becomes false only slowly.
  void drift() {
    if (!machine_.ptp4l_model || machine_.ptp4l_measures()) return provoke_slew();
    // A crystal changes slowly, so only a PHC that runs free gathers such a difference.
    if (machine_.master.is_heard) toggle(machine_.master.is_heard, "the grandmaster is");
    pass(10 * kSecond);
    machine_.phc.drift_ppb = phc_drift_ppb_ + 20e3 * random_.both_ways();
    tell("the PHC's oscillator has another rate");
    pass(random_.spread(10 * kSecond, 60 * kSecond));
  }

  void provoke_slew() {
    const double by_ns = 10e6 * random_.both_ways();
    machine_.kernel.step(by_ns);
    tell("somebody sets the kernel's clock by", by_ns);
    if (!random_.chance(0.05)) return;
    pass(random_.spread(4 * kSecond, 64 * kSecond));
    disturb(machine_.silent_model, "the silent keeper");
    pass(random_.spread(500 * kSecond, 2000 * kSecond));
  }

  void set(ModelClock& clock, const std::string& words) {
    const double by_ns = some_step_ns(1e6, 5 * kSecond);
    clock.step(by_ns);
    tell(words, by_ns);
  }
  void pause_node() {
    const Nanoseconds span_ns = random_.spread(kSecond, 100 * kSecond);
    tell("the node pauses for", static_cast<double>(span_ns));
    for (Nanoseconds left_ns = span_ns; left_ns > 0; left_ns -= kIntervalNs)
      machine_.run(kIntervalNs);
  }

  // The node has both sources until it can have noticed.
  void go_wrong() {
    if (!has_two_origins_ || !has_both()) return;
    alone_.reset();
    wrong_.off_ns = wrong_.off_ns != 0.0 ? 0.0 : some_step_ns(hidden_ns(), 5 * kSecond);
    tell(&wrong_ == &machine_.master ? "the grandmaster is off by" : "the server is off by",
         wrong_.off_ns);
    pass(std::llround((2 * machine_.chronyd_model->poll_s() + 30) * 1e9));
  }
  [[nodiscard]] bool has_both() const {
    const auto is_tight = [this](const SourceState& each) {
      return static_cast<double>(each.error_ns) < hidden_ns() / 4;
    };
    return machine_.master.is_heard && machine_.server.is_heard &&
           machine_.ptp4l_model->hears_syncs && machine_.ptp4l_model->state == DaemonState::kRuns &&
           machine_.chronyd_model->state == DaemonState::kRuns &&
           machine_.chronyd_model->upstream().since_sample_s <= machine_.chronyd_model->poll_s() &&
           (wrong_.off_ns != 0.0 ||
            (node_.has_all_sources() && std::ranges::all_of(node_.sources->states(), is_tight)));
  }

  void mend() {
    tell("all is mended");
    wrong_.off_ns = 0.0;
    machine_.master.is_heard = machine_.server.is_heard = true;
    if (machine_.ptp4l_model) machine_.ptp4l_model->hears_syncs = true;
    revive(machine_.ptp4l_model);
    revive(machine_.phc2sys_model);
    revive(machine_.chronyd_model);
    revive(machine_.silent_model);
  }

  void pass(Nanoseconds span_ns) {
    for (; span_ns > 0 && !testing::Test::HasFailure(); span_ns -= kIntervalNs) {
      machine_.run(kIntervalNs);
      const ClockReading now = node_.turn(machine_);
      if (is_traced_) trace(now);
      const ClockReading alone = alone_ ? alone_->turn(machine_) : now;
      if (now.state == ClockState::kLost && alone.state != ClockState::kLost && has_begun_)
        ADD_FAILURE() << "at " << elapsed_s()
                      << " s only the second source makes it LOST; alone, the half width is "
                      << alone.tai.half_width() << " ns" << story_;
      if (now.state == ClockState::kLost) lost_at_s_ = elapsed_s();
      if (now.state == ClockState::kLost || now.tai.contains(machine_.true_tai())) continue;
      ADD_FAILURE() << "at " << elapsed_s() << " s the bound is "
                    << now.tai.earliest - machine_.true_tai() << " to "
                    << now.tai.latest - machine_.true_tai() << " ns" << story_;
    }
  }

  [[nodiscard]] double elapsed_s() const {
    return static_cast<double>(machine_.true_tai() - began_ns_) * 1e-9;
  }
  void tell(const std::string& what, double size_ns = 0.0) {
    story_ += "\n  " + std::to_string(elapsed_s()) + ": " + what +
              (size_ns == 0.0 ? "" : " " + std::to_string(size_ns * 1e-9) + " s");
  }
  void trace(const ClockReading& now) const {
    std::cout << elapsed_s() << " " << to_string(now.state) << " "
              << now.tai.earliest - machine_.true_tai() << " "
              << now.tai.latest - machine_.true_tai() << " kernel " << machine_.kernel.off_ns
              << " phc " << machine_.phc.off_ns;
    for (const SourceState& each : node_.sources->states())
      std::cout << " | " << each.error_ns << " " << each.trouble.substr(0, 60);
    std::cout << "\n";
  }

  const Keepers keepers_;
  Random random_;
  ModelMachine machine_{some_arrangement(), random_};
  const double phc_drift_ppb_ = machine_.phc.drift_ppb;
  const bool has_two_origins_ =
      machine_.is_one_of({Arrangement::kPhcBesideChronyd, Arrangement::kMeasuredBesideChronyd});
  TimeOrigin& wrong_ = random_.chance(0.5) ? machine_.master : machine_.server;
  ModelNode node_{machine_.open_sources(true)};
  // The same node without its second source, for as long as nobody disturbs a source's time.
  std::unique_ptr<ModelNode> alone_ =
      node_.sources->states().size() == 2
          ? std::make_unique<ModelNode>(ModelNode{machine_.open_sources(false)})
          : nullptr;
  bool has_begun_ = false;
  double lost_at_s_ = 0.0;
  const Nanoseconds began_ns_ = machine_.true_tai();
  const bool is_traced_ = std::getenv("INCIDENT_TRACE") != nullptr;
  std::string story_ =
      std::string("\n") + kArrangementNames.at(static_cast<std::size_t>(machine_.arrangement));
};

std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

void run_seeds(Keepers keepers) {
  const std::uint64_t first = number_in("INCIDENT_FIRST", 1);
  const std::uint64_t end = first + number_in("INCIDENT_SEEDS", 300);
  for (std::uint64_t seed = first; seed < end && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("INCIDENT_FIRST=" + std::to_string(seed));
    Incidents(seed, keepers).run();
  }
}

TEST(DaemonIncidents, TheBoundContainsTheTrueTime) {
  run_seeds(Keepers::kKnown);
}

TEST(DaemonIncidents, SilentKeepersAndCopiesGiveNoFalseBound) {
  run_seeds(Keepers::kSuspect);
}

// As ntpd-rs does: it tells the kernel its root delay, and nothing of the offset that it slews
// away.
TEST(DaemonIncidents, AnUnknownDaemonGivesNoNarrowBound) {
  Random random(1);
  ModelMachine machine(Arrangement::kKernelByChronyd, random);
  machine.chronyd_model.reset();
  machine.kernel.off_ns = 9e6;
  machine.kernel.steering_ppb = -machine.kernel.drift_ppb - 200e3;
  ModelNode node{machine.open_sources(true)};
  for (int turn = 0; turn < 400; ++turn) {
    if (turn % 40 == 0) machine.kernel.state_error(1.5e6, 1e5, true);
    machine.run(kIntervalNs);
    const ClockReading now = node.turn(machine);
    ASSERT_TRUE(now.state == ClockState::kLost || now.tai.contains(machine.true_tai())) << turn;
  }
  EXPECT_EQ(node.model.state(), ClockState::kSync) << node.trouble;
}

TEST(DaemonIncidents, NtpdRsDiesWhileItSlews) {
  Random random(1);
  ModelMachine machine(Arrangement::kKernelByNtpdRs, random);
  machine.silent_model.emplace(SilentKeeperModel::Settings{}, machine.kernel, machine.server,
                               random);
  ModelNode node{machine.open_sources(true)};
  for (int second = 0; second < 1500; ++second) {
    if (second == 100)
      machine.kernel.step(9e6 + machine.server.delay_ns / 5 - machine.kernel.off_ns);
    if (second == 120) machine.silent_model->state = DaemonState::kDead;
    machine.run(kSecond);
    const ClockReading now = node.turn(machine);
    ASSERT_TRUE(now.state == ClockState::kLost || now.tai.contains(machine.true_tai())) << second;
    ASSERT_TRUE(now.state != ClockState::kLost || second < 30 || second > 500) << second;
  }
  EXPECT_LT(machine.kernel.off_ns, -250e6);
}

TEST(DaemonIncidents, NtpdRsServesAtItsLongestPoll) {
  Random random(2);
  ModelMachine machine(Arrangement::kKernelByNtpdRs, random);
  machine.kernel.drift_ppb = 80e3;
  machine.silent_model.emplace(SilentKeeperModel::Settings{.poll_s = 1024.0}, machine.kernel,
                               machine.server, random);
  ModelNode node{machine.open_sources(true)};
  for (int second = 0; second < 5000; ++second) {
    machine.run(kSecond);
    const ClockReading now = node.turn(machine);
    ASSERT_TRUE(second < 100 ||
                (now.state != ClockState::kLost && now.tai.contains(machine.true_tai())))
        << second << node.trouble;
  }
}

TEST(DaemonIncidents, AHoldoverAfterUnprovenSamplesKeepsTheLearnedRate) {
  Incidents(134202279, Keepers::kSuspect).run();
}

TEST(DaemonIncidents, AForecastFromADriftingSourceDelaysNoRecovery) {
  Incidents(135005781, Keepers::kSuspect).run();
}

TEST(DaemonIncidents, RoughSamplesEndNoDispute) {
  Incidents(280100849).run();
  Incidents(280101347).run();
}

TEST(DaemonIncidents, AServoSwingsAfterAStepThatTheNodeHasMissed) {
  Incidents(280108596).run();
}

TEST(DaemonIncidents, ACopyIsSetTogetherWithItsPhc) {
  Incidents(280203902).run();
}

TEST(DaemonIncidents, AWideSampleEndsNoHoldover) {
  Incidents(280310356).run();
}

TEST(DaemonIncidents, AMisledDaemonHasSilencedTheOtherSource) {
  Incidents(280858639).run();
}

TEST(DaemonIncidents, AGrandmasterStepsByALittleMoreThanASyncCanBeHeldUp) {
  Incidents(310053776).run();
}

}  // namespace daemon_incidents_test
}  // namespace driftlock::test
