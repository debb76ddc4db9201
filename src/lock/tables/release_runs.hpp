// ReleaseRuns: which locks one session takes again and again, so that a release is answered with an
// early grant. Owned by one lcore; only releases that ask for one come here.
//
// A lock is granted early after a run of releases by one session. A grant that comes back unused
// costs what 16 used ones earn. If the run has not earned that, the next one must be four times as
// long; and a session in debt needs long runs at all its locks. So if locks rotate among clients,
// grants stop after a few mistakes. A hash collision evicts the entry.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <memory_resource>
#include <vector>

namespace driftlock {

class ReleaseRuns {
 public:
  ReleaseRuns(std::uint32_t locks, std::uint32_t sessions_max, std::pmr::memory_resource* memory)
      : runs_(std::bit_ceil(locks), memory), debts_(sessions_max, memory) {}

  void begin_session(std::uint32_t session) { debts_[session] = 0; }

  // Whether the session is expected to ask next.
  [[nodiscard]] bool released(std::uint64_t key_hash, std::uint32_t session) {
    Run& run = run_of(key_hash);
    if (run.tag != static_cast<std::uint32_t>(key_hash)) {
      run = {.tag = static_cast<std::uint32_t>(key_hash)};
    }
    if (run.session != session) run.length = 0;
    run.session = session;
    if (run.length < 2 * kNeededMax) ++run.length;
    if (run.length == 2 * kNeededMax) run.needed = kNeededMin;  // forgive old mistakes
    return run.length >=
           (debts_[session] > kDebtBorne ? std::max(run.needed, kNeededInDebt) : run.needed);
  }
  void used(std::uint32_t session) {
    if (debts_[session] > 0) --debts_[session];
  }
  void unused(std::uint64_t key_hash, std::uint32_t session) {
    debts_[session] = static_cast<std::uint8_t>(std::min(debts_[session] + kMistake, 255));
    Run& run = run_of(key_hash);
    if (run.tag != static_cast<std::uint32_t>(key_hash)) return;
    const bool has_paid = run.length >= run.needed + kMistake;
    run.length = 0;
    run.needed =
        has_paid ? kNeededMin : std::min(static_cast<std::uint16_t>(4 * run.needed), kNeededMax);
  }

 private:
  static constexpr std::uint16_t kNeededMin = 3;
  static constexpr std::uint16_t kNeededInDebt = 32;
  static constexpr std::uint16_t kNeededMax = 192;
  static constexpr int kMistake = 16;
  static constexpr int kDebtBorne = 2 * kMistake;
  struct Run {
    std::uint32_t tag = 0;
    std::uint32_t session = 0;
    std::uint16_t length = 0;
    std::uint16_t needed = kNeededMin;
  };
  [[nodiscard]] Run& run_of(std::uint64_t key_hash) {
    return runs_[(key_hash >> 32U) & (runs_.size() - 1)];
  }

  std::pmr::vector<Run> runs_;
  std::pmr::vector<std::uint8_t> debts_;  // by session
};

}  // namespace driftlock
