// ClockBoundWriter: the node's bound where clients of Amazon's ClockBound look for it, as its
// docs/protocol.md lays it out: shm0 (layout 2) and, on x86-64, shm1 (layout 3). writer: clock
// thread; readers: any process. Invariant: a file is taken over, never replaced, because clients
// keep it mapped while their daemon restarts.
#pragma once

#include <array>
#include <memory>

#include "hw/clock/clockbound_source.hpp"
#include "src/clock/snapshot.hpp"

namespace driftlock {

// The system's clocks, read between two tick counts.
struct SystemInstant {
  std::uint64_t ticks_before = 0;
  Nanoseconds monotonic_coarse_ns = 0;
  Nanoseconds realtime_ns = 0;
  std::uint64_t ticks_after = 0;
};

// What a segment of that layout says, so that a client's interval holds the snapshot's. Pure.
[[nodiscard]] ClockBound to_clockbound(int layout, const ClockSnapshot& snapshot,
                                       const SystemInstant& now, Nanoseconds tai_offset_ns,
                                       Nanoseconds valid_ns);

class ClockBoundWriter {
 public:
  // `valid_ns`: how long clients may go by one update.
  [[nodiscard]] static Result<std::unique_ptr<ClockBoundWriter>> create(
      const std::string& directory, Nanoseconds valid_ns);
  // Leaves the status Unknown behind.
  ~ClockBoundWriter();
  ClockBoundWriter(const ClockBoundWriter&) = delete;
  ClockBoundWriter& operator=(const ClockBoundWriter&) = delete;

  void publish(const ClockSnapshot& snapshot, Nanoseconds tai_offset_ns);

 private:
  struct Segment {
    int layout = 0;
    int file = -1;  // holds the lock against a second node
    void* memory = nullptr;
  };
  explicit ClockBoundWriter(Nanoseconds valid_ns) : valid_ns_(valid_ns) {}
  [[nodiscard]] static Status map(Segment& segment, const std::string& path);

  Nanoseconds valid_ns_;
  std::array<Segment, 2> segments_{{{2}, {3}}};
};

}  // namespace driftlock
