// AuditLog: records forced changes to locks, clients and the node, one line per event: `audit
// event=lease_expired client=7 ...`. Each lcore's events come by a ring, which turn()
// empties; control threads note theirs themselves. Each kind of event is rate-limited, and the
// suppressed ones are counted.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/token_bucket.hpp"
#include "src/lock/audit_event.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {

class AuditLog {
 public:
  // The events of log.grants, which have a larger budget.
  static constexpr const char* kGranted = "granted";
  static constexpr const char* kHoldEnded = "hold_ended";

  using Write = std::function<void(const std::vector<LogField>&)>;

  // Several threads may call `write` at once, so that one that the log blocks delays no other.
  explicit AuditLog(Write write, std::size_t lcores = 1);

  [[nodiscard]] AuditRing& ring(std::size_t lcore = 0) { return sources_[lcore]->ring; }
  // After the lcores have ended: writes what is left.
  void stop();

  // caller: any control thread. `now_ns`: of a clock that never steps.
  void note(std::string_view event, std::initializer_list<LogField> fields, Nanoseconds now_ns);
  void note(std::string_view event, std::initializer_list<LogField> fields);
  // Writes the lcores' events and the counts of suppressed ones. caller: one thread.
  void turn(Nanoseconds now_ns);

 private:
  struct Kind {
    TokenBucket budget;
    std::uint64_t left_out = 0;  // suppressed and not reported yet
    Nanoseconds since_ns = 0;    // time of the first suppressed event
    void leave_out(std::uint64_t count, Nanoseconds now_ns);
  };

  struct Source {
    AuditRing ring{4096};
    std::uint64_t lost = 0;  // ring overflows reported so far
  };

  void note(const AuditEvent& event, Nanoseconds now_ns);
  void write(std::string_view event, std::vector<LogField> fields, Nanoseconds now_ns);
  void write_left_out(Nanoseconds now_ns, bool all);

  const Write write_;
  std::vector<std::unique_ptr<Source>> sources_;  // by lcore
  std::mutex mutex_;                              // guards what follows
  std::map<std::string, Kind, std::less<>> kinds_;
};

}  // namespace driftlock
