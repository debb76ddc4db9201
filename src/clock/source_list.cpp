#include "src/clock/source_list.hpp"

#include <algorithm>
#include <utility>

#include "src/clock/witness.hpp"

namespace driftlock {

void SourceList::Entry::refute(std::string why) {
  sample.reset();
  trouble = std::move(why);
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
  if (options_.first_is_phc && entry.evidence.may_copy_phc) {
    if (&entry != &entries_.front()) entry.trouble = "it may be a copy of the PTP clock";
  } else if (entry.evidence.basis == ErrorBasis::kStated) {
    traceable_ticks_ = sample->ticks_after;
    const auto& reference = entry.evidence.reference;
    if (reference && reference->by_ptp && !std::exchange(options_.had_traceable_master, true))
      options_.note_traceable_master();
  }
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
  constexpr Nanoseconds kCarriedNs = 10 * kSecond;
  return common_ && entry.trouble.empty() && is_within(kCarriedNs, common_->ticks_after, entry) &&
         compare_with_witness(*entry.sample, *common_, options_.ns_per_tick).apart_ns == 0;
}

// The oscillator sides with the other source. If the jump is a correction, that source will follow.
void SourceList::judge_jump(Entry& entry) {
  if (!entry.sample || !common_) return;
  const WitnessVerdict jump = compare_with_witness(*entry.sample, *common_, options_.ns_per_tick);
  if (jump.apart_ns == 0 || std::abs(jump.difference_ns) < options_.far_ns ||
      std::ranges::none_of(entries_, std::bind_front(&SourceList::has_common_time, this))) {
    return;
  }
  contradiction_ = entry.source->name() + " has jumped by " +
                   std::to_string(jump.difference_ns / kMillisecond) +
                   " ms, and counts again once the other source agrees";
  entry.refute(contradiction_);
}

void SourceList::follow_common_time() {
  const auto is_narrow = [this](const Entry& entry) {
    return entry.trouble.empty() && entry.sample->max_error_ns < options_.far_ns;
  };
  const Entry& serving = entries_[serving_];
  if (std::ranges::all_of(entries_, is_narrow) || (is_narrow(serving) && has_common_time(serving)))
    common_ = serving.sample;
}

void SourceList::compare(Entry& first, Entry& other) {
  if (!first.sample || !other.sample) return;
  const WitnessVerdict verdict =
      compare_with_witness(*first.sample, *other.sample, options_.ns_per_tick);
  first.evidence.upstreams.push_back(
      {other.source->name(), "witness", static_cast<double>(verdict.difference_ns)});
  if (verdict.apart_ns == 0) return;
  const Nanoseconds apart_ms = (std::abs(verdict.difference_ns) + kMillisecond / 2) / kMillisecond;
  contradiction_ = first.source->name() + " and the kernel's clock are " +
                   std::to_string(apart_ms) + " ms apart, more than both may be off";
  if (first.evidence.basis == ErrorBasis::kFreeMaster && other.trouble.empty())
    return first.refute("ptp4l's grandmaster runs free, and the kernel's clock contradicts it");
  if (options_.first_is_phc || other.evidence.basis == ErrorBasis::kStated) {
    first.sample->max_error_ns = verdict.error_ns;
    contradiction_ += ": the bound holds both";
  }
  other.refute("it contradicts " + first.source->name());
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

Result<ClockSample> SourceList::sample() {
  for (Entry& entry : entries_) read(entry);
  for (Entry& entry : entries_) judge_free_master(entry);
  contradiction_.clear();
  for (Entry& entry : entries_) judge_jump(entry);
  for (std::size_t i = 1; i < entries_.size(); ++i) compare(entries_.front(), entries_[i]);
  const std::size_t before = std::exchange(serving_, choose());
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
