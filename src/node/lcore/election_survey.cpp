#include "src/node/lcore/election_survey.hpp"

namespace driftlock {
namespace {

// It finds each election by the session of its first waiter: sessions are far fewer than locks.
class ElectionSurvey final : public EngineTask {
 public:
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    constexpr std::uint32_t kSessionsPerTurn = 256;
    const std::uint32_t end = std::min(cursor_ + kSessionsPerTurn, engine.sessions().used());
    for (; cursor_ < end; ++cursor_) visit(engine, engine.sessions().at(cursor_));
    return cursor_ >= engine.sessions().used();
  }
  [[nodiscard]] std::uint64_t leaderless() const { return leaderless_; }

 private:
  // A kept lock, or one whose holder's lease is over, is taken without a leader.
  static bool has_leader(const Engine& engine, std::uint32_t lock) {
    const LockTable& locks = engine.locks();
    for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
      if (engine.sessions().at(locks.claim(i).session).state == SessionState::kActive) return true;
    }
    return engine.ledger().is_pool(lock);
  }

  void visit(const Engine& engine, const Session& session) {
    const LockTable& locks = engine.locks();
    std::uint32_t budget = engine.sessions().origin(session).stands_by ? 64 : 0;
    for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil && budget-- > 0;
         i = locks.next_of_session(i)) {
      const std::uint32_t lock = locks.lock_of(i);
      if (locks.first_waiter(lock) == i && engine.ranks().is_candidate(i) &&
          !has_leader(engine, lock))
        ++leaderless_;
    }
  }

  std::uint64_t leaderless_ = 0;
  std::uint32_t cursor_ = 0;
};

}  // namespace

std::uint64_t count_leaderless(const Lcores& lcores) {
  std::uint64_t count = 0;
  for (const auto& lcore : lcores) {
    if (lcore->engine->gauges().waiters.read() == 0) continue;
    ElectionSurvey survey;
    lcore->shard->ask(survey);
    count += survey.leaderless();
  }
  return count;
}

}  // namespace driftlock
