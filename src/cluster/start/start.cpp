#include "src/cluster/start/start.hpp"

#include <algorithm>
#include <tuple>

#include "src/base/after_uptime.hpp"
#include "src/base/mark.hpp"
#include "src/cluster/single/single_node.hpp"

namespace driftlock::cluster {
namespace {

bool is_this_boot(std::string_view boot, const StartEvidence& evidence) {
  return !boot.empty() && boot == boot_of(evidence.place);
}

// The trace is written after its record, so a crash may leave it one behind. An older trace has
// missed writes, and confirms nothing.
Trust judge_record(const LifeRecord& found, const PastTrace* trace, const StartEvidence& evidence,
                   const StartOptions& options) {
  if (options.unknown_wait == Duration::zero()) return Trust::kConfirmed;
  if (trace != nullptr &&
      std::tie(trace->epoch, trace->serial) > std::tie(found.epoch, found.serial))
    return found.epoch == 0 ? Trust::kEmptied : Trust::kOldCopy;
  if (found.epoch == 0)
    return options.new_service || evidence.has_new_file ? Trust::kNew : Trust::kEmpty;
  if (found.distrust != LifeRecord::Distrust::kNo) return Trust::kDistrusted;
  // Then only the directory's owner or mode has changed, or it is a copy of the newest.
  if (trace != nullptr && trace->serial == found.serial) return Trust::kConfirmed;
  if (found.locked_ns != 0 && found.locked_ns != evidence.locked_ns) return Trust::kCopied;
  return trace != nullptr && trace->serial + 1 == found.serial ? Trust::kConfirmed
                                                               : Trust::kUnconfirmed;
}

// The previous incarnation may have extended leases in memory alone, while its disk failed.
void allow_for_fallback(const LifeRecord& found, const StartEvidence& evidence, LifeRecord& next) {
  if (found.has_ended || found.fallback_directory.empty()) return;
  if (next.home != found.home || !evidence.fallback) {
    next.owed = std::max(next.owed, SingleNode::kFallback);
  } else if (evidence.fallback->end_up) {
    next.owed = std::max(next.owed, *evidence.fallback->end_up - evidence.uptime);
  } else {
    next.horizon.raise_all(evidence.fallback->end.ns);
  }
}

// The record as it stands in this place.
LifeRecord carried_over(const LifeRecord& found, const StartEvidence& evidence,
                        const StartOptions& options) {
  LifeRecord next = found;
  next.place = evidence.place;
  if (found.home == 0 || found.place.empty() || found.place != evidence.place)
    next.home = evidence.fresh_home;
  if (!is_this_boot(boot_of(found.place), evidence)) next.written.up_ns = 0;
  next.locked_ns = evidence.locked_ns;
  next.fallback_directory = options.in_cluster ? "" : evidence.fallback_directory;
  next.distrust = LifeRecord::Distrust::kNo;
  next.has_ended = false;
  allow_for_fallback(found, evidence, next);
  return next;
}

// In a cluster, the coordinator and the peers know the past.
void prepare_join(Start& start, const StartOptions& options) {
  LifeRecord& record = start.record;
  record.horizon.raise_all(record.horizon.last());
  if (!start.knows_past()) start.unknown_leases = options.unknown_wait;
  // The file `new` holds for one start. Others may found the cluster before the next.
  const bool is_new_once = start.trust == Trust::kNew && !options.new_service;
  if ((!start.knows_past() || is_new_once) && record.map_version == 0)
    record.distrust = LifeRecord::Distrust::kUntilJoined;
}

// A single node has only the time to go by.
void allow_for_lost_past(Start& start, const PastTrace* later, const StartEvidence& evidence,
                         const StartOptions& options) {
  LifeRecord& record = start.record;
  const auto wait = [&record](Duration span) { record.owed = std::max(record.owed, span); };
  // If the disk is a snapshot, its later leases were all granted before this boot.
  if (start.trust == Trust::kUnconfirmed && record.written.up_ns == 0)
    wait(options.boot_wait - Duration(evidence.uptime.ns));
  if (!start.knows_past()) wait(options.unknown_wait);
  if (later != nullptr) wait(UpInstant{later->leases_up_ns} - evidence.uptime);
  if (!record.may_be_outdated) return;
  // Its clients take the epoch of its incarnation for that of all slots.
  const std::uint32_t epoch = std::max(record.epoch, epoch_around(evidence.clock_token));
  if (start.knows_past()) start.epochs_skipped = epoch - record.epoch;
  record.epoch = epoch;
}

void begin_alone(Start& start, const StartEvidence& evidence, const StartOptions& options) {
  constexpr int kFastestUptime = 1000;  // the uptime may run fast by 1 part in 1,000
  LifeRecord& record = start.record;
  start.tokens = TokenStart::of(record.tokens_end, start.epoch - 1, record.epoch,
                                evidence.clock_token, options.widest_bound);
  record.tokens_end = std::max(record.tokens_end, start.tokens.to_record);
  record.map_version = 0;  // if it founds a cluster later, the empty etcd is no sign of a loss
  if (const Duration up(evidence.uptime.ns); start.written_before_boot() != 0)
    start.leases.reached = SteadyInstant{start.written_before_boot()} + (up - up / kFastestUptime);
}

}  // namespace

const char* why_past_is_unknown(Trust trust) {
  switch (trust) {
    case Trust::kEmpty:
      return "the state directory is empty";
    case Trust::kEmptied:
      return "the state directory was emptied";
    case Trust::kOldCopy:
      return "the state directory is an old copy";
    case Trust::kCopied:
      return "the state directory was copied or restored";
    case Trust::kDistrusted:
      return "the state directory is older than what others have seen";
    default:
      return "";
  }
}

Nanoseconds Start::written_before_boot() const {
  return record.written.up_ns != 0 ? 0 : std::max<Nanoseconds>(record.written.earliest_ns, 0);
}

Interval Start::expected_time(Duration longest, UpInstant uptime) const {
  const RecordTime& then = record.written;
  // Format 1 does not say when it was written, nor do those before 10 state the whole bound.
  if (then.earliest_ns == kLongAgo)
    return {saturating_add(record.horizon.last(), -longest.count()), kNever};
  if (then.up_ns == 0) return {then.earliest_ns, kNever};
  const Nanoseconds latest_ns = then.latest_ns == kNever ? then.earliest_ns : then.latest_ns;
  return after_uptime({then.earliest_ns, latest_ns}, uptime.ns - then.up_ns);
}

std::expected<Start, StartRefusal> decide_start(const LifeRecord& found,
                                                const StartEvidence& evidence,
                                                const StartOptions& options) {
  const PastTrace* const trace =
      evidence.trace && is_this_boot(evidence.trace->boot, evidence) ? &*evidence.trace : nullptr;
  Start start{.trust = judge_record(found, trace, evidence, options),
              .record = carried_over(found, evidence, options)};
  LifeRecord& record = start.record;
  const bool is_behind = start.trust == Trust::kEmptied || start.trust == Trust::kOldCopy;
  const PastTrace* const later = is_behind ? trace : nullptr;
  DRIFTLOCK_MARK("start-behind-its-trace", is_behind);
  if (later != nullptr) {
    const bool is_declared_new = options.new_service || evidence.has_new_file;
    if (found.epoch == 0 && later->has_records && !options.in_cluster && !is_declared_new)
      return std::unexpected(StartRefusal::kRecordsLost);
    record.remember({.epoch = later->epoch, .tokens_end = later->tokens_end});
  }
  // The package puts the file `new` on every machine, also on one that replaces a lost one.
  const bool is_certain =
      start.trust == Trust::kConfirmed || (start.trust == Trust::kNew && options.new_service);
  record.may_be_outdated = record.may_be_outdated || !is_certain;
  if (options.in_cluster) prepare_join(start, options);
  if (!options.in_cluster) allow_for_lost_past(start, later, evidence, options);
  if (record.epoch >= kEpochEnd - options.lcores)
    return std::unexpected(StartRefusal::kEpochsUsedUp);
  start.epoch = record.epoch + 1;
  record.epoch += options.lcores;
  start.leases = {record.horizon, record.owed};
  if (!options.in_cluster) begin_alone(start, evidence, options);
  return start;
}

}  // namespace driftlock::cluster
