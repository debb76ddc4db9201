// KeptOracle: what programs were told of kept locks and values, and which answers contradict that.
// The Oracle checks that nobody else holds a kept lock. One thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "src/wire/wire.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

struct KeptPromise {
  std::uint32_t key = 0;
  wire::Mode mode = wire::Mode::kExclusive;
  std::uint16_t permits = 1;
  std::uint64_t token = 0;
  std::uint64_t secret = 0;
  Nanoseconds asked_ns = 0;  // true time, as is the end
  Nanoseconds until_ns = 0;
  bool is_void = false;  // its holder had been fenced off before
};

class KeptOracle {
 public:
  explicit KeptOracle(Events& events) : events_(events) {}

  void promise(const KeptPromise& promise) { promises_.push_back(promise); }
  // A program is about to release the lock by its handle.
  void end(const KeptPromise& handle) { ended_.emplace(handle.token, handle.secret); }
  // The store loses what was asked of it before this time.
  void lose_stored(Nanoseconds before_ns) { lost_before_ns_ = before_ns; }
  [[nodiscard]] bool has_lost_stored() const { return lost_before_ns_ != kLongAgo; }

  // Also those that are over, oldest first. Any program may use their handles.
  [[nodiscard]] const std::vector<KeptPromise>& promises() const { return promises_; }
  [[nodiscard]] bool is_in_force(const KeptPromise& promise) const;

  // A node has answered that the handle's lock is not kept.
  void check_gone(const KeptPromise& handle);

  [[nodiscard]] static std::string value_of(std::uint64_t token, std::uint64_t serial);
  void value_stored(std::uint64_t token, std::uint64_t serial, Nanoseconds asked_ns);
  [[nodiscard]] std::uint64_t stored_serial(std::uint64_t token) const;
  // `least_serial` was stored before the value was asked for. `is_held`: the hold certainly lasts.
  void check_value(std::uint64_t token, const std::string& value, std::uint64_t least_serial,
                   bool is_held);

 private:
  struct StoredValue {
    std::uint64_t serial = 0;
    Nanoseconds asked_ns = kLongAgo;
  };

  Events& events_;
  std::vector<KeptPromise> promises_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> ended_;  // tokens and secrets
  std::map<std::uint64_t, StoredValue> values_;              // by token
  Nanoseconds lost_before_ns_ = kLongAgo;
};

}  // namespace driftlock::sim
