// SimNode: the node as its daemon wires it: the Engine and the FastPath, over a simulated port and
// clock, on a SimMachine. A crash forgets everything
// else. One thread.
#pragma once

#include <deque>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <vector>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/steady_time.hpp"
#include "src/datapath/backlog.hpp"
#include "src/datapath/fast_path.hpp"
#include "src/lock/engine.hpp"
#include "src/lock/failover/horizon_plan.hpp"
#include "tests/sim/simulator/clocks.hpp"
#include "tests/sim/simulator/machine.hpp"
#include "tests/sim/simulator/monitor.hpp"
#include "tests/sim/simulator/network.hpp"
#include "tests/sim/simulator/predictor.hpp"

namespace driftlock::sim {

// The node's end of the network: what has arrived, and a pool of buffers.
class SimPort {
 public:
  struct Buffer {
    std::array<std::uint8_t, wire::kDatagramBytesMax> bytes{};
    std::vector<std::uint8_t> request;  // as it arrived
    std::uint32_t client = 0;
    bool tampered = false;
  };
  struct Arrival {
    Packet packet;
    std::uint64_t ticks = 0;
  };

  std::size_t receive(std::span<Datagram> out);
  bool allocate(Datagram& out);
  void send(std::span<Datagram> datagrams);
  void release(Datagram& datagram);

  // The rest is the simulator's.
  void arrive(Packet packet, std::uint64_t ticks);
  void forget() { arrivals_.clear(); }
  [[nodiscard]] bool waiting() const { return !arrivals_.empty(); }

  struct Sent {
    Packet packet;
    std::vector<std::uint8_t> request;
    bool request_tampered = false;
  };
  std::vector<Sent> sent;

 private:
  static constexpr std::size_t kQueueMax = 512;
  std::deque<Arrival> arrivals_;
  std::vector<std::unique_ptr<Buffer>> free_;
};

inline constexpr Nanoseconds kLockDelayMaxNs = 1500 * kMillisecond;

struct NodePlan {
  std::uint32_t index = 0;
  bool clustered = false;  // one of several
  EngineOptions engine;
  Keyring keyring{{}};
  double drift = 0;
  Nanoseconds half_width_ns = kMicrosecond;
  Nanoseconds horizon_step_ns = 3 * kSecond;
  Nanoseconds poll_ns = 2 * kMillisecond;
  PredictionMode predict = PredictionMode::kOff;
  bool is_new_service = true;  // by its option; otherwise tokens begin at the time of day
  bool early_stamps = false;
  bool switches_over = false;
};

class SimNode {
 public:
  using Fast = FastPath<Backlog<SimPort>, NodeTime, SimPredictor>;
  SimNode(Events& events, Network& network, Monitor& monitor, const NodePlan& plan, Random random);
  ~SimNode();

