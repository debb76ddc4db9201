// Features: the evidence for a lasting change in one client, from its samples. Owned by the
// predictor thread; pure.
//
// Each feature x is compared with the client's own mean m and mean deviation d, and summed:
//   evidence = max(0, evidence + min((x - m) / d, kStepMax) - kAllowance)
// (E. S. Page, "Continuous inspection schemes", 1954). One outlier adds little, a change that lasts
// adds up, and the last zero says when it began. While there is evidence, m and d learn slowly: a
// failure does not become usual before it is reported, but a new habit does in the end.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "src/predict/sample.hpp"

namespace driftlock {

enum class Feature : std::uint8_t {
  kSilence,          // current time past a due renewal; not accumulated
  kPauses,           // late renewals, and slow answers to requests to renew
  kHold,             // how long locks are held
  kPace,             // operations in a step
  kRepeats,          // requests that come again: answers were lost
  kProbeLatency,     // request to reply, at the node's interface or at the client's
  kProbeUnanswered,  // requests seen there without a reply
  // From the agent of the client's host.
  kMemory,     // growth towards a control group's limit; forecast by RunWatch
  kThrottled,  // time without a processor, after the control group's quota was cut
  kPressure,   // time in which the whole control group was stalled on memory
  kRunQueue,   // the longest wait for a processor
  kStopped,    // by a signal, a debugger or the freezer
  // The others have no trend. RunWatch finds them.
  kHostMemory,
  kAddressSpace,
  kDescriptors,
  kThreads,
  kDisk,
  kReported,  // a resource that the program reports itself
  kProgress,  // the program no longer reports progress
  kPeers,     // PeerModels find it unlike the other runs of its program
  kMix,       // LockMix finds that it asks for other locks, or for none
};
inline constexpr std::size_t kTrendFeatures = 12;
inline constexpr std::size_t kFeatures = 21;
using FeatureSet = std::bitset<kFeatures>;

const char* to_string(Feature feature);

// One feature of one client. Durations and counts are in log2, shares as they are.
struct Trend {
  float usual = 0.0F;
  float deviation = 0.0F;
  float recent = 0.0F;
  float evidence = 0.0F;
  std::uint32_t samples = 0;
  Nanoseconds since_ns = 0;  // the first sample of the evidence
};

class ClientTrends {
 public:
  // `common_latency`: what many other clients see now. It is the fault of the node or the network.
  void add(const ClientSample& sample, float common_latency = 0.0F);
  [[nodiscard]] const Trend& of(Feature feature) const {
    return trends_[static_cast<std::size_t>(feature)];
  }
  // Too few samples to say what is usual.
  [[nodiscard]] bool warming() const;
  // The agent's last report; kUnknown if there was none lately.
  [[nodiscard]] const HostSigns& host() const { return host_; }
  // The cause, if the host's signs show that the client is too starved to keep renewing.
  [[nodiscard]] std::optional<Feature> starvation() const;
  // Whether its quota was cut to next to nothing. A quota that it started with does not count.
  [[nodiscard]] bool has_lost_quota() const;

 private:
  void add(Feature feature, float value, Nanoseconds at_ns);

  void add_host(const ClientSample& sample);
  void add_throttling(Nanoseconds at_ns);
  [[nodiscard]] bool is_quota_cut() const;
  [[nodiscard]] Trend& trend_of(Feature feature) {
    return trends_[static_cast<std::size_t>(feature)];
  }

  std::array<Trend, kTrendFeatures> trends_{};
  HostSigns host_;
  Nanoseconds host_ns_ = 0;
  float former_quota_ = 0.0F;  // the highest, fading
};

// Whether the client has been silent for longer than a live one would be. Needs no history.
[[nodiscard]] bool is_silent(const ClientSample& sample);

}  // namespace driftlock
