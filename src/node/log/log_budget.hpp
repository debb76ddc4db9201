// LogBudget: a rate limit for each kind of log message. A thousand clients that fail together must
// not hide what else happens. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/token_bucket.hpp"

namespace driftlock {

class LogBudget {
 public:
  // Nothing if this message must be suppressed; otherwise the number suppressed since the last one
  // written.
  [[nodiscard]] std::optional<std::uint64_t> take(std::string_view message);
  [[nodiscard]] std::optional<std::uint64_t> take(std::string_view message, Nanoseconds now_ns);

 private:
  struct Kind {
    TokenBucket budget;
    std::uint64_t left_out = 0;
  };
  std::mutex mutex_;
  std::map<std::string, Kind, std::less<>> kinds_;  // few, because messages are literals
};

}  // namespace driftlock