  // A start has two steps, since a single node's roster needs the epoch.
  void decide_start();
  void start(RosterCopy* roster_copy = nullptr);
  void crash();
  void arrive(Packet packet);
  void publish_clock();
  void freeze(Nanoseconds until_ns);
  // No more wanton acts: what is promised is kept, and settles.
  void give_no_wanton_orders() { predictor_.calm_down(); }
  void calm_down() {
    advances_ = false;
    predictor_.calm_down();
  }
  // A lease past this is a violation. At a single node it is the fallback horizon.
  void expect_horizon(Nanoseconds horizon_tai_ns) { horizon_cap_ns_ = horizon_tai_ns; }
  void need_horizon(Nanoseconds of_peers_ns) { horizon_of_peers_ns_ = of_peers_ns; }
  // No write to its disk finishes before then.
  void stall_disk(Nanoseconds until_ns) { disk_stalls_ns_ = std::max(disk_stalls_ns_, until_ns); }
  // Every write to its disk fails until then.
  void fail_disk(Nanoseconds until_ns) { disk_fails_ns_ = std::max(disk_fails_ns_, until_ns); }
  [[nodiscard]] bool disk_fails() const { return events_.now_ns() < disk_fails_ns_; }
  [[nodiscard]] Nanoseconds disk_stalls_for() const {
    return std::max<Nanoseconds>(0, disk_stalls_ns_ - events_.now_ns());
  }
  [[nodiscard]] bool up() const { return engine_ != nullptr; }
  [[nodiscard]] Nanoseconds frozen_until() const { return frozen_until_ns_; }
  [[nodiscard]] bool frozen() const { return events_.now_ns() < frozen_until_ns_; }
  [[nodiscard]] const Engine* engine() const { return engine_.get(); }
  [[nodiscard]] Engine* engine() { return engine_.get(); }
  [[nodiscard]] Nanoseconds steps_ns() const { return seen_off_ns_; }
  [[nodiscard]] NodeTime& time() { return time_; }
  [[nodiscard]] ClockReading read() const { return time_.read(); }
  [[nodiscard]] const FastPathCounters& counters() const { return *counters_; }
  void wake() { plan_turn(events_.now_ns() + kMicrosecond); }
  // Called after each turn.
  void on_turn(std::function<void()> turned) { turned_ = std::move(turned); }
  [[nodiscard]] std::uint32_t epoch() const { return start_.epoch; }
  [[nodiscard]] const cluster::Start& started() const { return start_; }
  // The horizon on disk for all slots.
  [[nodiscard]] Nanoseconds disk_horizon() const { return horizon_->usual().ns; }
  [[nodiscard]] SimMachine& machine() { return machine_; }
  [[nodiscard]] UpInstant uptime() const { return machine_.uptime(ticks()); }
  void reboot() { machine_.reboot(ticks()); }
  // It is on the disk at once.
  void remember(const cluster::Remembered& past);
  // An lcore notices a step of the clock before it runs a task.
  void follow_clock();

 private:
  void turn();
  void grant_in_advance(const ClockReading& now);
  void predict(const ClockReading& now);
  void switch_over(const ClockReading& now);
  void note_holders();
  void check_holders();
  [[nodiscard]] Nanoseconds ticks() const { return static_cast<Nanoseconds>(time_.ticks()); }
  struct Written {
    cluster::RecordTime time;
    Nanoseconds jumped_ns = 0;
    LeaseHorizon horizon{};  // steady
  };
  void store(const Written& written, bool is_finished);
  [[nodiscard]] std::optional<Written> next_record();
  void finish_writing(Duration took);
  bool notice_step(const ClockReading& now);
  void look_at_horizon();
  void plan_turn(Nanoseconds when_ns);
  void flush();
  void check_open(const SimPort::Sent& sent);
  void trace(const std::string& line) const;

  Events& events_;
  Network& network_;
  Monitor& monitor_;
  NodePlan plan_;
  Random random_;
  NodeTime time_;
  SimPort port_;
  SimPredictor predictor_;
  Random advance_random_;
  bool advances_ = true;                   // where the engine tells of locks
  std::array<std::uint32_t, 4> askers_{};  // sessions that asked lately
  std::size_t asked_ = 0;
  std::unique_ptr<FastPathCounters> counters_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<Backlog<SimPort>> backlog_;
  std::unique_ptr<Fast> fast_path_;

  SimMachine machine_{plan_.index};
  cluster::Start start_;
  Nanoseconds horizon_cap_ns_ = kNever;
  Nanoseconds horizon_of_peers_ns_ = kLongAgo;
  Nanoseconds seen_off_ns_ = 0;  // the steps that the engine has counted in this life
  Nanoseconds true_off_ns_ = 0;  // by how much its clock was off then, which it does not know
  Written written_;
  std::optional<Written> writing_;
  cluster::SteadyTime steady_{{}};
  std::optional<HorizonPlan> horizon_;
  std::set<Mac> opens_;  // that have begun a session
  std::set<std::uint64_t> sessions_;
  Nanoseconds disk_fails_ns_ = 0;
  Nanoseconds disk_stalls_ns_ = 0;
  bool held_back_ = false;  // stopped before sending
  std::function<void()> turned_ = [] {};
  std::uint64_t life_ = 0;
  Nanoseconds next_turn_ns_ = kNever;
  Nanoseconds frozen_until_ns_ = kLongAgo;
};

}  // namespace driftlock::sim
