// LogBudget: what one kind of message may fill of the log. A thousand clients that fail together
// must not hide what else happens. Any thread.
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
  // How many of this message were left out since the last that was not; nothing where this one is
  // to be left out, too.
  [[nodiscard]] std::optional<std::uint64_t> take(std::string_view message);
  [[nodiscard]] std::optional<std::uint64_t> take(std::string_view message, Nanoseconds now_ns);

 private:
  struct Kind {
    TokenBucket budget;
    std::uint64_t left_out = 0;
  };
  std::mutex mutex_;
  std::map<std::string, Kind, std::less<>> kinds_;  // few: messages are written in the source
};

}  // namespace driftlock
