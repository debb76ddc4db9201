#include "tests/sim/simulator/run/run_world.hpp"

#include <deque>
#include <optional>

#include "src/job/job_control.hpp"
#include "tests/sim/simulator/events.hpp"
#include "tests/sim/simulator/run/job_model.hpp"

namespace driftlock::sim {
namespace {

using Meaning = job::Signal::Meaning;

constexpr Duration kTick{kMillisecond};
constexpr Duration kFrontRepeats{10 * kMillisecond};
// Neither process of `run` wakes later than this, unless a fault stops it.
constexpr Nanoseconds kWakesWithinNs = 4 * kMillisecond;
constexpr Duration kSlack{25 * kMillisecond};

job::Terms draw_terms(Random& random) {
  const auto within = [&random](Nanoseconds least_ns, Nanoseconds most_ns) {
    return Duration(random.spread(least_ns, most_ns));
  };
  job::Terms terms;
  terms.children = static_cast<job::Children>(random.below(3));
  terms.step_down = static_cast<job::StepDown>(random.below(3));
  terms.term = within(200 * kMillisecond, 5 * kSecond);
  if (random.chance(0.9)) terms.grace = within(10 * kMillisecond, 4 * kSecond);
  if (random.chance(0.4)) terms.resume_within = within(300 * kMillisecond, 8 * kSecond);
  terms.lease_fits_grace = !terms.resumes() && random.chance(0.5);
  if (random.chance(0.3)) terms.lock_delay = within(10 * kMillisecond, 2 * kSecond);
  if (random.chance(0.2)) {
    terms.hold_max = within(kSecond, 20 * kSecond);
    terms.hold_grace = std::min(terms.grace, terms.hold_max / 10);
  }
  return terms;
}

class RunWorld final : private job::JobHost {
 public:
  explicit RunWorld(const SimOptions& options);
  Verdict run();

 private:
  [[nodiscard]] UpInstant now() const override { return {events_.now_ns()}; }
  [[nodiscard]] job::Lease lease() const override;
  [[nodiscard]] bool has_waiters() override { return rival_waits_; }
  [[nodiscard]] bool has_processes() const override { return job_.has_processes(); }
  [[nodiscard]] bool is_front_stopped() const override { return now() < front_stopped_until_; }
  [[nodiscard]] std::uint64_t unsent_bytes() const override { return now() < sends_until_ ? 1 : 0; }
  [[nodiscard]] bool is_frozen() const override { return job_.is_frozen(); }
  [[nodiscard]] job::Freeze check_freeze() override { return job_.check_freeze(); }
  void move(const job::Deadlines& deadlines) override { deadlines_ = deadlines; }
  void freeze() override;
  void thaw(bool continues) override;
  void signal(const job::Signal& signal, bool to_group) override;
  void signal_step_down() override { job_.terminate_command(); }
  void terminate(bool spares_group) override;
  void kill() override;
  void tell(job::Notice notice) override {
    events_.trace("notice " + std::to_string(static_cast<int>(notice)));
  }

  void begin_incident();
  void begin_harm(Duration length);
  void press_ctrl_z(Duration length);
  void follow_lease();
  void run_front();
  void run_keeper();
  void check();
  void check_end();
  void expect_reason(const char* action);

  Random random_;
  Events events_;
  const Duration duration_;
  const job::Terms terms_ = draw_terms(random_);
  const Duration lease_term_ =
      terms_.lease_fits_grace ? std::max(terms_.term, terms_.notice() * 3) : terms_.term;
  JobModel job_{random_, duration_};

  // The lease, as both the client and the node see it.
  UpInstant renewed_at_{0};
  UpInstant cut_until_{0};
  bool is_lost_ = false;
  bool should_step_down_ = false;
  bool is_taken_back_ = false;
  const bool rival_waits_ = random_.chance(0.7);
  bool rival_holds_ = false;

  // The processes of `run`.
  job::Deadlines deadlines_;
  std::deque<job::Signal> signals_;
  UpInstant keeper_due_{0};
  UpInstant keeper_hangs_until_{0};
  UpInstant front_due_{0};
  UpInstant front_stopped_until_{0};
  UpInstant sends_until_{0};
  bool is_front_dead_ = false;
  bool has_front_killed_ = false;
  bool knows_command_ended_ = false;

  // For the checks.
  bool is_harmed_ = false;  // the lease, or a process of `run`, has been in trouble
  bool is_asked_to_end_ = false;
  int terminations_allowed_ = 1;
  UpInstant terminated_at_ = UpInstant::never();
  UpInstant may_run_since_ = UpInstant::never();  // although it is frozen
  UpInstant lost_since_ = UpInstant::never();
  bool is_killed_ = false;

