#include "src/predict/profile.hpp"

#include <algorithm>
#include <bit>

namespace driftlock {
namespace {

constexpr std::uint32_t kTransitWindow = 256;

void add(Cell<std::uint32_t>& total, std::uint32_t amount) {
  total = total + amount;
}

std::uint32_t octaves(Nanoseconds duration_ns) {
  return static_cast<std::uint32_t>(rough_log2(duration_ns) * kPerOctave);
}

std::uint32_t whole_us(Nanoseconds duration_ns) {
  return static_cast<std::uint32_t>(duration_ns / kMicrosecond);
}

}  // namespace

float rough_log2(Nanoseconds duration_ns) {
  const auto value = static_cast<float>(std::max<Nanoseconds>(duration_ns, 1));
  constexpr float kPerBit = 1.0F / 8388608.0F;  // 2^-23: the mantissa's bits
  return static_cast<float>(std::bit_cast<std::uint32_t>(value)) * kPerBit - 127.0F;
}

void ProfileFields::begin(const Activity& activity) {
  *this = ProfileFields{};
  session_id = activity.session_id;
  client_id = activity.client_id;
  first_tai_ns = last_tai_ns = activity.received_tai_ns;
}

void ProfileFields::update_datagram(const Activity& activity) {
  const Nanoseconds late_ns = activity.received_tai_ns - last_tai_ns - renewal_due_after(term_ns);
  if (late_ns + activity.waited_ns > 0 && term_ns > 0) {
    if (late_ns > 0) add(totals.late_us, whole_us(late_ns));
    delay_max_us = std::max<std::uint32_t>(delay_max_us, whole_us(late_ns + activity.waited_ns));
  }
  constexpr int kSecondBits = 30;
  const Nanoseconds seconds =
      (activity.received_tai_ns >> kSecondBits) - (last_tai_ns >> kSecondBits);
  node_us = std::max(node_us >> std::min<Nanoseconds>(seconds, 31),
                     whole_us(std::max<Nanoseconds>(activity.waited_ns, 0)));
  last_tai_ns = activity.received_tai_ns;
  const Nanoseconds transit_ns = activity.transit_ns;
  const std::uint32_t n = transit_samples;
  if (n % kTransitWindow == 0) {
    transit_floor_ns = n == 0 ? transit_ns : transit_floor_next_ns.get();
    transit_floor_next_ns = transit_ns;
  }
  transit_floor_ns = std::min<Nanoseconds>(transit_floor_ns, transit_ns);
  transit_floor_next_ns = std::min<Nanoseconds>(transit_floor_next_ns, transit_ns);
  transit_samples = n + 1;
  add(totals.datagrams, 1);
}

void ProfileFields::update_hold(const Activity& activity) {
  add(totals.holds, 1);
  add(totals.hold_octaves, octaves(activity.held_ns));
  const Nanoseconds predicted_ns = activity.held_ns - activity.behaviour_residual_ns;
  if (!is_overlong(activity.held_ns, predicted_ns)) return;
  overlong = {activity.received_tai_ns, whole_us(activity.held_ns), whole_us(predicted_ns)};
}

void ProfileFields::update(const Activity& activity) {
  add(totals.operations, 1);
  // The operations of one datagram came together.
  if (activity.received_tai_ns > last_tai_ns || transit_samples == 0) update_datagram(activity);
  if (activity.term_ns > 0 && activity.lease_end_ns > 0) {
    lease_end_ns = activity.lease_end_ns;
    term_ns = activity.term_ns;
  }
  if (activity.status == wire::Status::kQueued) return;
  // A granted acquire counts at its release: a waiter repeats its request, and the grant is pushed.
  if (activity.op ==
      (activity.status == wire::Status::kOk ? wire::Op::kRelease : wire::Op::kAcquire)) {
    constexpr std::uint64_t kLowBits = 0x0001'0001'0001'0001;
    add(totals.acquires, 1);
    totals.mix[0] = totals.mix[0] + (activity.key_hash & kLowBits);
    totals.mix[1] = totals.mix[1] + (activity.key_hash >> 1U & kLowBits);
  }
  const std::uint64_t request = std::uint64_t{activity.sequence} << 8U | activity.slot;
  if (activity.slot != wire::kNoSlot && request == answered) return add(totals.repeats, 1);
  answered = request;
  if (activity.status == wire::Status::kOk && activity.op == wire::Op::kRelease)
    update_hold(activity);
}

void ProfileFields::update_path(const PathReport& report) {
  if (report.host_ms != 0) {
    const bool is_late =
        totals.host_ms != 0 && static_cast<std::int32_t>(report.host_ms - totals.host_ms) <= 0;
    if (is_late) return;
    totals.host_ms = report.host_ms;
    std::ranges::copy(std::bit_cast<HostWords>(report.host), host_words.begin());
  }
  add(totals.path_requests, report.requests);
  add(totals.path_replies, report.replies);
  add(totals.path_octaves, report.replies * octaves(report.p99_ns));
}

template <typename Change>
void ProfileRecorder::write(ClientProfile& profile, const Change& change) {
  const std::uint32_t sequence = profile.sequence.load(std::memory_order_relaxed);
  profile.sequence.store(sequence + 1, std::memory_order_relaxed);
  // The odd sequence becomes visible before any field changes.
  std::atomic_thread_fence(std::memory_order_release);
  change();
  profile.sequence.store(sequence + 2, std::memory_order_release);
}

void ProfileRecorder::observe(const Activity& activity) {
  if (!table_.recording()) return;
  ClientProfile& profile = table_.at(activity.session_index);
  table_.reach(activity.session_index);
  write(profile, [&] {
    if (profile.session_id != activity.session_id) profile.begin(activity);
    profile.update(activity);
    if (activity.op == wire::Op::kClose && activity.status == wire::Status::kOk) {
      profile.session_id = 0;
    }
  });
}

// A session that has not asked for anything yet has no profile to add to.
void ProfileRecorder::observe_path(const PathReport& report) {
  ClientProfile& profile = table_.at(report.session_index);
  if (profile.session_id != report.session_id) return;
  write(profile, [&] { profile.update_path(report); });
}

}  // namespace driftlock
