#include "src/node/log/log_budget.hpp"

#include <chrono>
#include <utility>

namespace driftlock {
namespace {

constexpr double kPerSecond = 20.0;
constexpr double kAtOnce = 200.0;
// Messages with a text of another program in them are of ever new kinds.
constexpr std::size_t kKindsMax = 1000;

}  // namespace

std::optional<std::uint64_t> LogBudget::take(std::string_view message) {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return take(message, now / std::chrono::nanoseconds(1));
}

std::optional<std::uint64_t> LogBudget::take(std::string_view message, Nanoseconds now_ns) {
  const std::lock_guard lock(mutex_);
  auto found = kinds_.find(message);
  if (found == kinds_.end()) {
    if (kinds_.size() == kKindsMax) kinds_.clear();
    found = kinds_.emplace(message, Kind{}).first;
  }
  Kind& kind = found->second;
  if (!kind.budget.take(now_ns, kPerSecond, kAtOnce)) {
    ++kind.left_out;
    return std::nullopt;
  }
  return std::exchange(kind.left_out, 0);
}

}  // namespace driftlock
