#include "hw/clock/vmclock_source.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <fstream>

#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace {

using Bytes = std::span<const std::uint8_t>;

constexpr std::size_t kLeastBytes = 32;  // up to the flags; the rest is optional
constexpr std::size_t kAllBytes = 104;

// Little-endian, as are the processors that have such a page.
std::uint64_t number(Bytes bytes, std::size_t at, std::size_t size) {
  std::uint64_t value = 0;
  for (std::size_t i = size; i-- > 0;) value = value << 8 | bytes[at + i];
  return value;
}

void read_time(Bytes page, std::uint64_t flags, Vmclock& clock) {
  constexpr std::uint64_t kTaiOffsetValid = 1U << 0;
  constexpr std::uint64_t kPeriodMaxErrorValid = 1U << 4;
  constexpr std::uint64_t kTimeMaxErrorValid = 1U << 6;
  clock.has_time = true;
  clock.status = page[34];
  // The ABI calls it an offset without its direction: TAI has been ahead of UTC since 1961.
  if ((flags & kTaiOffsetValid) != 0) {
    clock.tai_offset_s = std::abs(int{static_cast<std::int16_t>(number(page, 36, 2))});
  }
  clock.period_shift = page[39];
  clock.counter_value = number(page, 40, 8);
  clock.period = number(page, 48, 8);
  if ((flags & kPeriodMaxErrorValid) != 0 && clock.period != 0) {
    clock.period_error =
        static_cast<double>(number(page, 64, 8)) / static_cast<double>(clock.period);
  }
  clock.time_s = number(page, 72, 8);
  clock.time_fraction = number(page, 80, 8);
  if ((flags & kTimeMaxErrorValid) != 0) {
    constexpr std::uint64_t kHopeless = 3600ULL * kSecond;
    clock.max_error_ns = static_cast<Nanoseconds>(std::min(number(page, 96, 8), kHopeless));
  }
}

}  // namespace

Result<Vmclock> parse_vmclock(Bytes page) {
  constexpr std::uint64_t kVmclockMagic = 0x4B4C4356;  // "VCLK"
  constexpr std::uint8_t kTai = 1;
  if (page.size() < kLeastBytes || number(page, 0, 4) != kVmclockMagic)
    return Error{"is no vmclock"};
  if (number(page, 8, 2) != 1) {
    return Error{"is a vmclock of version " + std::to_string(number(page, 8, 2)) + ", not 1"};
  }
  Vmclock clock;
  clock.counter = page[10];
  const std::uint8_t time_type = page[11];
  clock.sequence = static_cast<std::uint32_t>(number(page, 12, 4));
  clock.disruption_marker = number(page, 16, 8);
  const std::uint64_t flags = number(page, 24, 8);
  clock.is_tai = time_type == kTai;
  const bool has_all = std::min<std::uint64_t>(number(page, 4, 4), page.size()) >= kAllBytes;
  if (has_all && time_type <= kTai) read_time(page, flags, clock);
  constexpr int kProductBits = 128;  // of ticks and period
  if (clock.period_shift >= kProductBits) {
    return Error{"shifts its period by " + std::to_string(clock.period_shift) + " bits, of 128"};
  }
  return clock;
}

Nanoseconds vmclock_time_ns(const Vmclock& clock, std::uint64_t counter) {
  __extension__ using Wide = unsigned __int128;
  const std::uint64_t since = counter - clock.counter_value;
  const Wide moved = (Wide{since} * clock.period >> clock.period_shift) + clock.time_fraction;
  const auto seconds = clock.time_s + static_cast<std::uint64_t>(moved >> 64);
  const Wide fraction = Wide{static_cast<std::uint64_t>(moved)} * std::uint64_t{kSecond};
  return static_cast<Nanoseconds>(seconds * std::uint64_t{kSecond} +
                                  static_cast<std::uint64_t>(fraction >> 64));
}

Result<Vmclock> read_vmclock(const std::string& path) {
  constexpr int kAttempts = 8;
  const auto read = [&]() -> Result<Vmclock> {
    std::array<std::uint8_t, kAllBytes> page{};
    std::ifstream file(path, std::ios::binary);
    if (!file) return Error{std::string("cannot be read: ") + std::strerror(errno)};
    file.read(reinterpret_cast<char*>(page.data()), page.size());
    return parse_vmclock({page.data(), static_cast<std::size_t>(file.gcount())});
  };
  for (int i = 0; i < kAttempts; ++i) {
    const Result<Vmclock> first = read();
    if (!first.ok()) return Error{path + " " + first.error().message};
    Result<Vmclock> second = read();
    if (second.ok() && first->sequence % 2 == 0 && second->sequence == first->sequence) {
      return second;
    }
  }
  return Error{path + " is being written all the time"};
}

Result<bool> has_vmclock(const std::string& path) {
  if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) return false;
  const Result<Vmclock> clock = read_vmclock(path);
  if (!clock.ok()) return clock.error();
  return true;
}

Result<ClockSample> VmclockSource::sample() {
  constexpr std::uint8_t kTsc = 1;
  constexpr std::uint8_t kSynchronized = 2;
  const Result<Vmclock> clock = read_vmclock(options_.device);
  if (!clock.ok()) return clock.error();
  if (!clock->has_time) {
    return Error{options_.device + " reports only disruptions, and no time: use another source"};
  }
#if defined(__x86_64__)
  const bool counts_our_ticks = clock->counter == kTsc;
#else
  const bool counts_our_ticks = false;
  (void)kTsc;
#endif
  if (!counts_our_ticks)
    return Error{options_.device + " counts ticks that this node does not read"};
  if (clock->status != kSynchronized) {
    return Error{options_.device + ": the hypervisor's clock is not synchronized"};
  }
  ClockSample sample;
  sample.ticks_before = sample.ticks_after = read_ticks();
  sample.tai_ns = vmclock_time_ns(clock.value(), sample.ticks_after);
  const auto offset_s = clock->tai_offset_s;
  if (!clock->is_tai) {
    sample.tai_ns =
        saturating_add(sample.tai_ns, offset_s ? *offset_s * kSecond : options_.tai_offset_ns);
  }
  const double age_ns =
      static_cast<double>(sample.ticks_after - clock->counter_value) * nominal_ns_per_tick();
  constexpr double kHostDrift = 50e-6;
  const double grown_ns = age_ns * clock->period_error.value_or(kHostDrift);
  sample.max_error_ns = clock->max_error_ns.value_or(options_.unstated_error_ns) +
                        static_cast<Nanoseconds>(std::min(std::ceil(grown_ns), 1e15));
  sample.synchronized = true;
  evidence_ = {};
  evidence_.keeper = "the hypervisor";
  if (clock->max_error_ns) {
    evidence_.stated = "its clock's largest error, by the hypervisor";
  } else {
    evidence_.assumed = "error of the hypervisor's clock (clock.unstated_error_ns)";
    evidence_.assumed_ns = options_.unstated_error_ns;
  }
  return sample;
}

}  // namespace driftlock