  job::JobControl control_{terms_, terms_.hold_max, *this};
};

RunWorld::RunWorld(const SimOptions& options)
    : random_(options.seed, 1), events_(options.trace), duration_(options.duration_ns) {
  deadlines_ = control_.deadlines();
  if (random_.chance(0.1)) sends_until_ = {random_.between(0, 2 * options.duration_ns)};
  for (std::uint64_t left = random_.below(5) * options.often; left > 0; --left)
    events_.at(random_.spread(kSecond / 10, options.duration_ns / 2), [this] { begin_incident(); });
}

job::Lease RunWorld::lease() const {
  const Duration left =
      is_lost_ ? Duration() : std::max(renewed_at_ + lease_term_ - now(), Duration());
  return {left, left > lease_term_ / 2, is_lost_, should_step_down_, is_taken_back_};
}

void RunWorld::begin_incident() {
  const Duration length(random_.spread(10 * kMillisecond, 8 * kSecond));
  const std::uint64_t kind = random_.below(10);
  events_.trace("incident " + std::to_string(kind) + " for " + std::to_string(length.count()) +
                " ns");
  if (kind == 0) return press_ctrl_z(length);
  if (kind == 1) return signals_.push_back({1, Meaning::kForCommand});
  if (kind > 4) return begin_harm(length);
  is_asked_to_end_ = true;
  ++terminations_allowed_;
  should_step_down_ = should_step_down_ || kind == 2;
  is_taken_back_ = is_taken_back_ || kind == 3;
  if (kind != 4) return;
  // An outer `run` signals both processes of this one, and the terminal signals the job too.
  const bool is_terminal = random_.chance(0.3);
  if (is_terminal) job_.terminate(true, false);
  signals_.push_back({2, is_terminal ? Meaning::kInterrupt : Meaning::kTerminate, is_terminal});
  if (!is_terminal) signals_.push_back(signals_.back());
}

// One process of `run` is left to end the job.
void RunWorld::begin_harm(Duration length) {
  is_harmed_ = true;
  const bool both_run = now() >= keeper_hangs_until_ && !is_front_stopped() && !is_front_dead_;
  const std::uint64_t kind = both_run ? random_.below(7) : 3;
  if (kind == 0) keeper_hangs_until_ = now() + length;
  if (kind == 1) front_stopped_until_ = now() + length;
  if (kind == 2) is_front_dead_ = true;
  if (kind >= 3) cut_until_ = std::max(cut_until_, now() + length);
}

void RunWorld::press_ctrl_z(Duration length) {
  if (now() < keeper_hangs_until_ || is_front_stopped() || is_front_dead_) return;
  job_.set_stopped(true);
  front_stopped_until_ = now() + length;
  signals_.push_back({3, Meaning::kSuspend, true});
  events_.after(length.count(), [this] {
    job_.set_stopped(false);
    signals_.push_back({4, Meaning::kContinue});
  });
}

void RunWorld::follow_lease() {
  const UpInstant end = renewed_at_ + lease_term_;
  if (rival_waits_ && now() >= end + terms_.lock_delay && !std::exchange(rival_holds_, true))
    events_.trace("the rival has the lock");
  const bool is_heard = now() >= cut_until_;
  if (now() >= end + terms_.resume_within || (rival_holds_ && is_heard)) is_lost_ = true;
  if (is_heard && !is_lost_ && now() >= renewed_at_ + lease_term_ / 3) renewed_at_ = now();
}

// As Watchdog::check().
void RunWorld::run_front() {
  if (is_front_dead_ || is_front_stopped()) return;
  if (now() < deadlines_.front_acts) {
    if (now() >= deadlines_.front_freezes && !is_frozen()) {
      freeze();
      keeper_due_ = now();
    }
    front_due_ = deadlines_.front_acts + Duration(random_.between(0, kWakesWithinNs));
    return;
  }
  if (now() < front_due_) return;
  front_due_ = now() + kFrontRepeats;
  if (const Duration overdue = now() - deadlines_.front_acts; terms_.front_freezes(overdue)) {
    freeze();
    if (!terms_.front_gives_up(check_freeze(), overdue)) return;
  }
  has_front_killed_ = true;
  kill();
}

// As Supervisor::watch().
void RunWorld::run_keeper() {
  const bool has_news = !signals_.empty() || is_front_dead_ != control_.outcome().was_orphaned ||
                        job_.is_command_alive() == knows_command_ended_ || !job_.has_processes();
  if (now() < keeper_hangs_until_ || (now() < keeper_due_ && !has_news)) return;
  control_.note_delay(now() - keeper_due_);
  if (!signals_.empty()) {
    control_.heed(signals_.front());
    signals_.pop_front();
  } else if (is_front_dead_) {
    control_.front_died();
  }
  if (!job_.is_command_alive() && !std::exchange(knows_command_ended_, true))
    control_.command_ended(job_.was_command_signalled());
  if (has_front_killed_) control_.front_killed_job();
  keeper_due_ = now() + control_.step() + Duration(random_.between(0, kWakesWithinNs));
}

void RunWorld::expect_reason(const char* action) {
  const bool ends_children = !job_.is_command_alive() && terms_.children == job::Children::kStop;
  const bool is_overlong = now() >= UpInstant{0} + terms_.hold_max - terms_.hold_grace;
  if (!is_harmed_ && !is_asked_to_end_ && !ends_children && !is_overlong)
    events_.violate("healthy", std::string("a healthy job is ") + action);
}

void RunWorld::freeze() {
  if (!is_harmed_) events_.violate("healthy", "a job with a healthy lease is frozen");
  if (!job_.is_frozen()) events_.trace("freeze");
  job_.freeze();
}

void RunWorld::thaw(bool continues) {
  if (!job_.is_frozen()) return;
  events_.trace("thaw");
  job_.thaw();
  if (continues) job_.set_stopped(false);
}

void RunWorld::signal(const job::Signal& signal, bool to_group) {
  if (signal.meaning == Meaning::kForCommand && to_group && job_.is_command_alive())
    events_.violate("signal", "the command's children get a signal that is meant for the command");
  if (signal.ends_program()) job_.terminate(true, false);
}

void RunWorld::terminate(bool spares_group) {
  events_.trace("SIGTERM");
  expect_reason("terminated");
  terminated_at_ = now();
  job_.terminate(!spares_group, true);
  if (!job_.is_frozen()) job_.set_stopped(false);
}

void RunWorld::kill() {
  if (std::exchange(is_killed_, true)) return;
  events_.trace("SIGKILL");
  expect_reason("killed");
  const bool has_limit = terms_.hold_max != Duration(kNever);
  const bool grace_is_due = !is_harmed_ || (terms_.lease_fits_grace && keeper_hangs_until_.ns == 0);
  const Duration grace = (has_limit ? terms_.hold_grace : terms_.grace) - kSlack;
  if (grace_is_due && now() < terminated_at_ + grace)
    events_.violate("grace", "the job is killed before its grace is over");
  job_.kill();
}

void RunWorld::check() {
  if (rival_holds_ && job_.works())
    events_.violate("exclusion", "the job takes a step while another client holds its lock");
  if (job_.terminations() > terminations_allowed_)
    events_.violate("signal", "one request to stop reaches a process twice");
  const bool keeper_runs = now() >= keeper_hangs_until_;
  const bool may_run = keeper_runs && lease().is_safe && !is_front_stopped() && !is_killed_;
  may_run_since_ =
      job_.is_frozen() && may_run ? std::min(may_run_since_, now()) : UpInstant::never();
  if (now() > may_run_since_ + kSlack + terms_.term / 4)
    events_.violate("progress", "the job stays frozen under a healthy lease");
  lost_since_ = is_lost_ && keeper_runs ? std::min(lost_since_, now()) : UpInstant::never();
  if (now() > lost_since_ + kSlack && !is_killed_ && job_.has_processes())
    events_.violate("lost",
                    "a job that has lost its lock is not killed, and keeps what it has locked");
}

void RunWorld::check_end() {
  if (control_.phase() != job::JobPhase::kOver)
    return events_.violate("progress", "the job is not over, although all its processes are");
  const bool is_left = terms_.children == job::Children::kLeave && !job_.is_command_alive() &&
                       terminated_at_ == UpInstant::never() && !is_killed_;
  if (job_.has_processes() && !is_left && (lease().left > Duration() || job_.works()))
    events_.violate("release", "the lock is released before the job is gone");
}

Verdict RunWorld::run() {
  const UpInstant end = UpInstant{0} + duration_ * 8;
  while (control_.phase() != job::JobPhase::kOver && now() < end && !events_.broken()) {
    events_.run_until((now() + kTick).ns);
    job_.tick(now());
    follow_lease();
    check();
    run_front();
    run_keeper();
  }
  check_end();
  Verdict verdict{!events_.broken(), events_.check(), events_.message(), events_.now_ns(), 0, {}};
  verdict.totals.simulated_ns = events_.now_ns();
  return verdict;
}

}  // namespace

Verdict run_job_seed(const SimOptions& options) {
  return RunWorld(options).run();
}

}  // namespace driftlock::sim
