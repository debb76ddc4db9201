// RunMemory: what the earlier runs of a program under a lock reached, at what age, and how they
// ended. A run is the lifetime of one watched process. Pure, and bounded.
//
// Nodes copy each other's records. Two records of one run merge to the same result in any order, so
// all nodes come to remember the same.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock {

enum class RunEnd : std::uint32_t {
  kSurvived,     // it ended for another reason
  kSteppedDown,  // it was asked to, so nobody knows whether it would have failed
  kExhausted,    // it failed for lack of the resource
};

// Nodes send these bytes to each other.
struct RunRecord {
  std::uint64_t subject = 0;  // hash of the lock, the program, the resource and its limit
  std::uint64_t run = 0;
  Nanoseconds noted_tai_ns = 0;
  float peak = 0.0F;  // share of the limit
  float age_s = 0.0F;
  RunEnd end = RunEnd::kSurvived;
  std::uint32_t reserved = 0;
};
static_assert(sizeof(RunRecord) == 40);

// Outcomes of the earlier runs that reached the level of the current run.
struct Precedents {
  int survived = 0;
  int exhausted = 0;
  bool stepped_down = false;  // one did, and no later run has shown whether that was right
};

class RunMemory {
 public:
  static constexpr std::size_t kSubjectsMax = 4096;
  static constexpr std::size_t kRunsPerSubjectMax = 32;

  // If the memory is full, the oldest record or subject gives way. Ignores an invalid record.
  void note(const RunRecord& record);
  // `now` describes a run that goes on; its age is the one at which it is expected to fail.
  [[nodiscard]] Precedents precedents(const RunRecord& now) const;

  struct Changes {
    std::uint64_t last = 0;  // the number of the last change in `records`
    std::vector<RunRecord> records;
  };
  // Changes are numbered from 1. Returns the first `count_max` after the change `after`.
  [[nodiscard]] Changes changes(std::uint64_t after, std::size_t count_max) const;
  [[nodiscard]] std::uint64_t last_change() const { return last_change_; }
  [[nodiscard]] std::size_t size() const { return by_change_.size(); }

 private:
  using Change = std::uint64_t;
  void forget(Change change);

  std::map<Change, RunRecord> by_change_;
  std::map<std::uint64_t, std::set<Change>> by_subject_;
  Change last_change_ = 0;
};

}  // namespace driftlock
