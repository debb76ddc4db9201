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
constexpr HorizonPlan::Steps kSteps{
    .ahead_ns = 4 * kSecond, .least_ns = 1 * kSecond, .worth_ns = 3 * kSecond};
// A client that asks for a longer term than anybody before gets it at its next renewal.
constexpr auto kInterval = std::chrono::milliseconds(20);
constexpr auto kDiskSeenEach = std::chrono::seconds(1);
constexpr auto kWriteHangsAfter = std::chrono::seconds(2);

}  // namespace

HorizonThread::HorizonThread(Life& life, const Lcores& lcores, std::function<ClockReading()> now,
                             std::function<void(const LeaseHorizon&)> publish,
                             std::function<Nanoseconds()> of_peers)
    : life_(life),
      lcores_(lcores),
      now_(std::move(now)),
      publish_(std::move(publish)),
      of_peers_(std::move(of_peers)),
      falls_(!of_peers_),
      steady_(life.steps_before()),
      plan_(kSteps, life.leases_before(), falls_) {
  publish_(published_);
}

HorizonThread::~HorizonThread() {
  stop();
}

void HorizonThread::start() {
  if (falls_ && life_.may_have_stood_by()) {
    silent_until_ = std::chrono::steady_clock::now() + std::chrono::nanoseconds(Life::kStandbyNs);
  }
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
         std::to_string(waited.count()) + " s: leases cannot be extended";
}

ClockReading HorizonThread::read_clock() {
  return falls_ ? now_() : steady_.read(now_(), 0);
}

// The disk has times of day.
Status HorizonThread::write(const LeaseHorizon& horizon, const ClockReading& now, bool ended) {
  const Interval time = cluster::later_by(now, steady_.jumped()).tai;
  recorded_steps_ = steady_.recent();
  if (!falls_) life_.note_clock(time.latest, recorded_steps_);
  return life_.record_horizon(horizon.later_by(steady_.jumped()), time.earliest, ended);
}

void HorizonThread::turn() {
  look_at_disk();
  const ClockReading now = read_clock();
  if (now.state == ClockState::kLost) return;  // nothing is promised
  if (std::chrono::steady_clock::now() < silent_until_) return;
  const EngineOptions& options = lcores_.front()->engine->options();
  if (std::exchange(clock_in_doubt_, false) && options.clock_in_doubt) {
    const Nanoseconds ahead_ns = life_.clock_set_ahead(now, options.term_max_ns + 5 * kSecond);
    for (const auto& lcore : lcores_)
      lcore->engine->set_clock_ahead(ahead_ns - now.jumped_ahead_ns);
    plan_ = HorizonPlan(kSteps, life_.leases_before().later_by(ahead_ns), falls_);
  }
  const std::uint64_t surveys = lease_surveys(lcores_);
  if (falls_) plan_.follow_clock(now.jumped_ahead_ns, surveys);
  if (plan_.awaits_survey(surveys)) return publish();
  LeaseHorizon needed = falls_ ? leases_needed(lcores_)
                               : LeaseHorizon(std::max(lease_end_wanted(lcores_), of_peers_()));
  needed.raise_all(saturating_add(now.tai.latest, options.term_default_ns));
  const std::optional<LeaseHorizon> due = plan_.look(needed, surveys);
  if (standing_by_ && plan_.on_disk().of_all() < now.tai.latest + Life::kStandbyNs * 3 / 4) {
    LeaseHorizon next = needed.later_by(kSteps.ahead_ns);
    next.raise(plan_.on_disk());
    record(next, now);
  } else if (!standing_by_ &&
             (due || life_.has_unrecorded_news() || steady_.recent() != recorded_steps_)) {
    record(due ? *due : plan_.on_disk(), now);
  } else {
    publish();
  }
}

void HorizonThread::note_writing(std::optional<std::chrono::steady_clock::time_point> since) {
  const std::lock_guard lock(mutex_);
  writing_since_ = since;
}

void HorizonThread::publish() {
  if (plan_.promised() != published_) {
    published_ = plan_.promised();
    publish_(published_);
  }
  for (const auto& lcore : lcores_) lcore->engine->date_lease_horizon(plan_.jumped());
}

void HorizonThread::record(const LeaseHorizon& horizon, const ClockReading& now) {
  const auto began = std::chrono::steady_clock::now();
  note_writing(began);
  const Status recorded = write(horizon, now, false);
  note_writing(std::nullopt);
  if (const auto took = std::chrono::steady_clock::now() - began; took >= kWriteHangsAfter) {
    log_line(LogLevel::kWarning, "the disk of the state directory is slow",
             {{"write_ms", std::to_string(took / std::chrono::milliseconds(1))}});
  }
  const bool failed_before = std::exchange(standing_by_, !recorded.ok());
  if (recorded.ok()) {
    plan_.written(horizon);
  } else if (falls_) {
    // What is on the disk already holds, too.
    LeaseHorizon near = plan_.on_disk();
    near.raise_all(std::min(horizon.of_all(), now.tai.earliest + Life::kStandbyNs));
    if (near != plan_.on_disk() && life_.record_standby(near.of_all(), now.tai.earliest).ok())
      plan_.written(near);
  }
  publish();
  if (standing_by_ == failed_before) return;
  log_line(standing_by_ ? LogLevel::kError : LogLevel::kInfo,
           standing_by_ ? "the lease horizon cannot be recorded on the disk"
                        : "the lease horizon is recorded again",
           {{"trouble", standing_by_ ? recorded.error().message : "none"}});
  const std::lock_guard lock(mutex_);
  trouble_ = standing_by_ ? recorded.error().message : "";
}

// A full disk does no harm to what is recorded in place. People must hear of it all the same.
void HorizonThread::look_at_disk() {
  const auto now = std::chrono::steady_clock::now();
  if (standing_by_ || now - disk_seen_at_ < kDiskSeenEach) return;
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
