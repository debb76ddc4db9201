#include "hw/client/system_transport.hpp"

#include <linux/futex.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "hw/os/monotonic_time.hpp"

namespace driftlock {

// Among many callers the answer comes while the others have their turns on the processor. Waking a
// sleeper on another processor costs several times as much as such a turn.
void SystemTransport::yield_for_bit(const std::atomic<std::uint32_t>& word, std::uint32_t bit) {
  constexpr int kTurns = 16;
  constexpr Nanoseconds kTurnMaxNs = kMillisecond;  // a longer turn means that another program ran
  Nanoseconds now_ns = monotonic_ns();
  if (!budget_.allows(now_ns)) return;
  const Nanoseconds begin_ns = now_ns;
  for (int turn = 0; turn < kTurns; ++turn) {
    sched_yield();
    const Nanoseconds before_ns = std::exchange(now_ns, monotonic_ns());
    if (now_ns - before_ns > kTurnMaxNs) return budget_.note_waste(now_ns - before_ns, now_ns);
    if ((word & bit) != 0) return budget_.note_success(now_ns);
  }
  // Others have used the rest of that time.
  budget_.note_waste(std::min<Nanoseconds>(now_ns - begin_ns, kTurns * kMicrosecond), now_ns);
}

void SystemTransport::wait_for_bit(std::atomic<std::uint32_t>& word, std::uint32_t bit) {
  yield_for_bit(word, bit);
  if ((word & bit) != 0) return;
  ++asleep_;
  for (std::uint32_t seen = word; (seen & bit) == 0; seen = word) {
    syscall(SYS_futex, &word, FUTEX_WAIT_BITSET_PRIVATE, seen, nullptr, nullptr, bit);
  }
  --asleep_;
}

void SystemTransport::set_bits(std::atomic<std::uint32_t>& word, std::uint32_t bits) {
  word |= bits;
  if (asleep_ == 0) return;  // later callers see the bits
  syscall(SYS_futex, &word, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr, bits);
}

}  // namespace driftlock
