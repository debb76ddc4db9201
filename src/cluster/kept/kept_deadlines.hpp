// KeptDeadlines: when the kept locks of all nodes end, by a time that steps of this node's clock do
// not affect. Owned by the KeptLoader. docs/kept-locks.md, "If clocks are set".
//
// A record states its end as a time of day, by its writer's clock. If clocks are set one after the
// other, that time says nothing to the next owner. But a record also states the time that was left
// when it was written, and every node sees it being written, by its watch.
//
// Invariant: a lock's true end is never later than the moment of seeing plus that time left.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/lock/kept/stored_hold.hpp"

namespace driftlock::cluster {

class KeptDeadlines {
 public:
  // The watch has told of a record, under its key at the coordinator.
  void written(const std::string& key, const StoredHold& hold);
  void deleted(const std::string& key) { seen_.erase(key); }
  // Call it with a reading that is newer than the calls above.
  void turn(const ClockReading& now);

  // The end of a kept lock, by this node's clock at the last turn. `ahead_ns`: SteadyTime::ahead().
  [[nodiscard]] Nanoseconds end_of(const std::string& key, const StoredHold& hold,
                                   Nanoseconds ahead_ns) const;

 private:
  struct Seen {
    Nanoseconds until_ns = 0;  // as in the record
    Nanoseconds left_ns = 0;
    Nanoseconds steady_ns = kNever;  // of the first turn after the watch has told
  };

  std::map<std::string, Seen> seen_;
  std::vector<std::string> undated_;      // keys that wait for that turn
  std::optional<Nanoseconds> jumped_ns_;  // of the last reading
  Nanoseconds set_ns_ = 0;                // the clock less the steady time
  bool was_set_ = false;
  Nanoseconds swept_at_ns_ = kLongAgo;  // steady
};

}  // namespace driftlock::cluster
