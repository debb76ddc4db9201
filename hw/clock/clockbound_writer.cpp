#include "hw/clock/clockbound_writer.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>

#include "hw/os/errno_error.hpp"
#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace {

enum : std::int32_t { kUnknown, kSynchronized, kFreeRunning };

constexpr std::array<std::uint32_t, 2> kMagic{0x414D5A4E, 0x43420200};

struct Header {
  std::array<std::uint32_t, 2> magic;
  std::uint32_t bytes;
  std::uint16_t version;
  std::uint16_t generation;
};

struct Time {
  std::int64_t seconds;
  std::int64_t ns;
};

// How both layouts end; the second has padding in place of the shifts.
struct Tail {
  std::int64_t bound_ns;
  std::uint64_t disruption_marker;
  std::uint32_t max_drift_ppb;
  std::int32_t status;
  std::uint8_t disruption_support = 0;
  std::uint8_t period_shift = 0;
  std::uint8_t period_error_shift = 0;
  std::array<std::uint8_t, 5> padding{};
};

struct Body2 {
  Time as_of;
  Time void_after;
  Tail tail;
};

struct Body3 {
  std::uint64_t as_of_tsc;
  Time as_of;
  Time void_after;
  std::uint64_t period;
  std::uint64_t period_error;
  Tail tail;
};

constexpr std::uint32_t bytes_of(int layout) {
  return sizeof(Header) + (layout == 2 ? sizeof(Body2) : sizeof(Body3));
}
static_assert(bytes_of(2) == 80 && bytes_of(3) == 104);

void store_body(void* body, const ClockBound& bound) {
  const Time as_of{bound.as_of_ns / kSecond, bound.as_of_ns % kSecond};
  const Time void_after{bound.void_after_ns / kSecond, bound.void_after_ns % kSecond};
  Tail tail{bound.bound_ns, 0, bound.max_drift_ppb, bound.status};
  if (bound.layout == 2) {
    new (body) Body2{as_of, void_after, tail};
    return;
  }
  int exponent = 0;
  const double fraction = std::frexp(bound.period_s, &exponent);
  tail.period_shift = static_cast<std::uint8_t>(-exponent);
  const auto period = static_cast<std::uint64_t>(std::ldexp(fraction, 64));
  new (body) Body3{bound.as_of_tsc, as_of, void_after, period, 0, tail};
}

// The generation is odd meanwhile, and never 0, which means "not yet written".
void store(void* memory, const ClockBound& bound) {
  auto* header = static_cast<Header*>(memory);
  const std::atomic_ref generation(header->generation);
  const auto odd = static_cast<std::uint16_t>(generation.load(std::memory_order_relaxed) | 1);
  generation.store(odd, std::memory_order_relaxed);
  std::atomic_thread_fence(std::memory_order_release);
  header->magic = kMagic;
  header->bytes = bytes_of(bound.layout);
  header->version = bound.layout == 2 ? 2 : (3 << 8 | 3);
  store_body(header + 1, bound);
  generation.store(static_cast<std::uint16_t>(odd == 0xFFFF ? 2 : odd + 1),
                   std::memory_order_release);
}

Nanoseconds read_ns(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return Nanoseconds{now.tv_sec} * kSecond + now.tv_nsec;
}

}  // namespace

