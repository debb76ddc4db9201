#include "src/predict/run_memory.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

namespace driftlock {
namespace {

// Orders the records of one run by how much they know. A run that lived on for a minute after it
// was asked to step down has ignored the request.
auto knowledge_of(const RunRecord& record) {
  constexpr float kIgnoredSeconds = 60.0F;
  return std::tuple(record.end == RunEnd::kExhausted,
                    record.age_s + (record.end == RunEnd::kSteppedDown ? kIgnoredSeconds : 0.0F),
                    record.noted_tai_ns);
}

// Runs of one program do not stop at exactly the same level.
bool vouches_for(const RunRecord& survivor, float peak) {
  return peak <= survivor.peak + 0.1F * (1.0F - survivor.peak);
}

}  // namespace

void RunMemory::note(const RunRecord& record) {
  if (!std::isfinite(record.peak + record.age_s) || record.end > RunEnd::kExhausted) return;
  while (!by_subject_.contains(record.subject) && by_subject_.size() >= kSubjectsMax)
    forget(by_change_.begin()->first);
  const std::set<Change>& runs = by_subject_[record.subject];
  const auto same =
      std::ranges::find(runs, record.run, [this](Change each) { return by_change_.at(each).run; });
  if (same != runs.end()) {
    if (knowledge_of(record) <= knowledge_of(by_change_.at(*same))) return;
    forget(*same);
  } else if (runs.size() == kRunsPerSubjectMax) {
    const auto noted_ns = [this](Change each) { return by_change_.at(each).noted_tai_ns; };
    const Change oldest = std::ranges::min(runs, {}, noted_ns);
    if (record.noted_tai_ns <= noted_ns(oldest)) return;
    forget(oldest);
  }
  by_change_[++last_change_] = record;
  by_subject_[record.subject].insert(last_change_);
}

void RunMemory::forget(Change change) {
  const auto subject = by_subject_.find(by_change_.extract(change).mapped().subject);
  subject->second.erase(change);
  if (subject->second.empty()) by_subject_.erase(subject);
}

Precedents RunMemory::precedents(const RunRecord& now) const {
  // A run that failed after a day says nothing against the warm-up of its successor.
  constexpr float kAgeRatioMax = 3.0F;
  Precedents found;
  const auto subject = by_subject_.find(now.subject);
  if (subject == by_subject_.end()) return found;
  Nanoseconds stepped_down_ns = kLongAgo;
  Nanoseconds survived_ns = kLongAgo;
  std::vector<Nanoseconds> exhausted_ns;
  for (const Change change : subject->second) {
    const RunRecord& earlier = by_change_.at(change);
    if (earlier.run == now.run) continue;
    if (earlier.end == RunEnd::kSurvived) {
      found.survived += vouches_for(earlier, now.peak) ? 1 : 0;
      survived_ns = std::max(survived_ns, earlier.noted_tai_ns);
    } else if (earlier.end == RunEnd::kSteppedDown) {
      stepped_down_ns = std::max(stepped_down_ns, earlier.noted_tai_ns);
    } else if (earlier.age_s <= kAgeRatioMax * now.age_s) {
      exhausted_ns.push_back(earlier.noted_tai_ns);
    }
  }
  const auto failures_after = [&](Nanoseconds time_ns) {
    return std::ranges::count_if(exhausted_ns, [=](Nanoseconds each) { return each >= time_ns; });
  };
  // Two failures in a row show that the program has changed.
  if (failures_after(survived_ns) >= 2) found.survived = 0;
  found.exhausted = static_cast<int>(exhausted_ns.size());
  found.stepped_down = stepped_down_ns != kLongAgo && failures_after(stepped_down_ns) == 0;
  return found;
}

RunMemory::Changes RunMemory::changes(std::uint64_t after, std::size_t count_max) const {
  Changes found{.last = after, .records = {}};
  for (auto each = by_change_.upper_bound(after);
       each != by_change_.end() && found.records.size() < count_max; ++each) {
    found.last = each->first;
    found.records.push_back(each->second);
  }
  return found;
}

}  // namespace driftlock
