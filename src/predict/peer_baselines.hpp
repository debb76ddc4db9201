// PeerBaselines: what is usual for the runs of one program at one age. Pure, and bounded.
//
// The peers of a run are the runs of its program that are about as old. If too few of those are
// alive, the traits that other runs had at that age are added. The baseline of a trait is the
// range between the quartiles, which a quarter of the peers cannot move. Of three peers, the two
// nearest take the place of the quartiles.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "src/predict/traits.hpp"

namespace driftlock {

// Runs of one program whose ages differ by a factor of 1.4 at most.
struct Cohort {
  std::uint64_t program = 0;
  int age_band = -1;  // negative: too young to be compared

  [[nodiscard]] static Cohort of(std::uint64_t program, double age_s);
  bool operator==(const Cohort&) const = default;
  bool operator<(const Cohort& other) const {
    return std::pair(program, age_band) < std::pair(other.program, other.age_band);
  }
};

struct PeerBaseline {
  Traits middle{};
  Traits spread{};  // estimates the standard deviation; at least the natural spread
};

class PeerBaselines {
 public:
  static constexpr std::size_t kPeersMin = 3;  // the judged run among them

  // Forgets which runs are alive.
  void begin_step();
  // Adds a run that is alive. `has_entered`: it was in another cohort at the last step.
  void add(const Cohort& cohort, const Traits& traits, bool has_entered);
  // Call it after all runs of the step are added. Null if the cohort has too few peers.
  [[nodiscard]] const PeerBaseline* of(const Cohort& cohort);

 private:
  struct Entries {
    std::deque<Traits> traits;  // of the last runs, as each entered the cohort
    std::uint64_t step = 0;     // of the last entry
  };
  [[nodiscard]] std::vector<const Traits*> peers_of(const Cohort& cohort) const;

  std::map<Cohort, std::vector<Traits>> alive_;
  std::map<Cohort, Entries> entries_;
  std::map<Cohort, PeerBaseline> baselines_;  // of this step
  std::uint64_t step_ = 0;
};

}  // namespace driftlock
