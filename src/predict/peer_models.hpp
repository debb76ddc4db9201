// PeerModels: an Isolation Forest and a One-Class SVM that find the run which differs from its
// peers. They learn how runs usually deviate from their baselines, in all programs together, so a
// small fleet is judged within a minute. Pure.
//
// A model that learned from a run would take that run's slow drift for normal. So there are two
// sets of models: each run teaches one set, and is judged by the other.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "src/predict/isolation_forest.hpp"
#include "src/predict/one_class_svm.hpp"
#include "src/predict/peer_baselines.hpp"

namespace driftlock {

struct Difference {
  // 0: like its peers; 1: at the default threshold.
  float by_forest = 0.0F;
  float by_svm = 0.0F;
  // The trait in which the run differs most, its value, and that of the peers.
  Trait trait = Trait::kMemory;
  float value = 0.0F;
  float usual = 0.0F;
  bool is_too_large = false;  // it uses more than peers that are alike, without more work
};

class PeerModels {
 public:
  explicit PeerModels(std::uint64_t seed);

  [[nodiscard]] bool is_ready() const;
  // Also offers the run to learn(). `number` is the same in all calls for one run; runs are
  // numbered consecutively. Nothing until the models are ready.
  [[nodiscard]] std::optional<Difference> judge(std::uint64_t number, const Traits& traits,
                                                const PeerBaseline& baseline);
  // Learns from a random subset of the runs that were judged since the last call.
  void learn();

 private:
  using Row = std::array<double, kTraits>;  // deviations from the baseline, in its spreads
  struct Models {
    explicit Models(std::uint64_t seed);
    StreamingForest forest;
    OnlineOneClassSvm svm;
    std::vector<Row> lessons;
    std::uint64_t offered = 0;  // since the last learn()
    std::uint64_t learnt = 0;
  };
  void offer(Models& models, const Row& row);

  std::array<Models, 2> sets_;
  Random random_;
};

}  // namespace driftlock
