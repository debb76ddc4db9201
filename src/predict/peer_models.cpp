#include "src/predict/peer_models.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {
namespace {

constexpr std::size_t kLessonsPerStep = 32;
constexpr std::uint64_t kLessonsMin = 64;
constexpr double kFarthestSpreads = 50.0;

// The kernel falls to 1/e at this distance, in spreads.
constexpr double kKernelWidth = 6.0;
constexpr double kOutsideShare = 0.1;
constexpr double kSvmThreshold = 1.4;  // -ln of the similarity to the boundary
constexpr double kForestOrdinary = 0.5;
constexpr double kForestThreshold = 0.76;

// Unrelated programs may share a name, so the peers must be of about one size.
bool is_too_large(std::span<const double> deviations, const PeerBaseline& baseline) {
  constexpr float kClearSpreads = 3.0F;
  const auto at = [](const auto& values, Trait trait) {
    return values[static_cast<std::size_t>(trait)];
  };
  const auto outgrows = [&](Trait level) { return at(deviations, level) > kClearSpreads; };
  const bool works_more = std::max({at(deviations, Trait::kPace), at(deviations, Trait::kHold),
                                    at(deviations, Trait::kProcessor)}) > kClearSpreads;
  return at(baseline.spread, Trait::kMemory) < kClearSpreads * natural_spread(Trait::kMemory) &&
         !works_more &&
         (outgrows(Trait::kMemory) || outgrows(Trait::kDescriptors) || outgrows(Trait::kThreads));
}

}  // namespace

PeerModels::Models::Models(std::uint64_t seed)
    : forest(kTraits, seed),
      svm(OnlineOneClassSvm::with_width(kTraits, seed, kOutsideShare, kKernelWidth)) {}

PeerModels::PeerModels(std::uint64_t seed)
    : sets_{Models(seed), Models(seed + 1)}, random_(seed + 2) {}

bool PeerModels::is_ready() const {
  return std::max(sets_[0].learnt, sets_[1].learnt) >= kLessonsMin;
}

std::optional<Difference> PeerModels::judge(std::uint64_t number, const Traits& traits,
                                            const PeerBaseline& baseline) {
  Row row{};
  for (std::size_t i = 0; i < kTraits; ++i) {
    const double deviation = (traits[i] - baseline.middle[i]) / baseline.spread[i];
    if (!std::isnan(deviation)) row[i] = std::clamp(deviation, -kFarthestSpreads, kFarthestSpreads);
  }
  const auto most = static_cast<std::size_t>(
      std::ranges::max_element(row, {}, [](double each) { return std::abs(each); }) - row.begin());
  Models& taught = sets_[number % 2];
  const Models& judges = sets_[(number + 1) % 2];
  if (judges.learnt < kLessonsMin) {
    if (std::abs(row[most]) < kKernelWidth) offer(taught, row);
    return std::nullopt;
  }
  // The forest knows no scale: among nearly equal peers it isolates the smallest difference.
  const bool is_within_spread = std::abs(row[most]) < 1.0;
  const double isolation = is_within_spread ? 0.0
                                            : (judges.forest.score(row) - kForestOrdinary) /
                                                  (kForestThreshold - kForestOrdinary);
  const double distance = -std::log(std::clamp(judges.svm.similarity(row), 0.01, 1.0));
  const Difference found{.by_forest = static_cast<float>(std::pow(std::max(isolation, 0.0), 2.0)),
                         .by_svm = static_cast<float>(distance / kSvmThreshold),
                         .trait = static_cast<Trait>(most),
                         .value = traits[most],
                         .usual = baseline.middle[most],
                         .is_too_large = is_too_large(row, baseline)};
  // One faulty run must not hide the same fault in another.
  if (found.by_svm < 0.5F) offer(taught, row);
  return found;
}

// Each run of the step has the same chance (reservoir sampling, J. S. Vitter, 1985).
void PeerModels::offer(Models& models, const Row& row) {
  ++models.offered;
  if (models.lessons.size() < kLessonsPerStep) {
    models.lessons.push_back(row);
  } else if (const std::uint64_t at = random_.below(models.offered); at < kLessonsPerStep) {
    models.lessons[at] = row;
  }
}

void PeerModels::learn() {
  for (Models& models : sets_) {
    for (const Row& row : models.lessons) {
      models.forest.learn(row);
      models.svm.learn(row);
    }
    models.learnt += models.lessons.size();
    models.lessons.clear();
    models.offered = 0;
  }
}

}  // namespace driftlock
