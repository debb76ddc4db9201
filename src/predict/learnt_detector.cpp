#include "src/predict/learnt_detector.hpp"

#include <cmath>

namespace driftlock {

LearntDetector::LearntDetector(Detector kind, const FeatureSet& features, std::uint64_t seed)
    : random_(seed + 1) {
  constexpr double kNu = 0.5;
  for (std::size_t i = 1; i < kFeatures; ++i) {  // silence has no trend
    if (features[i]) columns_.push_back(static_cast<Feature>(i));
  }
  if (kind == Detector::kForest) {
    model_.emplace<StreamingForest>(columns_.size(), seed);
  } else {
    model_.emplace<OnlineOneClassSvm>(columns_.size(), seed, kNu);
  }
}

LearntDetector::Lesson LearntDetector::row_of(const ClientTrends& trends) const {
  Lesson row{};
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const Trend& trend = trends.of(columns_[i]);
    row[i] = static_cast<double>(trend.evidence + std::fabs(trend.recent - trend.usual));
  }
  return row;
}

double LearntDetector::score(const Lesson& lesson) {
  const std::span<const double> row(lesson.data(), columns_.size());
  const auto* forest = std::get_if<StreamingForest>(&model_);
  return forest != nullptr ? forest->score(row) : std::get<OnlineOneClassSvm>(model_).score(row);
}

double LearntDetector::judge(const ClientTrends& trends) {
  return tail_.strangeness(score(row_of(trends)));
}

// Each client of the step has the same chance (reservoir sampling, J. S. Vitter, 1985).
void LearntDetector::offer(const ClientTrends& trends) {
  ++offered_;
  if (lessons_.size() < kLessonsMax) {
    lessons_.push_back(row_of(trends));
  } else if (const std::uint64_t at = random_.below(offered_); at < lessons_.size()) {
    lessons_[at] = row_of(trends);
  }
}

// Alarms are learned too. Otherwise the thresholds would creep down and raise ever more alarms.
void LearntDetector::learn() {
  for (const Lesson& lesson : lessons_) {
    if (++learnt_ > 2 * kLessonsMax) tail_.learn(score(lesson));
    const std::span<const double> row(lesson.data(), columns_.size());
    if (auto* forest = std::get_if<StreamingForest>(&model_)) {
      forest->learn(row);
    } else {
      std::get<OnlineOneClassSvm>(model_).learn(row);
    }
  }
  lessons_.clear();
  offered_ = 0;
}

}  // namespace driftlock
