#include "tests/sim/simulator/machine.hpp"

#include <utility>

#include "src/base/formatted.hpp"

namespace driftlock::sim {

cluster::Start SimMachine::start(const cluster::StartOptions& options, Nanoseconds ticks,
                                 std::uint64_t clock_token) {
  const cluster::StartEvidence evidence{.place = formatted("boot{}:1:{}", boot_, lock_file_),
                                        .locked_ns = lock_file_,
                                        .fallback_directory = "/run",
                                        .fresh_home = ++homes_,
                                        .has_new_file = std::exchange(has_new_file_, false),
                                        .trace = trace_,
                                        .fallback = fallback_,
                                        .uptime = uptime(ticks),
                                        .clock_token = clock_token};
  const cluster::LifeRecord found = cluster::decode_life_record(encode(record_)).value();
  cluster::Start start = cluster::decide_start(found, evidence, options).value();
  store(start.record);
  store(record_);
  fallback_ = {.end = {0}, .end_up = UpInstant{0}};
  return start;
}

void SimMachine::store(cluster::LifeRecord record, bool is_finished) {
  record_ = std::move(record);
  ++record_.serial;
  if (!is_finished) return;
  trace_ = trace_of(record_, false);
  if (!first_trace_) first_trace_ = trace_;
}

bool SimMachine::record_fallback(TaiInstant horizon, UpInstant end) {
  if (fallback_) fallback_ = {.end = horizon, .end_up = end};
  return fallback_.has_value();
}

void SimMachine::reboot(Nanoseconds ticks) {
  ++boot_;
  booted_at_ticks_ = ticks - kMillisecond;
  trace_.reset();
  first_trace_.reset();
  fallback_.reset();
}

// A stale trace has missed all writes but the first. If the snapshot is hardly newer than that,
// nothing could tell the loss, so the trace is lost instead.
void SimMachine::put_back(const cluster::LifeRecord& snapshot, const Loss& loss) {
  record_ = snapshot;
  if (loss.is_copied) ++lock_file_;
  if (loss.trace == Loss::Trace::kKept) return;
  const bool is_stale = loss.trace == Loss::Trace::kStale && first_trace_ &&
                        first_trace_->serial + 1 < snapshot.serial;
  trace_ = is_stale ? first_trace_ : std::nullopt;
}

}  // namespace driftlock::sim
