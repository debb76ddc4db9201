#include "src/clock/source_list.hpp"

#include <algorithm>
#include <utility>

#include "src/base/assert.hpp"
#include "src/clock/witness.hpp"

namespace driftlock {
namespace {

constexpr Nanoseconds kCarriedNs = 10 * kSecond;  // how long the oscillator keeps the common time

std::string in_ms(Nanoseconds span_ns) {
  const Nanoseconds half_ns = span_ns < 0 ? -kMillisecond / 2 : kMillisecond / 2;
  return std::to_string(saturating_add(span_ns, half_ns) / kMillisecond) + " ms";
}

}  // namespace

void SourceList::add(std::unique_ptr<ClockSource> source) {
  DRIFTLOCK_ASSERT(entries_.size() < 2);
  entries_.push_back({std::move(source)});
}

void SourceList::Entry::refute(std::string why) {
  sample.reset();
  trouble = std::move(why);
}

// Two rough samples may have the same middle by chance. They count only if they exclude the
// difference.
bool SourceList::Dispute::is_settled_by(Nanoseconds new_difference_ns,
                                        Nanoseconds new_doubt_ns) const {
  const bool is_precise = new_doubt_ns <= 2 * errors_ns;
  const bool is_changed =
      std::abs(new_difference_ns - difference_ns) > saturating_add(doubt_ns, new_doubt_ns);
  return std::abs(new_difference_ns) <= 2 * errors_ns && (is_precise || is_changed);
}

bool SourceList::is_within(Nanoseconds span_ns, std::optional<std::uint64_t> since_ticks,
                           const Entry& entry) const {
  if (!since_ticks) return false;
  const auto ticks = static_cast<std::int64_t>(entry.sample->ticks_after - *since_ticks);
  return static_cast<double>(ticks) * options_.ns_per_tick < static_cast<double>(span_ns);
}

void SourceList::read(Entry& entry) {
  const Result<ClockSample> sample = entry.source->sample();
  entry.evidence = entry.source->evidence();
  if (!sample.ok()) return entry.refute(sample.error().message);
  if (!sample->synchronized)
    return entry.refute(entry.source->name() + " says that it follows no reference");
  entry.sample = sample.value();
  entry.trouble.clear();
  follow_tightest(entry);
  if (options_.first_is_phc && entry.evidence.may_copy_phc) {
    if (&entry != &entries_.front()) entry.trouble = "it may be a copy of the PTP clock";
  } else if (entry.evidence.basis == ErrorBasis::kStated) {
    traceable_ticks_ = sample->ticks_after;
    const auto& reference = entry.evidence.reference;
    if (reference && reference->by_ptp && !std::exchange(options_.had_traceable_master, true))
      options_.note_traceable_master();
  }
}

void SourceList::follow_tightest(Entry& entry) const {
  ClockSample& sample = *entry.sample;
  const WitnessVerdict verdict =
      compare_with_witness(sample, entry.tightest.value_or(sample), options_.ns_per_tick);
  entry.is_wide = verdict.apart_ns == 0 && verdict.witness_error_ns < sample.max_error_ns / 2;
  const Nanoseconds distance_ns = std::abs(verdict.difference_ns);
  entry.has_strayed = entry.is_wide && distance_ns >= options_.far_ns;
  if (!entry.is_wide) {
    entry.tightest = sample;
    return;
  }
  // If the source is on its way to a wrong time, the sample's near end must not narrow the bound.
  sample.max_error_ns =
      std::max(sample.max_error_ns, saturating_add(distance_ns, verdict.witness_error_ns));
}

void SourceList::judge_free_master(Entry& entry) const {
  if (!entry.sample || entry.evidence.basis != ErrorBasis::kFreeMaster) return;
  if (options_.had_traceable_master) {
    entry.refute(
        "ptp4l has lost its traceable grandmaster, and follows one that runs free: bring the first "
        "back. To accept the second, remove the file `traceable` from the state directory and "
        "restart the node");
  } else if (is_within(options_.holdover_ns, traceable_ticks_, entry)) {
    entry.refute(
        "ptp4l's grandmaster runs free, and another source is traceable: if the grandmaster has a "
        "reference, let it announce clockClass 6 or timeTraceable");
  }
}

bool SourceList::has_common_time(const Entry& entry) const {
  return common_ && entry.trouble.empty() && is_within(kCarriedNs, common_->ticks_after, entry) &&
         compare_with_witness(*entry.sample, *common_, options_.ns_per_tick).apart_ns == 0;
}

// A source that measures the kernel's clock is silent for as long as a misled daemon slews that
// clock. So its silence counts only from the last moment at which the daemon had the common time.
bool SourceList::had_common_time_as_long(const Entry& silent, const Entry& entry) const {
  if (!silent.common_ticks) return false;
  const std::uint64_t until_ticks = entry.common_ticks.value_or(entry.sample->ticks_after);
  const auto ticks = static_cast<std::int64_t>(until_ticks - *silent.common_ticks);
  return static_cast<double>(ticks) * options_.ns_per_tick < static_cast<double>(kCarriedNs);
}

// The oscillator sides with the other source, also if that one has only just fallen silent. If the
// jump is a correction, the other source will follow.
void SourceList::judge_jump(Entry& entry, const Entry& other) {
  if (!entry.sample || !common_) return;
  const WitnessVerdict jump = compare_with_witness(*entry.sample, *common_, options_.ns_per_tick);
  const Nanoseconds distance_ns = std::abs(jump.difference_ns);
  if (!entry.has_strayed && (jump.apart_ns == 0 || distance_ns < options_.far_ns)) {
    // An old common time proves nothing: the oscillator may have drifted by the source's offset.
    const Nanoseconds at_most_ns =
        saturating_add(distance_ns + entry.sample->max_error_ns, jump.witness_error_ns);
    const bool is_back =
        entry.has_jumped && dispute_ && !other.sample && at_most_ns <= 4 * dispute_->errors_ns;
    if (is_back) end_dispute();
    return;
  }
  const bool is_refuted = other.sample ? has_common_time(other) && !other.has_strayed
                                       : had_common_time_as_long(other, entry);
  if (is_refuted && !other.has_jumped) {
    entry.has_jumped = true;
    const Nanoseconds difference_ns =
        &entry == &entries_.front() ? jump.difference_ns : -jump.difference_ns;
    if (!dispute_) {
      dispute_ = {difference_ns, entry.sample->max_error_ns + jump.witness_error_ns,
                  entry.tightest->max_error_ns + other.tightest->max_error_ns};
    }
  } else if (!entry.has_jumped && !entry.has_strayed) {
    for (Entry& each : entries_) each.has_jumped = false;  // neither keeps the common time
  }
}

// While only one source answers, its own jumps tell what has become of the difference.
void SourceList::follow_dispute(const Entry& entry, bool is_first) {
  if (!dispute_ || !entry.last) return;
  const WitnessVerdict jump =
      compare_with_witness(*entry.sample, *entry.last, options_.ns_per_tick);
  if (jump.apart_ns == 0) return;
  dispute_->difference_ns += is_first ? jump.difference_ns : -jump.difference_ns;
  dispute_->doubt_ns += entry.sample->max_error_ns + jump.witness_error_ns;
  // After a long silence, the oscillator's drift is part of the measured jump.
  const bool is_exact = is_within(kCarriedNs, entry.last->ticks_after, entry);
  if (is_exact && std::abs(dispute_->difference_ns) <= 2 * dispute_->errors_ns) end_dispute();
}

// A rough comparison replaces a precise one only if it contradicts it.
void SourceList::note_difference(Nanoseconds difference_ns, Nanoseconds doubt_ns) {
  const bool is_changed = std::abs(difference_ns - dispute_->difference_ns) > doubt_ns;
  dispute_->errors_ns = std::min(dispute_->errors_ns, doubt_ns);
  if (is_changed || doubt_ns <= 2 * dispute_->doubt_ns)
    dispute_ = {difference_ns, doubt_ns, dispute_->errors_ns};
}

void SourceList::end_dispute() {
  dispute_.reset();
  for (Entry& entry : entries_) entry.has_jumped = false;
}

void SourceList::follow_common_time() {
  const auto is_narrow = [this](const Entry& entry) {
    return entry.trouble.empty() && entry.sample->max_error_ns < options_.far_ns;
  };
  const Entry& serving = entries_[serving_];
  // If a dispute stays undecided, a later jump of one source does not prove the other right.
  if (!dispute_ || std::ranges::any_of(entries_, &Entry::has_jumped))
    decided_ticks_ = serving.sample->ticks_after;
  if (!is_within(kCarriedNs, decided_ticks_, serving)) {
    common_.reset();
  } else if (std::ranges::all_of(entries_, is_narrow) ||
             (is_narrow(serving) && has_common_time(serving))) {
    common_ = serving.sample;
  }
}

void SourceList::compare(Entry& first, Entry& other) {
  const WitnessVerdict verdict =
      compare_with_witness(first.compared(), other.compared(), options_.ns_per_tick);
  first.evidence.upstreams.push_back(
      {other.source->name(), "witness", static_cast<double>(verdict.difference_ns)});
  const Nanoseconds distance_ns = std::abs(verdict.difference_ns);
  const Nanoseconds doubt_ns =
      saturating_add(first.compared().max_error_ns, verdict.witness_error_ns);
  if (verdict.apart_ns == 0) {
    // A source that has lost its reference states ever larger errors. That settles nothing.
    if (first.has_strayed || other.has_strayed) return;
    if (!dispute_ || dispute_->is_settled_by(verdict.difference_ns, doubt_ns)) return end_dispute();
    return note_difference(verdict.difference_ns, doubt_ns);
  }
  contradiction_ = first.source->name() + " and the kernel's clock are " + in_ms(distance_ns) +
                   " apart, more than both may be off";
  const bool has_jumped = first.has_jumped || other.has_jumped;
  if (!has_jumped && first.evidence.basis == ErrorBasis::kFreeMaster && other.trouble.empty())
    return first.refute("ptp4l's grandmaster runs free, and the kernel's clock contradicts it");
  const bool is_stated = other.evidence.basis == ErrorBasis::kStated;
  // An assumed error, or a copy of the PHC, is too weak a reason to outlast its own silence.
  if (has_jumped || (is_stated && other.trouble.empty())) {
    if (!dispute_) dispute_ = {verdict.difference_ns, doubt_ns, doubt_ns};
    note_difference(verdict.difference_ns, doubt_ns);
  }
  if (has_jumped) return;
  if (options_.first_is_phc || is_stated) {
    const WitnessVerdict now =
        compare_with_witness(*first.sample, *other.sample, options_.ns_per_tick);
    first.sample->max_error_ns =
        std::max(first.sample->max_error_ns,
                 saturating_add(std::abs(now.difference_ns), now.witness_error_ns));
    first.sample->is_disputed = true;
    contradiction_ += ": the bound holds both";
  }
  other.refute("it contradicts " + first.source->name());
}

void SourceList::apply_dispute(Entry& entry, const Entry& other) {
  if (!dispute_ || !entry.sample || entry.sample->is_disputed || other.has_jumped) return;
  if (entry.has_jumped) {
    const bool is_first = &entry == &entries_.front();
    contradiction_ = entry.source->name() + " has jumped by " +
                     in_ms(is_first ? dispute_->difference_ns : -dispute_->difference_ns) +
                     ", and counts again once the other source agrees, or the node is restarted";
    return entry.refute(contradiction_);
  }
  const Nanoseconds distance_ns = std::abs(dispute_->difference_ns);
  entry.sample->max_error_ns =
      saturating_add(entry.sample->max_error_ns, saturating_add(distance_ns, dispute_->doubt_ns));
  entry.sample->is_disputed = true;
  contradiction_ = entries_.front().source->name() + " and the kernel's clock were " +
                   in_ms(distance_ns) +
                   " apart: the bound holds both until they agree, or the node is restarted";
}

void SourceList::judge_pair(Entry& first, Entry& other) {
  const bool has_both = first.sample && other.sample;
  for (Entry& entry : entries_) {
    // A wide sample does not tell where its source is.
    if (entry.sample && !entry.is_wide) {
      if (!has_both) follow_dispute(entry, &entry == &first);
      entry.last = entry.sample;
    }
    if (has_common_time(entry)) entry.common_ticks = entry.sample->ticks_after;
  }
  judge_jump(first, other);
  judge_jump(other, first);
  if (has_both) compare(first, other);
  apply_dispute(first, other);
  apply_dispute(other, first);
}

// Every change of the source disturbs the filter. So the serving source stays if it misses only a
// few samples, or if another is only a little narrower.
std::size_t SourceList::choose() const {
  std::optional<std::size_t> best;
  const auto error_ns = [this](std::size_t i) {
    const Nanoseconds stated_ns = entries_[i].sample->max_error_ns;
    return i == serving_ ? stated_ns - stated_ns / 4 : stated_ns;
  };
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    if (entries_[i].trouble.empty() && (!best || error_ns(i) < error_ns(*best))) best = i;
  }
  if (!best) return 0;
  const bool has_just_failed = !entries_[serving_].trouble.empty() && contradiction_.empty() &&
                               is_within(kSecond, served_ticks_, entries_[*best]);
  return has_just_failed ? serving_ : *best;
}

