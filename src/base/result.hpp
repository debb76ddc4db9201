// Result<T>: the value of an operation that can fail (a file, a device, a peer), or an Error whose
// message tells a person what to do. Not for programmers' errors: those assert.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

#include "src/base/assert.hpp"

namespace driftlock {

// Programs decide by this, and never by an Error's message.
enum class ErrorCode : std::uint8_t {
  kRefused,  // none of the others
  kUsage,
  kDenied,
  kNoAnswer,
  kNobodyListens,
  kUnknown,  // an order may or may not have been carried out
  kWrongTarget,
  kTooMany,
  kNotHeld,
  kNoSuchNode,
  kStillThere,
  kTooSoon,
  kLastOperator,
};

struct Error {
  std::string message;
  ErrorCode code = ErrorCode::kRefused;
};

template <typename T>
class [[nodiscard]] Result {
 public:
  // Implicit, so that a function may simply return a value or an Error.
  Result(T value) : state_(std::in_place, std::move(value)) {}
  Result(Error error) : state_(std::unexpect, std::move(error)) {}

  [[nodiscard]] bool ok() const { return state_.has_value(); }
  explicit operator bool() const { return ok(); }

  [[nodiscard]] T& value() & {
    DRIFTLOCK_ASSERT(ok());
    return *state_;
  }
  [[nodiscard]] const T& value() const& {
    DRIFTLOCK_ASSERT(ok());
    return *state_;
  }
  [[nodiscard]] T&& value() && {
    DRIFTLOCK_ASSERT(ok());
    return *std::move(state_);
  }
  [[nodiscard]] const Error& error() const {
    DRIFTLOCK_ASSERT(!ok());
    return state_.error();
  }

  T& operator*() & { return value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

 private:
  std::expected<T, Error> state_;
};

// The result of an operation that can fail but has no value.
struct Done {};
using Status = Result<Done>;
inline Status done() {
  return Done{};
}

}  // namespace driftlock
