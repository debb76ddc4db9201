// MemoryTrend: when a client reaches its memory limit, if its use goes on growing. Pure.
//
// Only growth above the highest level that the client has survived counts. So a heap that a
// collector empties again and again, or a cache that is full, is no leak.
#pragma once

#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock {

class MemoryTrend {
 public:
  // `share` of the limit is in use.
  void add(float share, Nanoseconds at_ns);

  [[nodiscard]] float share() const { return share_; }
  [[nodiscard]] Nanoseconds since_ns() const { return since_ns_; }  // of this growth
  // Infinite if the use does not grow.
  [[nodiscard]] float seconds_left() const;
  // 0 without growth. 1 if the growth has taken a third of the room that was left at its start, and
  // the rest lasts two minutes at most.
  [[nodiscard]] float urgency() const;
  // Whether the limit is so near that the client should give its locks up.
  [[nodiscard]] bool is_critical() const;

 private:
  [[nodiscard]] bool may_be_garbage() const;
  [[nodiscard]] float grown_s() const;

  Nanoseconds at_ns_ = 0;
  Nanoseconds since_ns_ = 0;
  Nanoseconds rose_ns_ = 0;  // the last rise of the peak
  float share_ = 0.0F;
  float peak_ = 0.0F;
  float first_rise_ = 0.0F;  // the share halfway through the first rise of this growth
  float base_ = 0.0F;        // the peak at since_ns_
  std::uint32_t rises_ = 0;
};

}  // namespace driftlock