// If the first source measures the kernel's clock, it is wide for a while after the other source's
// daemon has slewed that clock. The daemon may have been misled, and must not serve unchecked.
bool SourceList::outlasts_slew(std::size_t chosen) {
  constexpr Nanoseconds kWideNs = 60 * kSecond;
  const Entry& first = entries_.front();
  if (options_.first_is_phc || !first.trouble.empty()) {
    first_best_ticks_.reset();
    return false;
  }
  if (chosen == 0) first_best_ticks_ = first.sample->ticks_after;
  return is_within(kWideNs, first_best_ticks_, first);
}

Result<ClockSample> SourceList::sample() {
  for (Entry& entry : entries_) read(entry);
  for (Entry& entry : entries_) judge_free_master(entry);
  contradiction_.clear();
  if (entries_.size() == 2) judge_pair(entries_[0], entries_[1]);
  const std::size_t chosen = choose();
  const std::size_t before = std::exchange(serving_, outlasts_slew(chosen) ? 0 : chosen);
  if (serving_ != before) served_ticks_.reset();
  const Entry& serving = entries_[serving_];
  if (!serving.trouble.empty()) return Error{serving.trouble};
  served_ticks_ = serving.sample->ticks_after;
  follow_common_time();
  return *serving.sample;
}

ClockEvidence SourceList::evidence() const {
  ClockEvidence evidence = entries_[serving_].evidence;
  evidence.contradiction = contradiction_;
  return evidence;
}

std::vector<SourceState> SourceList::states() const {
  std::vector<SourceState> states;
  states.reserve(entries_.size());
  for (const Entry& entry : entries_) {
    states.push_back({.name = entry.source->name(),
                      .trouble = entry.trouble,
                      .error_ns = entry.sample ? entry.sample->max_error_ns : 0,
                      .serves = &entry == &entries_[serving_] && entry.trouble.empty()});
  }
  return states;
}

}  // namespace driftlock
