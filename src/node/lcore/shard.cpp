#include "src/node/lcore/shard.hpp"

#include <algorithm>

#include <chrono>
#include <thread>

namespace driftlock {
namespace {

class SomeTurns final : public EngineTask {
 public:
  explicit SomeTurns(EngineTask& task) : task_(task) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    done_ = task_.run(engine, now);
    return done_ || ++turns_ % kAtOnce == 0;
  }
  [[nodiscard]] bool done() const { return done_; }

 private:
  static constexpr unsigned kAtOnce = 256;
  EngineTask& task_;
  unsigned turns_ = 0;
  bool done_ = false;
};

}  // namespace

void Shard::ask_in_slices(EngineTask& task) {
  SomeTurns slice(task);
  for (ask(slice); !slice.done(); ask(slice))
    std::this_thread::sleep_for(std::chrono::microseconds(200));
}

void PortFigures::add(const PortFigures& other) {
  received += other.received;
  sent += other.sent;
  send_drops += other.send_drops;
  receive_drops += other.receive_drops;
  no_buffer += other.no_buffer;
  stamps_out_of_range += other.stamps_out_of_range;
  neighbour_answers += other.neighbour_answers;
  hops += other.hops;
  hop_drops += other.hop_drops;
  shed_upkeep += other.shed_upkeep;
  shed_new_work += other.shed_new_work;
  for (const auto& [reason, count] : other.refused) {
    const auto known =
        std::find_if(refused.begin(), refused.end(),
                     [&reason = reason](const auto& each) { return each.first == reason; });
    if (known == refused.end()) {
      refused.emplace_back(reason, count);
    } else {
      known->second += count;
    }
  }
}

}  // namespace driftlock
