// SourceList: the machine's sources of time, as one source. Each gives an interval or nothing at
// every sample, and the narrowest interval serves. Pure; owned by the clock thread.
//
// Invariants:
//  - if two stated intervals exclude each other, either may be wrong, so the sample covers both;
//  - but a source that jumps far from their common time does not count while the other keeps it;
//  - silence ends neither of these: only a sample that shows agreement does;
//  - a master that runs free never overrules a traceable source, or the holdover after one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "src/clock/source.hpp"

namespace driftlock {

struct SourceListOptions {
  double ns_per_tick = 1.0;
  Nanoseconds holdover_ns = 5'000 * kSecond;  // how long a bound lasts without its source
  // The first source is a PHC. The kernel's clock is then a second clock, but may be a copy of the
  // first. Otherwise the first source measures the kernel's clock, and refutes an assumed error.
  bool first_is_phc = false;
  // Whether the node had a traceable grandmaster before its start, and how to note that it has one.
  bool had_traceable_master = false;
  std::function<void()> note_traceable_master = [] {};
  Nanoseconds far_ns = 125 * kMillisecond;  // a bound that covers more is of little use
};

class SourceList final : public ClockSource {
 public:
  explicit SourceList(SourceListOptions options) : options_(std::move(options)) {}
  // Add the configured source first, and at most one other.
  void add(std::unique_ptr<ClockSource> source);

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override { return entries_[serving_].source->name(); }
  [[nodiscard]] ClockEvidence evidence() const override;
  [[nodiscard]] std::vector<SourceState> states() const override;

 private:
  struct Entry {
    std::unique_ptr<ClockSource> source;
    std::optional<ClockSample> sample{};  // none if the source gives none, or is refuted
    ClockEvidence evidence{};
    std::string trouble{};              // why it cannot serve; empty if it can
    std::optional<ClockSample> last{};  // the one before that was not wide, however old
    // The tightest sample that `sample` agrees with. A source that admits a large error for a while
    // is compared by this one, so that it does not seem to agree with any time.
    std::optional<ClockSample> tightest{};
    std::optional<std::uint64_t> common_ticks{};  // when it last had the common time
    bool is_wide = false;                         // much wider than `tightest`
    bool has_strayed = false;  // far from `tightest`, although its error still covers that
    bool has_jumped = false;   // away from the common time, and has not come back
    void refute(std::string why);
    [[nodiscard]] const ClockSample& compared() const { return has_strayed ? *sample : *tightest; }
  };
  // The two sources have contradicted each other, and have not agreed since.
  struct Dispute {
    Nanoseconds difference_ns = 0;  // the first source less the other
    Nanoseconds doubt_ns = 0;       // of that difference
    Nanoseconds errors_ns = 0;      // the least sum of their errors since it began

    [[nodiscard]] bool is_settled_by(Nanoseconds new_difference_ns, Nanoseconds new_doubt_ns) const;
  };

  void read(Entry& entry);
  void follow_tightest(Entry& entry) const;
  void judge_free_master(Entry& entry) const;
  [[nodiscard]] bool has_common_time(const Entry& entry) const;
  [[nodiscard]] bool had_common_time_as_long(const Entry& silent, const Entry& entry) const;
  void judge_jump(Entry& entry, const Entry& other);
  void follow_dispute(const Entry& entry, bool is_first);
  void compare(Entry& first, Entry& other);
  void note_difference(Nanoseconds difference_ns, Nanoseconds doubt_ns);
  void end_dispute();
  void apply_dispute(Entry& entry, const Entry& other);
  void judge_pair(Entry& first, Entry& other);
  void follow_common_time();
  [[nodiscard]] std::size_t choose() const;
  [[nodiscard]] bool outlasts_slew(std::size_t chosen);
  [[nodiscard]] bool is_within(Nanoseconds span_ns, std::optional<std::uint64_t> since_ticks,
                               const Entry& entry) const;

  SourceListOptions options_;
  std::vector<Entry> entries_;
  std::size_t serving_ = 0;
  std::optional<std::uint64_t> served_ticks_;      // of the latest sample that served
  std::optional<std::uint64_t> first_best_ticks_;  // when the first source was last the narrowest
  std::optional<std::uint64_t> traceable_ticks_;   // of the latest sample with a stated error
  std::optional<std::uint64_t> decided_ticks_;     // when no dispute was last open
  // The time on which all sources have agreed, as the serving source has carried it on since.
  std::optional<ClockSample> common_;
  std::optional<Dispute> dispute_;
  std::string contradiction_;
};

}  // namespace driftlock
