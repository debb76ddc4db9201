// LapsedHolds: the detached holds of one lock that ran out before their jobs unlocked them, and
// that a later hold on this host has replaced. Such a job may still call `unlock NAME` or `keep
// NAME`. A plain value.
//
// A command belongs to the job with whose `lock` command it shares its nearest ancestor.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock::cli {

// A word for each ancestor of a process, the nearest first. The process's control group stands
// before the first ancestor outside that group, since the commands of a systemd unit share no
// process but systemd.
using Lineage = std::vector<std::string>;
[[nodiscard]] Lineage own_lineage();

enum class MeantHold : std::uint8_t { kCurrent, kLapsed, kEither, kUnlocked };

class LapsedHolds {
 public:
  // `text`: from text(). Holds that were replaced more than a day before `now_ns` are left out.
  LapsedHolds(const std::string& text, Nanoseconds now_ns);
  // Empty if there is no hold.
  [[nodiscard]] std::string text() const;

  // The hold of `taker` is replaced by another.
  void add(std::uint64_t token, const Lineage& taker);
  void remove(std::uint64_t token);
  // `releases`: the caller's job sends no further command, so its hold is removed.
  [[nodiscard]] MeantHold find_meant(const Lineage& caller, std::uint64_t current_token,
                                     const Lineage& current_taker, bool releases);

 private:
  struct Hold {
    std::uint64_t token = 0;
    Nanoseconds replaced_ns = 0;
    Lineage taker;  // empty: the hold is current, and an `unlock` that may be its own was refused
  };

  Nanoseconds now_ns_;
  std::vector<Hold> holds_;
};

}  // namespace driftlock::cli