ClockBound to_clockbound(int layout, const ClockSnapshot& snapshot, const SystemInstant& now,
                         Nanoseconds tai_offset_ns, Nanoseconds valid_ns) {
  constexpr double kSlew_ppb = 500'000.0;   // the kernel's limit for a frequency correction
  constexpr double kCoarseTick_s = 0.01;    // by which a client's age may be too small
  constexpr Nanoseconds kRoundingNs = 512;  // clients add up ns since 1970 in doubles
  constexpr Nanoseconds kNoBoundNs = 1000 * kSecond;  // for clients that ignore the status
  const ClockReading reading = read_clock(snapshot, now.ticks_after);
  ClockBound bound;
  bound.layout = layout;
  bound.as_of_tsc = now.ticks_after;
  bound.period_s = (snapshot.min_tai_ns_per_tick + snapshot.max_tai_ns_per_tick) / 2e9;
  bound.as_of_ns = bound.void_after_ns = layout == 2 ? now.monotonic_coarse_ns : now.realtime_ns;
  bound.bound_ns = kNoBoundNs;
  if (reading.state == ClockState::kLost) return bound;
  double drift_ppb = growth_ppb(snapshot) + 1.0;
  if (layout == 2) {
    drift_ppb += kSlew_ppb;
    const Nanoseconds shown_ns = now.realtime_ns + tai_offset_ns;
    const Nanoseconds earliest_ns = read_clock(snapshot, now.ticks_before).tai.earliest;
    bound.bound_ns = std::max(shown_ns - earliest_ns, reading.tai.latest - shown_ns) +
                     std::llround(drift_ppb * kCoarseTick_s);
  } else {
    bound.as_of_ns = reading.tai.middle() - tai_offset_ns;
    bound.bound_ns = reading.tai.half_width() + kRoundingNs;
  }
  bound.max_drift_ppb = static_cast<std::uint32_t>(drift_ppb);
  bound.void_after_ns = bound.as_of_ns + valid_ns;
  bound.status = reading.state == ClockState::kSync ? kSynchronized : kFreeRunning;
  return bound;
}

Status ClockBoundWriter::map(Segment& segment, const std::string& path) {
  segment.file = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
  if (segment.file < 0) return errno_error(path);
  if (flock(segment.file, LOCK_EX | LOCK_NB) != 0) return Error{path + ": another node writes it"};
  std::array<std::uint32_t, 2> magic{};
  if (pread(segment.file, magic.data(), sizeof(magic), 0) < 0) return errno_error(path);
  if (magic != kMagic && magic[0] != 0)
    return Error{path + " exists, and is no segment of ClockBound's"};
  // Room is taken now: a store into a full file system would be SIGBUS.
  errno = posix_fallocate(segment.file, 0, bytes_of(segment.layout));
  if (errno != 0 || fchmod(segment.file, 0644) != 0) return errno_error(path);
  void* memory =
      mmap(nullptr, bytes_of(segment.layout), PROT_READ | PROT_WRITE, MAP_SHARED, segment.file, 0);
  if (memory == MAP_FAILED) return errno_error(path);
  segment.memory = memory;
  return done();
}

Result<std::unique_ptr<ClockBoundWriter>> ClockBoundWriter::create(const std::string& directory,
                                                                   Nanoseconds valid_ns) {
  const bool made = mkdir(directory.c_str(), 0755) == 0;
  if (made ? chmod(directory.c_str(), 0755) != 0 : errno != EEXIST) return errno_error(directory);
  std::unique_ptr<ClockBoundWriter> writer(new ClockBoundWriter(valid_ns));
  Status mapped = map(writer->segments_[0], directory + "/shm0");
#if defined(__x86_64__)  // elsewhere the node's ticks are not the counter that clients read
  if (mapped.ok()) mapped = map(writer->segments_[1], directory + "/shm1");
#endif
  if (!mapped.ok()) return mapped.error();
  writer->publish({}, 0);
  return writer;
}

ClockBoundWriter::~ClockBoundWriter() {
  publish({}, 0);
  for (const Segment& segment : segments_) {
    if (segment.memory != nullptr) munmap(segment.memory, bytes_of(segment.layout));
    if (segment.file >= 0) close(segment.file);
  }
}

void ClockBoundWriter::publish(const ClockSnapshot& snapshot, Nanoseconds tai_offset_ns) {
  const SystemInstant now{read_ticks(), read_ns(CLOCK_MONOTONIC_COARSE), read_ns(CLOCK_REALTIME),
                          read_ticks()};
  for (const Segment& segment : segments_) {
    if (segment.memory == nullptr) continue;
    store(segment.memory, to_clockbound(segment.layout, snapshot, now, tai_offset_ns, valid_ns_));
  }
}

}  // namespace driftlock
