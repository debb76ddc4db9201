// ProgramReport: what a program tells its host's agent about itself. docs/protocol.md, "Agents".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/wire/generated/numbers.hpp"
#include "src/wire/usage.hpp"

namespace driftlock {

// The only message of its connection.
struct ProgramReport {
  enum class Kind : std::uint8_t { kUsage = 1, kProgress = 2 };
  // The agent answers with one byte.
  enum class Answer : std::uint8_t { kTaken, kNotWatched, kTooManyResources };

  std::uint32_t magic = wire::kReportMagic;
  Kind kind = Kind::kProgress;
  ResourceName name;            // kUsage
  Amount amount;                // kUsage
  std::uint32_t within_ms = 0;  // kProgress: the next report is due by then; 0: the agent learns it

  [[nodiscard]] static Result<ProgramReport> of_usage(std::string_view name, double used,
                                                      double limit);
  [[nodiscard]] static Result<ProgramReport> of_progress(Nanoseconds within_ns);
  [[nodiscard]] static std::optional<ProgramReport> decode(std::span<const std::uint8_t> bytes);
};

}  // namespace driftlock
