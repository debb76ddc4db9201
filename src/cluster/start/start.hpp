// The decision of a node's start: how far it trusts its state directory, which epochs and tokens it
// uses, and which earlier leases it waits for. The daemon and the simulator both call it.
//
// Invariant: once Start::record is stored, any later start decides at least as cautiously.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "src/cluster/single/token_start.hpp"
#include "src/cluster/start/life_record.hpp"
#include "src/lock/failover/horizon_plan.hpp"

namespace driftlock::cluster {

struct StartOptions {
  std::uint32_t lcores = 1;  // each gets an epoch
  Duration unknown_wait{};   // for leases of which nothing is known; 0: any record is confirmed
  Duration boot_wait{};      // the uptime until which a single node waits after a reboot
  Duration widest_bound{};   // see TokenStart
  bool new_service = false;  // the option, which counts at every start
  bool in_cluster = false;   // whose coordinator knows the past, unless it is empty too
};

// A single node's horizon in memory; see SingleNode.
struct FallbackHorizon {
  TaiInstant end;
  std::optional<UpInstant> end_up;  // the same moment, from format 2 on
};

// The machine as the node finds it, apart from the record.
struct StartEvidence {
  std::string place{};  // these three as in LifeRecord
  Nanoseconds locked_ns = 0;
  std::string fallback_directory{};
  std::uint64_t fresh_home = 0;               // random
  bool has_new_file = false;                  // an operator's word that the service is new
  std::optional<PastTrace> trace{};           // of any boot
  std::optional<FallbackHorizon> fallback{};  // where the record says that it is
  UpInstant uptime{};
  std::uint64_t clock_token = 0;  // by the system's clock, since the node has no bound yet
};

enum class Trust : std::uint8_t {
  kConfirmed,    // the trace shows that the record is the newest
  kUnconfirmed,  // nothing speaks against the record, but the disk may be a snapshot
  kNew,          // there is no record, and an operator says that there never was one
  // From here on, the past is unknown.
  kEmpty,
  kEmptied,  // the trace shows that there was a record
  kOldCopy,  // the trace shows that there was a later record
  kCopied,
  kDistrusted,  // by an earlier incarnation, or by a restore
};
// For people. Empty if the past is known.
[[nodiscard]] const char* why_past_is_unknown(Trust trust);

struct Start {
  Trust trust = Trust::kEmpty;
  LifeRecord record{};      // to be stored before the node serves
  std::uint32_t epoch = 0;  // of the first lcore
  EarlierLeases leases{};
  // For a single node; see SingleStart.
  TokenStart tokens{};
  std::uint32_t epochs_skipped = 0;
  // For a cluster; see Incarnation.
  Duration unknown_leases{};

  [[nodiscard]] bool knows_past() const { return trust < Trust::kEmpty; }
  // When the last horizon was written, if that was before this boot; otherwise 0.
  [[nodiscard]] Nanoseconds written_before_boot() const;
  // The time of day at that uptime, if the clock has not been set since the last horizon. After a
  // reboot the interval has no end. `longest`: the longest possible lease.
  [[nodiscard]] Interval expected_time(Duration longest, UpInstant uptime) const;
};

enum class StartRefusal : std::uint8_t {
  kRecordsLost,  // a single node had kept locks or revoked keys, and no wait brings them back
  kEpochsUsedUp,
};

[[nodiscard]] std::expected<Start, StartRefusal> decide_start(const LifeRecord& found,
                                                              const StartEvidence& evidence,
                                                              const StartOptions& options);

}  // namespace driftlock::cluster
