// Fuzz target: what chronyd and ptp4l may answer, and what ClockBound and a hypervisor may show. It
// is refused, or yields an error bound that can be used.
#include <cstdint>
#include <span>
#include <vector>

#include "hw/clock/clockbound_source.hpp"
#include "hw/clock/ntp/chrony_message.hpp"
#include "hw/clock/ptp/pmc_message.hpp"
#include "hw/clock/ptp/ptp4l_events.hpp"
#include "hw/clock/ptp/ptp4l_source.hpp"
#include "hw/clock/vmclock_source.hpp"
#include "src/base/assert.hpp"

using namespace driftlock;

namespace {

// Of the question that the message says it answers: the search shall not have to guess it.
std::uint32_t sequence_at(std::span<const std::uint8_t> message, std::size_t at, std::size_t size) {
  std::uint32_t sequence = 0;
  for (std::size_t i = at; i < at + size && i < message.size(); ++i) {
    sequence = sequence << 8 | message[i];
  }
  return sequence;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::span<const std::uint8_t> message{data, size};
  if (const auto tracking = parse_chrony_tracking(message, sequence_at(message, 16, 4))) {
    const Result<Nanoseconds> error = judge_chrony(*tracking);
    DRIFTLOCK_ASSERT(!error.ok() || (error.value() >= 0 && error.value() <= 16 * kSecond));
  }
  Ptp4lState state;
  const auto sequence = static_cast<std::uint16_t>(sequence_at(message, 30, 2));
  if (apply_pmc_answer(message, sequence, state)) {
    static_cast<void>(to_string(state.port_state));
    static_cast<void>(to_string(state.grandmaster));
    const auto accuracy = accuracy_ns(state.grandmaster_accuracy);
    DRIFTLOCK_ASSERT(!accuracy || *accuracy > 0);
    const Result<Nanoseconds> error = judge_ptp4l(state, state.offset_ns, {});
    DRIFTLOCK_ASSERT(!error.ok() || error.value() >= 0);
  }
  if (const auto upstream = parse_chrony_upstream(message, sequence_at(message, 16, 4))) {
    DRIFTLOCK_ASSERT(judge_chrony_silence({&*upstream, 1}).overdue_s >= 0.0);
  }
  if (const auto source = parse_chrony_statistics(message, sequence_at(message, 16, 4))) {
    DRIFTLOCK_ASSERT(!source->name.empty());
  }
  if (const auto bound = parse_clockbound(message); bound.ok()) {
    const Result<Nanoseconds> error = judge_clockbound(bound.value(), bound->as_of_ns + kSecond);
    DRIFTLOCK_ASSERT(!error.ok() || error.value() >= 0);
  }
  if (const auto clock = parse_vmclock(message); clock.ok()) {
    static_cast<void>(vmclock_time_ns(clock.value(), clock->counter_value + 1));
  }
  std::vector<Ptp4lEvent> events;
  static_cast<void>(parse_ptp4l_events(message, events));
  return 0;
}
