#include "src/predict/peer_baselines.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {
namespace {

constexpr double kComparedFromSeconds = 20.0;
constexpr int kMatureBand = 15;  // an hour; living runs of any greater age are peers
constexpr std::size_t kEntriesPerCohort = 16;
constexpr std::size_t kEarlierRunsMin = 4;
constexpr std::size_t kCohortsMax = 4096;

Cohort among_living(const Cohort& cohort) {
  return {cohort.program, std::min(cohort.age_band, kMatureBand)};
}

PeerBaseline baseline_of(const std::vector<const Traits*>& peers) {
  constexpr float kDeviationsBetweenQuartiles = 1.35F;
  PeerBaseline baseline;
  std::vector<float> values;
  for (std::size_t i = 0; i < kTraits; ++i) {
    values.clear();
    for (const Traits* peer : peers) {
      if (!std::isnan((*peer)[i])) values.push_back((*peer)[i]);
    }
    baseline.middle[i] = NAN;
    if (values.size() < PeerBaselines::kPeersMin) continue;
    std::ranges::sort(values);
    if (values.size() == 3)
      values.erase(values[1] - values[0] > values[2] - values[1] ? values.begin()
                                                                 : values.end() - 1);
    const float low = values[values.size() / 4];
    const float high = values[values.size() - 1 - values.size() / 4];
    baseline.middle[i] = (low + high) / 2.0F;
    baseline.spread[i] =
        std::max((high - low) / kDeviationsBetweenQuartiles, natural_spread(static_cast<Trait>(i)));
  }
  return baseline;
}

}  // namespace

Cohort Cohort::of(std::uint64_t program, double age_s) {
  if (age_s < kComparedFromSeconds) return {program, -1};
  return {program, static_cast<int>(2.0 * std::log2(age_s / kComparedFromSeconds))};
}

void PeerBaselines::begin_step() {
  alive_.clear();
  baselines_.clear();
  ++step_;
  if (entries_.size() < kCohortsMax) return;
  // The older half gives way.
  std::vector<std::uint64_t> steps;
  steps.reserve(entries_.size());
  for (const auto& [cohort, entries] : entries_) steps.push_back(entries.step);
  std::ranges::sort(steps);
  std::erase_if(entries_, [median = steps[steps.size() / 2]](const auto& each) {
    return each.second.step <= median;
  });
}

void PeerBaselines::add(const Cohort& cohort, const Traits& traits, bool has_entered) {
  if (cohort.age_band < 0) return;
  alive_[among_living(cohort)].push_back(traits);
  if (!has_entered || entries_.size() >= kCohortsMax) return;
  Entries& entries = entries_[cohort];
  entries.step = step_;
  if (entries.traits.size() == kEntriesPerCohort) entries.traits.pop_front();
  entries.traits.push_back(traits);
}

std::vector<const Traits*> PeerBaselines::peers_of(const Cohort& cohort) const {
  std::vector<const Traits*> peers;
  const int band = among_living(cohort).age_band;
  for (const int near : {band - 1, band, band + 1}) {
    const auto alive = alive_.find({cohort.program, near});
    if (alive == alive_.end()) continue;
    for (const Traits& each : alive->second) peers.push_back(&each);
  }
  if (peers.size() >= kPeersMin) return peers;
  // The run is between the ages at which others entered its cohort and the next one.
  peers.clear();
  for (const int entered : {cohort.age_band, cohort.age_band + 1}) {
    const auto entries = entries_.find({cohort.program, entered});
    if (entries == entries_.end() || entries->second.traits.size() < kEarlierRunsMin) return {};
    for (const Traits& each : entries->second.traits) peers.push_back(&each);
  }
  return peers;
}

const PeerBaseline* PeerBaselines::of(const Cohort& cohort) {
  if (cohort.age_band < 0) return nullptr;
  if (const auto known = baselines_.find(cohort); known != baselines_.end()) return &known->second;
  const std::vector<const Traits*> peers = peers_of(cohort);
  return peers.empty() ? nullptr : &(baselines_[cohort] = baseline_of(peers));
}

}  // namespace driftlock
