// An Error as it travels in an answer.
#pragma once

#include <array>

#include "src/answers/fields.hpp"

namespace driftlock::admin {

// In the order of ErrorCode.
inline constexpr std::array<std::string_view, 13> kErrorWords{
    "refused",  "usage",    "denied",       "no_answer",   "no_answer", "unknown",      "ambiguous",
    "too_many", "not_held", "no_such_node", "still_there", "too_soon",  "last_operator"};

struct RefusedQuestion {
  std::optional<std::string> error;
  std::string reason;  // a later release may have other words

  void fields(auto& f) {
    f("error", error);
    f("reason", reason, kMayLack);
  }
};

}  // namespace driftlock::admin
