// BestEvidence: the default detector, for one session. It separates a client's health from its
// workload, and only health makes a client suspect. Pure.
//
//   longer holds, more requests, other locks   are reported, and alert nobody
//   the host's signs                           count against the client's own past
//   pauses, repeats and slow answers           the same; with peers, only if the client differs too
//   a leak                                     counts if the client alone is large and keeps
//   growing,
//                                              and its workload does not explain that
#pragma once

#include "src/predict/lock_mix.hpp"
#include "src/predict/score.hpp"

namespace driftlock {

// Sets the score's strangeness, cause and trend from the sum of these features.
void sum_trends(const ClientTrends& trends, const FeatureSet& features, ClientScore& score);

class BestEvidence {
 public:
  // `score` has the opinions of the sum and of the models, and gets this detector's decision.
  void decide(const ClientSample& sample, const ClientTrends& trends, const FeatureSet& features,
              float threshold, ClientScore& score);

 private:
  [[nodiscard]] std::optional<WorkloadChange> find_change(const ClientTrends& trends,
                                                          const FeatureSet& features,
                                                          float threshold) const;
  [[nodiscard]] bool grows_steadily(const ClientSample& sample);

  LockMix mix_;
  bool had_changed_ = false;
  // The highest use of memory, descriptors and threads, in steps, since the client is too large.
  std::array<float, 3> peaks_{};
  Nanoseconds rose_ns_ = 0;
  Nanoseconds pause_ns_ = 0;  // between the last two rises
  int rises_ = 0;
};

}  // namespace driftlock
