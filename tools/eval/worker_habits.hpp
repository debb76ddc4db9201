// What a client of `driftlock-eval worker` does between and during its holds: its pace, with
// bursts, nights and pauses, and real work on processor, memory or disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/base/random.hpp"
#include "src/base/result.hpp"
#include "src/base/time.hpp"

namespace driftlock::eval {

struct Habits {
  double think_s = 1.0;  // mean, between two holds
  double hold_s = 0.03;  // median
  double spread = 0.5;   // sigma of ln(hold)
  bool bursts = false;   // about every 5 minutes, 20 times the pace for 5 to 30 s
  bool nights = false;   // 200 s of every 600: a tenth of the pace, holds twice as long
  bool pauses = false;   // about every minute, it stands still for 50 to 500 ms
  std::uint64_t seed = 1;
};

class Pace {
 public:
  explicit Pace(const Habits& habits);
  [[nodiscard]] Nanoseconds think_ns(Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds hold_ns(Nanoseconds now_ns);
  // Sleeps if a pause is due.
  void pause_if_due(Nanoseconds now_ns);

 private:
  [[nodiscard]] bool is_night(Nanoseconds now_ns) const;
  [[nodiscard]] Nanoseconds after(Nanoseconds now_ns, double mean_s);

  const Habits habits_;
  Random random_;
  const Nanoseconds night_phase_ns_;
  Nanoseconds burst_from_ns_ = 0;
  Nanoseconds burst_until_ns_ = 0;
  Nanoseconds pause_at_ns_ = 0;
};

// Done once in each hold. It blocks.
class Work {
 public:
  Work() = default;
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;
  ~Work();

  // none; cpu: computes for 5 ms; memory: reads every page of `file`; disk: reads 16 KiB of it,
  // past the cache.
  [[nodiscard]] Status open(const std::string& kind, const std::string& file);
  void run() const;
  // Grows the leaked, written memory to `bytes`.
  void leak_up_to(std::size_t bytes);

 private:
  std::string kind_;
  int descriptor_ = -1;
  void* mapped_ = nullptr;
  std::size_t bytes_ = 0;
  std::vector<std::vector<char>> leaked_;
};

}  // namespace driftlock::eval
