// LifeRecord: all that an incarnation of a node tells the next one. It is the file `life` of the
// state directory: one line of names and values, with a checksum at its end. A plain value.
//
// Invariant: an epoch or a horizon is in a stored record before anything is promised under it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "src/base/instants.hpp"
#include "src/base/result.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/steady_time.hpp"
#include "src/lock/failover/lease_horizon.hpp"

namespace driftlock::cluster {

// The node's clocks when it wrote a horizon.
struct RecordTime {
  Nanoseconds earliest_ns = kLongAgo;
  Nanoseconds latest_ns = kNever;
  Nanoseconds up_ns = 0;  // the machine's uptime; 0 if the record has outlasted that boot
  RecentSteps steps{};

  friend bool operator==(const RecordTime&, const RecordTime&) = default;
};

struct LifeRecord {
  // Whether the next start must distrust this record. The file has one word for both doubts.
  enum class Distrust : std::uint8_t { kNo, kUntilJoined, kYes };

  std::uint32_t epoch = 0;        // the highest that was used or seen; 0: there is no record
  LeaseHorizon horizon{};         // in TAI; no lease was promised past it
  Duration owed{};                // leases outside the horizon may run this long after a start
  std::uint64_t tokens_end = 0;   // above all tokens
  std::uint64_t map_version = 0;  // the newest that was seen in a cluster
  RecordTime written{};
  std::uint64_t serial = 0;  // rises with every write
  // BOOT:DEVICE:INODE of the lock file, and a random number that lasts as long as that place.
  std::string place{};
  std::uint64_t home = 0;
  Nanoseconds locked_ns = 0;         // when the lock file was made. No copy keeps that time
  std::string fallback_directory{};  // of the fallback horizon; see SingleNode
  Distrust distrust = Distrust::kNo;
  bool may_be_outdated = false;  // see Incarnation
  bool has_ended = false;        // in order, so nothing was promised after this record

  void remember(const Remembered& past);
  // `leases` must include those of earlier incarnations.
  void cover(const LeaseHorizon& leases, const RecordTime& now, bool ends = false);

  friend bool operator==(const LifeRecord&, const LifeRecord&) = default;
};

[[nodiscard]] std::string_view boot_of(std::string_view place);

[[nodiscard]] std::string encode(const LifeRecord& record);
// Reads every format. Fields that an old one lacks get their cautious values. An Error follows the
// name of the file.
[[nodiscard]] Result<LifeRecord> decode_life_record(std::string_view text);

// The gist of the last record, outside the state directory. It lasts until a reboot.
struct PastTrace {
  std::uint32_t epoch = 0;
  std::uint64_t serial = 0;
  Nanoseconds leases_up_ns = 0;  // the machine's uptime at which all leases are over
  std::string boot;
  std::uint64_t tokens_end = 0;
  bool has_records = false;  // a file of kept locks or of settings
};
[[nodiscard]] PastTrace trace_of(const LifeRecord& record, bool has_records);

}  // namespace driftlock::cluster
