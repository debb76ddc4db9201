#include "src/predict/memory_trend.hpp"

#include <algorithm>
#include <limits>

namespace driftlock {
namespace {

constexpr float kRiseMin = 0.0005F;               // less is noise
constexpr float kFallMin = 0.05F;                 // ends a growth
constexpr std::uint32_t kRisesMin = 3;            // one large allocation may span two reports
constexpr Nanoseconds kPlateauNs = 15 * kSecond;  // without a rise; ends a growth
constexpr Nanoseconds kGrowthWindowNs = 60 * kSecond;
constexpr float kPeakDecayPerSecond = 0.01F / 60.0F;

float in_seconds(Nanoseconds span_ns) {
  return static_cast<float>(span_ns) / static_cast<float>(kSecond);
}

}  // namespace

void MemoryTrend::add(float share, Nanoseconds at_ns) {
  if (share_ == 0.0F || at_ns <= at_ns_) {  // a new limit, or the clock was set
    peak_ = share;
    rises_ = 0;
  } else if (share > peak_ + kRiseMin) {
    if (rises_++ == 0) {
      first_rise_ = (peak_ + share) / 2.0F;
      base_ = peak_;
      since_ns_ = at_ns_;
    }
    peak_ = share;
    rose_ns_ = at_ns;
  } else if (share < peak_ - kFallMin || at_ns - rose_ns_ > kPlateauNs) {
    rises_ = 0;
    peak_ -= std::clamp(peak_ - share, 0.0F, kPeakDecayPerSecond * in_seconds(at_ns - at_ns_));
  }
  share_ = share;
  at_ns_ = at_ns;
  if (rises_ != 0 && at_ns - since_ns_ > kGrowthWindowNs) {
    base_ = peak_ - (peak_ - base_) * in_seconds(kGrowthWindowNs) / grown_s();
    since_ns_ = at_ns - kGrowthWindowNs;
  }
}

float MemoryTrend::grown_s() const {
  return in_seconds(at_ns_ - since_ns_);
}

float MemoryTrend::seconds_left() const {
  if (rises_ < kRisesMin) return std::numeric_limits<float>::infinity();
  return std::max(1.0F - peak_, kRiseMin) / (peak_ - base_) * grown_s();
}

// Collectors let a heap grow to about twice its live size, and collect before it nears the limit.
bool MemoryTrend::may_be_garbage() const {
  constexpr float kCollectedShare = 0.85F;
  return share_ < std::min(2.0F * first_rise_, kCollectedShare);
}

float MemoryTrend::urgency() const {
  constexpr float kImminentSeconds = 10.0F;  // less than an alert waits
  if (may_be_garbage() || seconds_left() > kImminentSeconds) return 0.0F;
  return 2.0F * grown_s() / seconds_left();
}

// A program that loads its data grows quickly, too. So it must be close to the limit.
bool MemoryTrend::is_critical() const {
  constexpr float kNearShare = 0.95F;
  constexpr float kNearSeconds = 20.0F;
  return share_ >= kNearShare && seconds_left() <= kNearSeconds;
}

}  // namespace driftlock
