// PTP management messages (IEEE 1588-2008, clause 15, and linuxptp's own TLVs): a GET to write, the
// answers to read. Pure: bytes in, values out. Whatever does not fit is refused, nothing is
// trusted.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "src/base/time.hpp"

namespace driftlock {

enum class PmcId : std::uint16_t {
  kDefaultDataSet = 0x2000,
  kCurrentDataSet = 0x2001,
  kParentDataSet = 0x2002,
  kTimePropertiesDataSet = 0x2003,
  kPortDataSet = 0x2004,
  kTimeStatusNp = 0xC000,      // linuxptp's
  kPortPropertiesNp = 0xC004,  // linuxptp's
  kPortHwclockNp = 0xC009,     // linuxptp's, since 4.0
};

enum class PtpPortState : std::uint8_t {
  kUnknown = 0,
  kInitializing = 1,
  kFaulty = 2,
  kDisabled = 3,
  kListening = 4,
  kPreMaster = 5,
  kMaster = 6,
  kPassive = 7,
  kUncalibrated = 8,
  kSlave = 9,
  kGrandMaster = 10,
};
[[nodiscard]] std::string_view to_string(PtpPortState state);

using PtpClockIdentity = std::array<std::uint8_t, 8>;
[[nodiscard]] std::string to_string(const PtpClockIdentity& identity);  // 001122.fffe.334455

// What ptp4l says of itself, as far as it has been asked.
struct Ptp4lState {
  PtpPortState port_state = PtpPortState::kUnknown;  // of the port that follows, else the first
  std::uint16_t ports = 0;                           // how many the clock has
  std::uint16_t ports_heard = 0;                     // that have told their state
  bool peer_delay = false;            // that port measures the way to its neighbour alone (P2P)
  double peer_delay_ns = 0.0;         // what it has measured
  std::int8_t log_sync_interval = 0;  // seconds between two Syncs, log2
  std::uint16_t steps_removed = 0;    // boundary clocks to the grandmaster, plus one
  std::int64_t ingress_ns = 0;        // when the latest Sync came, by ptp4l's clock; 0 = none did
  std::array<std::uint8_t, 10> master_port{};  // identity of the port that sends the Syncs
  PtpClockIdentity grandmaster{};
  std::uint8_t grandmaster_class = 255;
  std::uint8_t grandmaster_accuracy = 0xFE;  // enumeration of 1588, 7.6.2.5
  double offset_ns = 0.0;                    // from the master, as last measured
  double path_delay_ns = 0.0;                // mean
  std::int16_t utc_offset_s = 0;
  bool utc_offset_valid = false;
  bool ptp_timescale = false;
  bool time_traceable = false;  // the grandmaster's flag
  bool grandmaster_present = false;
  std::uint16_t port_number = 0;  // of the port whose state counts
  // Which clock that port has. ptp4l's read-only socket tells none of this.
  std::optional<bool> software_stamps;  // then its clock is the kernel's, else a PHC
  std::string interface;
  int phc_index = -1;
};

// Largest error that an accuracy stands for; none for "unknown", "more than 10 s" and reserved
// values.
[[nodiscard]] std::optional<Nanoseconds> accuracy_ns(std::uint8_t accuracy);

// ptp4l ignores messages whose domain or transportSpecific differ from its own.
struct PtpProfile {
  std::uint8_t domain = 0;              // 24 under ITU-T G.8275.1, 44 under G.8275.2
  std::uint8_t transport_specific = 0;  // 1 under IEEE 802.1AS (gPTP, automotive)
  bool operator==(const PtpProfile&) const = default;
};

inline constexpr std::size_t kPmcGetBytes = 54;
[[nodiscard]] std::array<std::uint8_t, kPmcGetBytes> pmc_get(PmcId id, std::uint16_t sequence,
                                                             const PtpProfile& profile);

// The profile of a management message; nothing for other messages.
[[nodiscard]] std::optional<PtpProfile> profile_of(std::span<const std::uint8_t> message);

// Whether ptp4l refuses the question `sequence` by this message.
[[nodiscard]] bool is_pmc_refusal(std::span<const std::uint8_t> message, std::uint16_t sequence);

// Applies one answer to `state`. False if it is no answer to `sequence`, malformed, or about the
// clock of another port than state.port_number.
[[nodiscard]] bool apply_pmc_answer(std::span<const std::uint8_t> message, std::uint16_t sequence,
                                    Ptp4lState& state);

}  // namespace driftlock
