#include "hw/clock/ptp/pmc_message.hpp"

#include <algorithm>
#include "hw/clock/big_endian.hpp"
#include "src/base/formatted.hpp"

namespace driftlock {
namespace {

// Byte positions in a management message: 34 bytes of header, 14 of management, then one TLV.
constexpr std::size_t kTypeAt = 0;
constexpr std::size_t kLengthAt = 2;
constexpr std::size_t kDomainAt = 4;
constexpr std::size_t kSequenceAt = 30;
constexpr std::size_t kActionAt = 46;
constexpr std::size_t kTlvAt = 48;
constexpr std::size_t kDataAt = 54;
constexpr std::uint8_t kManagement = 0x0D;
constexpr std::uint8_t kResponse = 2;
constexpr std::uint16_t kManagementTlv = 1;
constexpr std::uint16_t kErrorStatusTlv = 2;
constexpr std::size_t kPortNumberAt = 8;  // in the data about a port

using Bytes = std::span<const std::uint8_t>;

std::uint16_t u16(Bytes bytes, std::size_t at) {
  return static_cast<std::uint16_t>(big_endian(bytes, at, 2));
}

// TimeInterval: nanoseconds with 16 bits of fraction.
double interval_ns(Bytes bytes, std::size_t at) {
  return static_cast<double>(static_cast<std::int64_t>(big_endian(bytes, at, 8))) / 65536.0;
}

void put_u16(std::array<std::uint8_t, kPmcGetBytes>& out, std::size_t at, std::uint16_t value) {
  out[at] = static_cast<std::uint8_t>(value >> 8);
  out[at + 1] = static_cast<std::uint8_t>(value);
}

bool apply_default(Bytes data, Ptp4lState& state) {
  if (data.size() < 20) return false;
  state.ports = u16(data, 2);
  return true;
}

bool apply_current(Bytes data, Ptp4lState& state) {
  if (data.size() < 18) return false;
  state.steps_removed = u16(data, 0);
  state.offset_ns = interval_ns(data, 2);
  state.path_delay_ns = interval_ns(data, 10);
  return true;
}

bool apply_parent(Bytes data, Ptp4lState& state) {
  if (data.size() < 32) return false;
  std::copy_n(data.begin(), state.master_port.size(), state.master_port.begin());
  state.grandmaster_class = data[19];
  state.grandmaster_accuracy = data[20];
  std::copy_n(data.begin() + 24, state.grandmaster.size(), state.grandmaster.begin());
  return true;
}

bool apply_time_properties(Bytes data, Ptp4lState& state) {
  if (data.size() < 4) return false;
  state.utc_offset_s = static_cast<std::int16_t>(u16(data, 0));
  state.utc_offset_valid = (data[2] & 0x04) != 0;
  state.ptp_timescale = (data[2] & 0x08) != 0;
  state.time_traceable = (data[2] & 0x10) != 0;
  return true;
}

// Which port speaks for the clock: one that follows a master, whatever the others do.
int rank(PtpPortState state) {
  switch (state) {
    case PtpPortState::kSlave:
      return 3;
    case PtpPortState::kUncalibrated:
      return 2;
    case PtpPortState::kUnknown:
      return 0;
    default:
      return 1;
  }
}

// One answer per port.
bool apply_port(Bytes data, Ptp4lState& state) {
  constexpr std::uint8_t kPeerToPeer = 2;
  if (data.size() < 26) return false;
  if (data[10] < 1 || data[10] > 10) return false;
  const auto told = static_cast<PtpPortState>(data[10]);
  ++state.ports_heard;
  if (rank(told) <= rank(state.port_state)) return true;
  state.port_state = told;
  state.port_number = u16(data, kPortNumberAt);
  state.peer_delay_ns = interval_ns(data, 12);
  state.log_sync_interval = static_cast<std::int8_t>(data[22]);
  state.peer_delay = data[23] == kPeerToPeer;
  return true;
}

bool apply_time_status(Bytes data, Ptp4lState& state) {
  if (data.size() < 50) return false;
  state.ingress_ns = static_cast<std::int64_t>(big_endian(data, 8, 8));
  state.grandmaster_present = big_endian(data, 38, 4) != 0;
  return true;
}

bool apply_port_properties(Bytes data, Ptp4lState& state) {
  constexpr std::uint8_t kSoftware = 0;  // linuxptp's enum timestamp_type
  if (data.size() < 13 || data.size() < 13U + data[12]) return false;
  if (u16(data, kPortNumberAt) != state.port_number) return false;
  state.software_stamps = data[11] == kSoftware;
  state.interface.assign(data.begin() + 13, data.begin() + 13 + data[12]);
  return true;
}

bool apply_port_clock(Bytes data, Ptp4lState& state) {
  if (data.size() < 14 || u16(data, kPortNumberAt) != state.port_number) return false;
  state.phc_index = static_cast<std::int32_t>(big_endian(data, 10, 4));
  return true;
}

}  // namespace

std::string_view to_string(PtpPortState state) {
  constexpr std::array<std::string_view, 11> kNames{
      "UNKNOWN", "INITIALIZING", "FAULTY",       "DISABLED", "LISTENING",   "PRE_MASTER",
      "MASTER",  "PASSIVE",      "UNCALIBRATED", "SLAVE",    "GRAND_MASTER"};
  const auto index = static_cast<std::size_t>(state);
  return index < kNames.size() ? kNames[index] : "UNKNOWN";
}

std::string to_string(const PtpClockIdentity& id) {
  return formatted("{:02x}{:02x}{:02x}.{:02x}{:02x}.{:02x}{:02x}{:02x}", id[0], id[1], id[2], id[3],
                   id[4], id[5], id[6], id[7]);
}

std::optional<Nanoseconds> accuracy_ns(std::uint8_t accuracy) {
  constexpr std::array<Nanoseconds, 17> kFrom0x20{
      25,         100,         250,         1'000,         2'500,         10'000,
      25'000,     100'000,     250'000,     1'000'000,     2'500'000,     10'000'000,
      25'000'000, 100'000'000, 250'000'000, 1'000'000'000, 10'000'000'000};
  if (accuracy >= 0x17 && accuracy <= 0x1D) return 1;  // IEEE 1588-2019: 1 ps to 1 ns
  if (accuracy == 0x1E) return 3;
  if (accuracy == 0x1F) return 10;
  if (accuracy < 0x20 || accuracy >= 0x20 + kFrom0x20.size()) return std::nullopt;
  return kFrom0x20[accuracy - 0x20U];
}

std::array<std::uint8_t, kPmcGetBytes> pmc_get(PmcId id, std::uint16_t sequence,
                                               const PtpProfile& profile) {
  std::array<std::uint8_t, kPmcGetBytes> out{};
  out[kTypeAt] = static_cast<std::uint8_t>(profile.transport_specific << 4 | kManagement);
  out[1] = 2;  // PTP version
  put_u16(out, kLengthAt, kPmcGetBytes);
  out[kDomainAt] = profile.domain;
  put_u16(out, 28, 1);  // our port's number; our clock's identity is zero, as pmc's
  put_u16(out, kSequenceAt, sequence);
  out[32] = 4;                                            // control: management
  out[33] = 0x7F;                                         // no message interval
  std::fill_n(out.begin() + 34, 10, std::uint8_t{0xFF});  // to all ports
  put_u16(out, kTlvAt, kManagementTlv);
  put_u16(out, kTlvAt + 2, 2);  // the id alone
  put_u16(out, kTlvAt + 4, static_cast<std::uint16_t>(id));
  return out;
}

std::optional<PtpProfile> profile_of(Bytes message) {
  if (message.size() < kDataAt || (message[kTypeAt] & 0x0F) != kManagement) return std::nullopt;
  return PtpProfile{message[kDomainAt], static_cast<std::uint8_t>(message[kTypeAt] >> 4)};
}

bool is_pmc_refusal(Bytes message, std::uint16_t sequence) {
  return profile_of(message) && u16(message, kSequenceAt) == sequence &&
         u16(message, kTlvAt) == kErrorStatusTlv;
}

bool apply_pmc_answer(std::span<const std::uint8_t> message, std::uint16_t sequence,
                      Ptp4lState& state) {
  if (message.size() < kDataAt || (message[kTypeAt] & 0x0F) != kManagement) return false;
  const std::size_t length = std::min<std::size_t>(u16(message, kLengthAt), message.size());
  const std::size_t tlv = u16(message, kTlvAt + 2);
  if (u16(message, kSequenceAt) != sequence || (message[kActionAt] & 0x0F) != kResponse ||
      u16(message, kTlvAt) != kManagementTlv || tlv < 2 || kTlvAt + 4 + tlv > length) {
    return false;
  }
  const Bytes data = message.subspan(kDataAt, tlv - 2);
  switch (static_cast<PmcId>(u16(message, kTlvAt + 4))) {
    case PmcId::kDefaultDataSet:
      return apply_default(data, state);
    case PmcId::kCurrentDataSet:
      return apply_current(data, state);
    case PmcId::kParentDataSet:
      return apply_parent(data, state);
    case PmcId::kTimePropertiesDataSet:
      return apply_time_properties(data, state);
    case PmcId::kPortDataSet:
      return apply_port(data, state);
    case PmcId::kTimeStatusNp:
      return apply_time_status(data, state);
    case PmcId::kPortPropertiesNp:
      return apply_port_properties(data, state);
    case PmcId::kPortHwclockNp:
      return apply_port_clock(data, state);
  }
  return false;
}

}  // namespace driftlock
