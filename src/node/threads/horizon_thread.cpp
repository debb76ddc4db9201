#include "src/node/threads/horizon_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "src/node/log/log.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

// One write in three seconds, and after a crash a wait that much longer.
constexpr HorizonPlan::Steps kSteps{std::chrono::seconds(4), std::chrono::seconds(1)};
// A client that asks for a longer term than anybody before gets it at its next renewal.
constexpr auto kInterval = std::chrono::milliseconds(20);
constexpr auto kDiskSeenEach = std::chrono::seconds(1);
constexpr auto kWriteHangsAfter = std::chrono::seconds(2);

}  // namespace

HorizonThread::HorizonThread(Life& life, const Lcores& lcores, std::function<ClockReading()> now,
                             std::function<SteadyInstant()> needed, std::vector<Roster*> rosters)
    : life_(life),
      lcores_(lcores),
      now_(std::move(now)),
      needed_(std::move(needed)),
      steady_(life.start().record.written.steps),
      plan_(kSteps, life.start().leases, std::move(rosters)),
      on_disk_(plan_.usual()) {}

HorizonThread::~HorizonThread() {
  stop();
}

void HorizonThread::start() {
  turn();
  thread_ = std::jthread([this](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "horizon");
    run(stopping);
  });
}

void HorizonThread::stop() {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  thread_.join();
}

void HorizonThread::run(const std::stop_token& stopping) {
  while (!stopping.stop_requested()) {
    {
      std::unique_lock lock(mutex_);
      wake_.wait_for(lock, stopping, kInterval, [] { return false; });
    }
    turn();
  }
}

std::string HorizonThread::trouble() const {
  const std::lock_guard lock(mutex_);
  if (!writing_since_) return trouble_;
  const auto waited = std::chrono::duration_cast<std::chrono::seconds>(
      std::chrono::steady_clock::now() - *writing_since_);
  if (waited < kWriteHangsAfter) return trouble_;
  return "the disk of " + life_.directory() + " has not finished a write for " +
         std::to_string(waited.count()) + " s";
}

// The disk has times of day.
Status HorizonThread::write(const LeaseHorizon& horizon, const ClockReading& now, bool ended) {
  recorded_steps_ = steady_.recent();
  return life_.record_horizon(
      horizon.later_by(now.jumped_ahead_ns),
      {.earliest_ns = now.tai.earliest, .latest_ns = now.tai.latest, .steps = recorded_steps_},
      ended);
}

void HorizonThread::turn() {
  look_at_disk();
  const ClockReading reading = now_();
  if (steady_.read(reading, 0).state == ClockState::kLost) return;  // nothing is promised
  const ClockNow now(reading);
  const Duration term(lcores_.front()->engine->options().term_default_ns);
  const bool is_outdated = life_.has_unrecorded_news() || steady_.recent() != recorded_steps_;
  if (const auto due = plan_.look(now, std::max(needed_(), now.latest() + term), is_outdated))
    record(*due, reading);
}

// Without a clock the last record stands, which covers every lease.
Result<bool> HorizonThread::record_end(const LeaseHorizon& given) {
  const ClockReading reading = now_();
  if (steady_.read(reading, 0).state == ClockState::kLost) return true;
  const ClockNow now(reading);
  const LeaseHorizon last = plan_.with_earlier(given, now);
  const Status written = write(last, reading, true);
  if (!written.ok()) return written.error();
  return last.last() >= now.earliest().ns;
}

void HorizonThread::note_writing(std::optional<std::chrono::steady_clock::time_point> since) {
  const std::lock_guard lock(mutex_);
  writing_since_ = since;
}

void HorizonThread::record(const LeaseHorizon& horizon, const ClockReading& now) {
  const auto began = std::chrono::steady_clock::now();
  note_writing(began);
  const Status recorded = write(horizon, now, false);
  note_writing(std::nullopt);
  const auto took = std::chrono::steady_clock::now() - began;
  if (took >= kWriteHangsAfter) {
    log_line(LogLevel::kWarning, "the disk of the state directory is slow",
             {{"write_ms", std::to_string(took / std::chrono::milliseconds(1))}});
  }
  if (recorded.ok()) {
    plan_.written(took, [this](SteadyInstant until) {
      for (const auto& lcore : lcores_) lcore->engine->set_long_renewals(until.ns);
    });
    on_disk_.store(plan_.usual(), std::memory_order_relaxed);
  }
  if (std::exchange(has_failed_, !recorded.ok()) != recorded.ok()) return;
  log_line(has_failed_ ? LogLevel::kError : LogLevel::kInfo,
           has_failed_ ? "the lease horizon cannot be recorded on the disk"
                       : "the lease horizon is recorded again",
           {{"trouble", has_failed_ ? recorded.error().message : "none"}});
  const std::lock_guard lock(mutex_);
  trouble_ = has_failed_ ? recorded.error().message : "";
}

// A full disk does no harm to what is recorded in place. People must hear of it all the same.
void HorizonThread::look_at_disk() {
  const auto now = std::chrono::steady_clock::now();
  if (has_failed_ || now - disk_seen_at_ < kDiskSeenEach) return;
  disk_seen_at_ = now;
  const std::string found = disk_trouble(life_.directory());
  {
    const std::lock_guard lock(mutex_);
    if (found == trouble_) return;
    trouble_ = found;
  }
  log_line(found.empty() ? LogLevel::kInfo : LogLevel::kError,
           found.empty() ? "the state directory can be written again"
                         : "the state directory is in trouble",
           {{"trouble", found.empty() ? "none" : found}});
}

}  // namespace driftlock
