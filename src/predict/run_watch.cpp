#include "src/predict/run_watch.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include <utility>

#include "src/base/text_hash.hpp"

namespace driftlock {
namespace {

constexpr float kFollowedShare = 0.05F;  // below it, no trend is kept
constexpr float kJudgedShare = 0.5F;     // below it, nothing is forecast or remembered
constexpr float kDoubtfulShare = 0.8F;
// The kernel kills a little below a memory limit: it charges the group for more than the agent
// sees.
constexpr float kBrinkShare = 0.99F;
constexpr float kDeadlyShare = 0.97F;  // a growing run that fails above it has run out
constexpr float kExhaustedShare = 0.9999F;
constexpr float kSuspectProbability = 0.5F;
constexpr float kFailingProbability = 0.6F;
constexpr float kImminentSeconds = 10.0F;
// A failure that is imminent but unlikely is named for less time than an alert waits.
constexpr double kUnlikelySeconds = 11.0;
constexpr float kFailingSeconds = 20.0F;
constexpr double kBackOffSeconds = 3600.0;
constexpr double kFullSeconds = 3.0;  // without a free descriptor
constexpr double kFromStartSeconds = 10.0;
constexpr double kStoppedSeconds = 10.0;

Feature cause_of(std::size_t resource) {
  constexpr std::array<Feature, kKernelResources> kCauses{
      Feature::kMemory,      Feature::kMemory,  Feature::kHostMemory, Feature::kAddressSpace,
      Feature::kDescriptors, Feature::kThreads, Feature::kDisk};
  return resource < kKernelResources ? kCauses[resource] : Feature::kReported;
}

// A program reports the use that it cannot free, and such a resource fails below its limit.
// A memory limit also covers page tables, and the code that a process needs to run.
ResourcePrior prior_of(std::size_t resource) {
  if (resource >= kKernelResources) return {.leak_odds = 0.1, .unusable = 0.02};
  return {.leak_odds = 0.045, .unusable = cause_of(resource) == Feature::kMemory ? 0.005 : 0.0};
}

auto gravity_of(const std::optional<Warning>& warning) {
  if (!warning) return std::tuple(false, false, false, 0.0F);
  return std::tuple(true, warning->is_failing, warning->is_suspect,
                    warning->forecast ? warning->forecast->probability : 1.0F);
}

// Step-downs are remembered for all resources together: a program that comes near two limits is
// still stopped only once.
RunRecord for_any_resource(RunRecord record, std::uint64_t program, LockPrint lock) {
  record.subject = TextHash().add(program).add(lock).value();
  record.peak = 0.0F;
  return record;
}

// Keeps a few forecasts for scoring: the next one is due halfway to the last one's interval.
void state(std::vector<StatedForecast>& stated, const StatedForecast& now) {
  constexpr std::size_t kStatedMax = 16;
  constexpr float kApartSeconds = 3.0F;
  const auto due_s = [&](const StatedForecast& last) {
    return last.at_s +
           std::max((last.forecast.earliest_s + last.forecast.latest_s) / 4, kApartSeconds);
  };
  if (stated.empty() || (stated.size() < kStatedMax && now.at_s >= due_s(stated.back())))
    stated.push_back(now);
}

void refute_overdue(std::vector<StatedForecast>& stated, double now_s, ForecastTally& tally) {
  std::erase_if(stated, [&](const StatedForecast& each) {
    const bool is_overdue = now_s > each.at_s + 60.0 + 3.0 * each.forecast.latest_s;
    if (is_overdue) tally.add_survival({&each, 1});
    return is_overdue;
  });
}

}  // namespace

RunWatch::RunWatch(const RunSigns& signs)
    : last_(signs), watched_from_s_(age_s()), ran_s_(age_s()), unheld_s_(age_s()) {
  last_.usage.kernel.age_s = last_.usage.kernel.age_fraction_ms = last_.lock = 0;
}

void RunWatch::add(const RunSigns& signs, const ClientTrends& trends, const FeatureSet& features,
                   Experience& experience) {
  if (signs.usage.kernel.age() <= age_s()) return;  // late or repeated
  if (lock_ == 0 && signs.lock != 0 && signs.lock == last_.lock) {
    lock_ = signs.lock;
    warning_.reset();  // it knew of no earlier run under that lock
  }
  const bool has_run = signs.usage.kernel.processor_ms != last_.usage.kernel.processor_ms;
  const bool holds_anew = signs.holds == 0 || last_.holds == 0 || signs.lock != last_.lock;
  last_ = signs;
  if (holds_anew) unheld_s_ = age_s();
  if (trends.host().state <= HostSigns::kRuns || has_run) ran_s_ = age_s();
  std::optional<Warning> gravest;
  const auto consider = [&](const std::optional<Warning>& found) {
    const bool counts = found && features[static_cast<std::size_t>(found->cause)];
    if (counts && gravity_of(found) > gravity_of(gravest)) gravest = found;
  };
  consider(judge_stop());
  consider(judge_progress(experience.runs));
  consider(judge_starvation(trends, experience.runs));
  for (std::size_t resource = 0; resource < kResources; ++resource)
    consider(follow(resource, experience));
  warning_ = gravest;
}

// Reports name no device or control group. A limit that is as large and as full is no better
// anyway.
bool RunWatch::shares_trouble_of(const RunWatch& holder) const {
  const std::optional<Warning>& trouble = holder.warning_;
  if (!trouble || !trouble->forecast || trouble->resource >= kKernelResources || last_.holds != 0)
    return false;
  const Amount& own = last_.usage.amount(trouble->resource);
  const Amount& theirs = trouble->amount;
  const float limit = std::abs(own.limit);  // negative for a disk that the run has not written to
  const bool can_be_shared = trouble->cause == Feature::kDisk || trouble->cause == Feature::kMemory;
  // Two hosts may read a network's disk seconds apart.
  const float slack = trouble->cause == Feature::kDisk ? 0.1F : 0.02F;
  return can_be_shared && std::abs(limit - theirs.limit) <= slack * limit &&
         own.used >= theirs.used - slack * limit;
}

Warning RunWatch::about(std::size_t resource) const {
  Warning warning;
  warning.cause = cause_of(resource);
  warning.resource = static_cast<std::uint8_t>(resource);
  warning.name = last_.usage.name(resource);
  warning.amount = last_.usage.amount(resource);
  warning.forecast.emplace();
  return warning;
}

// Runs under a limit of another size are no precedent.
RunRecord RunWatch::record_of(const Warning& warning) const {
  const Followed* followed = warning.forecast ? &followed_[warning.resource] : nullptr;
  TextHash subject;
  subject.add(last_.program).add(lock_).add(to_string(warning.cause)).add(warning.name.view());
  if (followed != nullptr) {
    subject.add(std::min<std::uint64_t>(warning.resource, kKernelResources));
    subject.add(static_cast<std::uint64_t>(std::lround(4.0F * std::log2(followed->limit))));
  }
  return {.subject = subject.value(),
          .run = id(),
          .peak = followed != nullptr ? followed->trend.peak() : 0.0F,
          .age_s = static_cast<float>(age_s())};
}

std::optional<Warning> RunWatch::follow(std::size_t resource, Experience& experience) {
  Followed& followed = followed_[resource];
  const Amount& amount = last_.usage.amount(resource);
  refute_overdue(followed.stated, age_s(), experience.forecasts);
  if (!std::isnormal(amount.limit) || amount.limit < 0.0F) return std::nullopt;
  if (std::abs(amount.limit - followed.limit) > followed.limit / 8.0F ||
      followed.trend.peak() < kFollowedShare) {
    followed.trend = {};
    followed.limit = amount.limit;
  }
  followed.trend.add(amount.share(), age_s());
  std::optional<Warning> warning = judge_refusals(resource, experience.runs);
  if (!warning) warning = judge(resource, experience);
  if (!warning) {
    if (!followed.is_near) followed.warned_s = 0.0;
    return warning;
  }
  if (followed.warned_s == 0.0) followed.warned_s = age_s();
  warning->lasted_s = static_cast<float>(age_s() - followed.warned_s);
  followed.last = *warning->forecast;
  if (amount.share() < kExhaustedShare) {
    state(followed.stated, {age_s(), *warning->forecast});
  } else if (followed.exhausted_s == 0.0) {
    followed.exhausted_s = age_s();
    experience.forecasts.add_failure(std::exchange(followed.stated, {}), age_s() - 0.5);
  }
  return warning;
}

std::optional<Warning> RunWatch::judge(std::size_t resource, const Experience& experience) {
  Followed& followed = followed_[resource];
  Warning warning = about(resource);
  Forecast& forecast = *warning.forecast;
  followed.is_near = false;
  if (followed.trend.peak() < kJudgedShare) return std::nullopt;
  if (warning.amount.share() >= kExhaustedShare) {
    if (followed.warned_s == 0.0) return std::nullopt;  // it was full from the start, or by design
    forecast.probability = 1.0F;
  } else if (const std::optional<Growth> growth = followed.trend.growth()) {
    forecast = forecast_of(*growth, followed.trend.peak(), prior_of(resource),
                           experience.forecasts.width(scale_of(*growth)));
  } else {
    return std::nullopt;
  }
  const bool is_at_brink =
      warning.cause == Feature::kMemory && followed.trend.peak() >= kBrinkShare;
  followed.is_near = forecast.earliest_s <= kImminentSeconds || is_at_brink;
  RunRecord expected = record_of(warning);
  expected.age_s += forecast.latest_s;
  const Precedents precedents = experience.runs.precedents(expected);
  const float own_probability = forecast.probability;
  forecast.probability = with_precedents(own_probability, precedents);
  const bool is_new = followed.warned_s == 0.0 || age_s() - followed.warned_s < kUnlikelySeconds;
  warning.is_suspect = forecast.probability >= kSuspectProbability ||
                       (followed.is_near && is_new && precedents.survived == 0);
  if (!warning.is_suspect) return std::nullopt;
  // Earlier failures only warn: this run may be of a mended release.
  warning.is_failing = std::min(own_probability, forecast.probability) >= kFailingProbability &&
                       (forecast.latest_s <= kFailingSeconds || is_at_brink);
  back_off(warning, experience.runs.precedents(for_any_resource(expected, last_.program, lock_)));
  warning.is_suspect = !warning.backs_off || warning.amount.share() >= kExhaustedShare;
  // Last, since the failures of other programs must neither alert nor stop this one.
  experience.forecasts.calibrate(forecast);
  return warning;
}

// The kernel counts no failed opens, but each fails while the table is full.
std::optional<Warning> RunWatch::judge_refusals(std::size_t resource, const RunMemory& memory) {
  Followed& followed = followed_[resource];
  Warning warning = about(resource);
  const bool is_full =
      warning.cause == Feature::kDescriptors && warning.amount.share() >= kExhaustedShare;
  if (!is_full && (resource >= kKernelResources || !warning.amount.is_refused())) {
    followed.had_room_s = age_s();
    return std::nullopt;
  }
  if (is_full && (followed.had_room_s == 0.0 || age_s() - followed.had_room_s < kFullSeconds))
    return std::nullopt;
  warning.forecast->probability = warning.forecast->uncalibrated = 1.0F;
  warning.is_suspect = true;
  const RunRecord record = for_any_resource(record_of(warning), last_.program, lock_);
  const Precedents precedents = memory.precedents(record);
  warning.fails_from_start = followed.had_room_s < kFromStartSeconds;
  // A run that failed before it needs some seconds to wait again, and to be known as no successor.
  const bool is_repeated = precedents.stepped_down || precedents.exhausted != 0;
  warning.is_failing = !is_repeated || was_asked_ || age_s() >= kFromStartSeconds;
  return warning;
}

void RunWatch::back_off(Warning& warning, const Precedents& precedents) const {
  // A run that was in the same trouble before the other stepped down is no successor.
  const bool was_warned = warning_ && warning_->cause == warning.cause && !warning_->backs_off;
  warning.backs_off = precedents.stepped_down && !was_warned && age_s() < kBackOffSeconds;
  warning.is_failing = warning.is_failing && !warning.backs_off;
}

// The program itself has promised progress, so it stays suspect even if the node backs off.
std::optional<Warning> RunWatch::judge_progress(const RunMemory& memory) const {
  const ProcessUsage& usage = last_.usage.kernel;
  const double allowed_s = usage.progress_allowed_ms / 1000.0;
  // Only the silence during a hold counts. A hold that has moved here began at an unknown time.
  constexpr double kMoveSeconds = 5.0;
  const double held_s = age_s() - unheld_s_;
  const bool has_moved = unheld_s_ < watched_from_s_ + kMoveSeconds && held_s >= kMoveSeconds;
  const double silent_s =
      std::min(usage.progress_silent_ms / 1000.0, has_moved ? HUGE_VAL : held_s);
  if (allowed_s == 0.0 || silent_s <= allowed_s) return std::nullopt;
  Warning warning;
  warning.cause = Feature::kProgress;
  warning.lasted_s = static_cast<float>(usage.progress_silent_ms) / 1000.0F;
  warning.is_suspect = true;
  warning.is_failing = silent_s > 2.0 * allowed_s;
  back_off(warning, memory.precedents(record_of(warning)));
  return warning;
}

std::optional<Warning> RunWatch::judge_starvation(const ClientTrends& trends,
                                                  const RunMemory& memory) const {
  Warning warning;
  if (const std::optional<Feature> cause = trends.starvation()) {
    warning.cause = *cause;
    warning.is_suspect = true;
  } else if (last_.holds == 0 && trends.has_lost_quota()) {
    warning.cause = Feature::kThrottled;  // an idle waiter is not throttled yet, but would be
  } else {
    return std::nullopt;
  }
  warning.is_failing = true;
  if (last_.holds != 0) back_off(warning, memory.precedents(record_of(warning)));
  return warning;
}

// A stopped command does no work, so any successor does better.
std::optional<Warning> RunWatch::judge_stop() const {
  if (age_s() - ran_s_ < kStoppedSeconds) return std::nullopt;
  Warning warning;
  warning.cause = Feature::kStopped;
  warning.lasted_s = static_cast<float>(age_s() - ran_s_);
  warning.is_suspect = warning.is_failing = true;
  return warning;
}

void RunWatch::note_step_down(Nanoseconds now_tai_ns, Experience& experience) {
  if (!warning_ || !warning_->is_failing) return;
  was_asked_ = true;
  RunRecord record = record_of(*warning_);
  if (warning_->forecast) record = for_any_resource(record, last_.program, lock_);
  record.noted_tai_ns = now_tai_ns;
  record.end = RunEnd::kSteppedDown;
  experience.runs.note(record);
}

void RunWatch::end(bool has_failed, Nanoseconds now_tai_ns, Experience& experience) {
  constexpr double kUnseenSeconds = 0.5;  // mean time from the last report to the end
  for (std::size_t resource = 0; resource < kResources; ++resource) {
    const Followed& followed = followed_[resource];
    const float share = last_.usage.amount(resource).share();
    const bool is_at_limit = share >= kExhaustedShare;
    const bool is_exhausted =
        followed.exhausted_s != 0.0
            ? has_failed || is_at_limit
            : has_failed && (followed.is_near || is_at_limit ||
                             (followed.warned_s != 0.0 && share >= kDeadlyShare));
    const bool is_averted = was_asked_ && followed.is_near;
    if (is_exhausted) {
      experience.forecasts.add_failure(followed.stated,
                                       age_s() + (is_at_limit ? -1 : 1) * kUnseenSeconds);
    } else if (is_averted) {
      experience.forecasts.add_averted(followed.stated, followed.last);
    } else {
      experience.forecasts.add_survival(followed.stated);
    }
    // A run that stepped down, or failed near a limit without a trend, proves nothing either way.
    const bool is_doubtful = is_averted || (has_failed && share >= kDoubtfulShare);
    if (followed.trend.peak() < kJudgedShare || (is_doubtful && !is_exhausted)) continue;
    RunRecord record = record_of(about(resource));
    record.noted_tai_ns = now_tai_ns;
    record.end = is_exhausted ? RunEnd::kExhausted : RunEnd::kSurvived;
    experience.runs.note(record);
    if (is_exhausted || was_asked_)
      experience.runs.note(for_any_resource(record, last_.program, lock_));
  }
  // A hang or a stall ends no run by itself. So the back-off from one is over after a single run.
  for (const Feature cause :
       {Feature::kProgress, Feature::kThrottled, Feature::kPressure, Feature::kRunQueue}) {
    Warning warning;
    warning.cause = cause;
    RunRecord record = record_of(warning);
    if (was_asked_ || !is_leader() || !experience.runs.precedents(record).stepped_down) continue;
    record.noted_tai_ns = now_tai_ns;
    record.age_s = 0.0F;
    record.end = RunEnd::kExhausted;
    experience.runs.note(record);
  }
}

}  // namespace driftlock
