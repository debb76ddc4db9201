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
template <typename HasCome>
void SystemTransport::yield_until(int turns, const HasCome& has_come) {
  constexpr Nanoseconds kTurnMaxNs = kMillisecond;  // a longer turn means that another program ran
  Nanoseconds now_ns = monotonic_ns();
  if (!budget_.allows(now_ns)) return;
  const Nanoseconds begin_ns = now_ns;
  for (int turn = 0; turn < turns; ++turn) {
    sched_yield();
    const Nanoseconds before_ns = std::exchange(now_ns, monotonic_ns());
    // Capped, because a stall of the whole processor delays a sleeper too.
    if (now_ns - before_ns > kTurnMaxNs)
      return budget_.note_waste(std::min(now_ns - before_ns, 2 * kTurnMaxNs), now_ns);
    // The other callers' turns are about a quarter shorter without their wake-ups.
    if (has_come())
      return budget_.note_saving(std::max(PollBudget::kWakeUpNs, (now_ns - begin_ns) / 4), now_ns);
  }
  // Others have used the rest of that time.
  budget_.note_waste(std::min<Nanoseconds>(now_ns - begin_ns, turns * kMicrosecond), now_ns);
}

Result<std::size_t> SystemTransport::receive_yielding(std::span<std::uint8_t> buffer,
                                                      Endpoint& from) {
  constexpr int kTurns = 4;  // on an idle processor, these take less time than one wake-up
  Result<std::size_t> received = std::size_t{0};
  yield_until(kTurns, [&] {
    received = receive(buffer, 0, from);
    return !received.ok() || received.value() != 0;
  });
  return received;
}

void SystemTransport::wait_for_bit(std::atomic<std::uint32_t>& word, std::uint32_t bit) {
  constexpr int kTurns = 16;
  yield_until(kTurns, [&] { return (word & bit) != 0; });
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
