#include "src/node/lcore/queue_survey.hpp"

#include "src/base/printable.hpp"
#include "src/node/lcore/session_survey.hpp"

namespace driftlock {
namespace {

// It finds each queue by the session of its first waiter: sessions are far fewer than locks.
class QueueSurvey final : public EngineTask {
 public:
  struct SurveyedQueue {
    ShortText name;
    std::uint16_t namespace_id = 0;
    std::uint32_t waiters = 0;
    Nanoseconds expected_wait_ns = 0;
  };
  explicit QueueSurvey(const ContentionModel& model) : model_(model) {}

  [[nodiscard]] bool run(Engine& engine, const ClockReading&) override {
    constexpr std::uint32_t kSessionsPerTurn = 32;
    const std::uint32_t end = std::min(cursor_ + kSessionsPerTurn, engine.sessions().used());
    for (; cursor_ < end; ++cursor_) visit(engine, engine.sessions().at(cursor_));
    return cursor_ >= engine.sessions().used();
  }

  std::array<SurveyedQueue, QueueTrends::kLocksMax> longest;

 private:
  void visit(const Engine& engine, const Session& session) {
    const LockTable& locks = engine.locks();
    std::uint32_t budget = engine.sessions().origin(session).stands_by ? 0 : 64;
    for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil && budget-- > 0;
         i = locks.next_of_session(i)) {
      const std::uint32_t lock = locks.lock_of(i);
      if (locks.first_waiter(lock) != i) continue;
      SurveyedQueue& queue = *std::ranges::min_element(longest, {}, &SurveyedQueue::waiters);
      if (queue.waiters >= locks.waiters(lock)) continue;
      copy_name(engine, i, queue.name);
      queue.namespace_id = locks.namespace_of(lock);
      queue.waiters = locks.waiters(lock);
      const QueuePlace place =
          place_behind(locks, lock, queue.waiters, usual_permits(locks.lock(lock)), 0);
      queue.expected_wait_ns =
          model_.forecast_wait(locks.hash_of(lock), place.ahead, 0, place.turn_length);
    }
  }

  const ContentionModel& model_;
  std::uint32_t cursor_ = 0;
};

}  // namespace

std::vector<ContendedLock> survey_queues(const Lcores& lcores) {
  std::vector<ContendedLock> found;
  for (const auto& lcore : lcores) {
    if (lcore->speculator == nullptr || lcore->engine->gauges().waiters.read() == 0) continue;
    QueueSurvey survey(lcore->speculator->model());
    lcore->shard->ask(survey);
    for (const auto& each : survey.longest) {
      if (each.waiters != 0)
        found.push_back(
            {each.namespace_id, printable(each.name.view()), each.waiters, each.expected_wait_ns});
    }
  }
  return found;
}

}  // namespace driftlock
