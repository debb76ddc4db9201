#include "src/cluster/deadlines.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "src/lock/lease_clock.hpp"

namespace driftlock::cluster {
namespace {

// A time of 0 is not stated.
void shift_all(std::initializer_list<Nanoseconds*> times, Nanoseconds by_ns) {
  for (Nanoseconds* const time_ns : times) {
    if (*time_ns != 0) *time_ns = after_setting(*time_ns, by_ns);
  }
}

PeerMessage shifted(PeerMessage message, Nanoseconds by_ns) {
  VouchStatement& said = message.vouched;
  shift_all({&message.lease_end_tai_ns, &message.horizon_tai_ns, &message.renewed_at_ns,
             &said.stated_at_ns, &said.vouched_at_ns, &said.horizon_ns},
            by_ns);
  return message;
}

}  // namespace

NodeRecord later_by(NodeRecord record, Nanoseconds by_ns) {
  shift_all({&record.lease_end_tai_ns, &record.horizon_tai_ns, &record.written_ns}, by_ns);
  record.shift_ns = saturating_add(record.shift_ns, by_ns);
  return record;
}

SlotMap later_by(SlotMap map, Nanoseconds by_ns) {
  for (SlotEntry& slot : map.slots) shift_all({&slot.leases_until_tai_ns}, by_ns);
  return map;
}

// RosterUpdate::record_end_ns names a renewal, and is not compared with a clock.
RosterUpdate later_by(RosterUpdate update, Nanoseconds by_ns) {
  for (auto& [place, entry] : update.entries) shift_all({&entry.lease.until_ns}, by_ns);
  return update;
}

TableMessage later_by(TableMessage message, Nanoseconds by_ns) {
  const std::int64_t by_s = by_ns / kSecond + (by_ns % kSecond > 0 ? 1 : 0);
  for (HandedClaim& holder : message.holders) {
    const std::int64_t end_s = holder.end_s == 0 ? 0 : holder.end_s + by_s;
    holder.end_s = std::in_range<std::uint32_t>(end_s) ? static_cast<std::uint32_t>(end_s) : 0;
  }
  return message;
}

NodeRecord as_written(const NodeRecord& own, const SteadyTime& time) {
  NodeRecord record = later_by(own, time.shift_out());
  record.written_ns = time.stamp().tai.earliest;
  record.spread_ns = time.spread();
  return record;
}

NodeRecord as_read(const NodeRecord& written, Nanoseconds arrival_ns, const SteadyTime& time) {
  const Nanoseconds shift_ns = time.shift_in(written.written_ns, arrival_ns);
  NodeRecord record = later_by(written, shift_ns);
  record.spread_ns = std::max<Nanoseconds>(
      0, saturating_add(saturating_add(shift_ns, time.shift_out()), written.spread_ns));
  return record;
}

std::optional<PeerStamp> stamp_of(NodeId from, std::span<const std::uint8_t> datagram) {
  const auto header = wire::load<wire::Header>(datagram.data());
  if (header.error_ns == wire::kUnknownError) return std::nullopt;
  const Nanoseconds error_ns = header.error_ns;
  return PeerStamp{from, header.session_id, saturating_add(header.time_ns, -error_ns),
                   2 * error_ns};
}

Nanoseconds shift_in(std::span<const std::uint8_t> datagram, const SteadyTime& time) {
  return time.shift_in(stamp_of(0, datagram).value_or(PeerStamp{}).earliest_ns, time.arrival());
}

PeerMessage MessageTimes::as_written(const PeerMessage& own) const {
  PeerMessage message = shifted(own, time_.shift_out());
  message.clock_was_set = time_.spread() != 0;
  const Nanoseconds now_ns = after_setting(time_.stamp().tai.earliest, -time_.shift_out());
  message.mark = start_ + static_cast<std::uint64_t>(now_ns);
  if (const auto marks = marks_.find(own.to); marks != marks_.end())
    message.repeated_mark = marks->second.repeated;
  return message;
}

PeerMessage MessageTimes::as_read(const PeerMessage& written, Nanoseconds shift_ns) {
  constexpr Nanoseconds kMarkAgeMaxNs = SteadyTime::kRememberedNs;
  marks_[written.from].newest = written.mark;
  PeerMessage message = shifted(written, shift_ns);
  const bool was_set = written.clock_was_set || time_.spread() != 0;
  if (!was_set && shift_ns + time_.shift_out() <= 0) return message;
  const auto marked_ns = static_cast<Nanoseconds>(written.repeated_mark - start_);
  const bool is_own = marked_ns <= time_.arrival() && marked_ns > time_.arrival() - kMarkAgeMaxNs;
  message.spread_ns =
      is_own ? std::max<Nanoseconds>(0, saturating_add(message.vouched.stated_at_ns, -marked_ns))
             : kNever;
  // Only the lead over a peer has made the times later than they were written.
  if (!was_set) message.spread_ns = std::min(message.spread_ns, shift_ns + time_.shift_out());
  return message;
}

void MessageTimes::all_sent() {
  for (auto& [id, marks] : marks_) marks.repeated = marks.newest;
}

}  // namespace driftlock::cluster
