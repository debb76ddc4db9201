// PathReports: validates reports from the probes of client hosts, and keeps them for the observer.
// Owned by one lcore.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "src/lock/activity.hpp"
#include "src/lock/engine_io.hpp"
#include "src/lock/tables/session_table.hpp"

namespace driftlock {

class PathReports {
 public:
  explicit PathReports(const SessionTable& sessions) : sessions_(sessions) {}

  [[nodiscard]] wire::Status accept(std::uint32_t session, const wire::ProbeReport& report,
                                    const RequestContext& context);
  // Returns the last report and clears it.
  [[nodiscard]] std::optional<PathReport> take() { return std::exchange(last_, std::nullopt); }

 private:
  const SessionTable& sessions_;
  std::optional<PathReport> last_;
};

}  // namespace driftlock
