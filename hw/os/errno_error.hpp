// The Error of a system call that has just failed.
#pragma once

#include <cerrno>
#include <cstring>
#include <string>

#include "src/base/result.hpp"

namespace driftlock {

[[nodiscard]] inline Error errno_error(const std::string& what) {
  const ErrorCode code = errno == ECONNREFUSED ? ErrorCode::kNobodyListens : ErrorCode::kRefused;
  return Error{what + ": " + std::strerror(errno), code};
}

}  // namespace driftlock
