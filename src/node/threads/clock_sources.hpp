// Which clock source the options name. Called once, by the main thread.
#pragma once

#include <memory>

#include "src/clock/source.hpp"
#include "src/lock/time_source.hpp"
#include "src/node/config/options.hpp"

namespace driftlock {

// What the node says that it follows.
[[nodiscard]] TimeSource time_source_of(const Options::Clock& options);

// The source that the options name.
[[nodiscard]] Result<std::unique_ptr<ClockSource>> open_clock_source(
    const Options::Clock& options, const std::string& state_directory);

}  // namespace driftlock
