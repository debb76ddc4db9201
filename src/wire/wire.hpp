// Protocol v1 in C++: the generated records, and how they are read from and written to datagrams.
// src/wire/protocol.def describes the records. The requests are in requests.hpp.
//
//   datagram = Header (48) + op_count records (96 each) + MAC (16)
//
// A reply carries as many records as its request, so that it is never longer. Every record is
// answered in its place. All instants are TAI nanoseconds, all durations nanoseconds, unless a name
// says otherwise.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <type_traits>

#include "src/wire/generated/records.hpp"
#include "src/wire/generated/replies.hpp"
#include "src/wire/operations.hpp"

#include "src/base/time.hpp"

namespace driftlock::wire {

static_assert(std::endian::native == std::endian::little, "the layout is read in place");

using Bytes16 = std::array<std::uint8_t, 16>;
using PassProof = decltype(OpenReply::pass);

// Every node offers these, and a client refuses a node that lacks one.
inline constexpr std::uint32_t kRequiredFeatures = kSeparateHolds | kNamesClients | kPacksGroups |
                                                   kParksWaits | kTellsHolds | kReclaimsMany |
                                                   kHearsAgents | kKeepsLocks | kResumesHolds;

// Whether an acquire that follows this open is carried out. It would be in clear text.
[[nodiscard]] constexpr bool takes_acquire(const OpenRequest& request, const OpenReply& reply) {
  return (request.flags & (kWithPass | kEncrypted)) == kWithPass &&
         (reply.features & kGivesPasses) != 0;
}

// An owner's address and UDP port in one number.
inline constexpr std::uint64_t endpoint_word(std::uint32_t ipv4, std::uint16_t udp_port) {
  return (std::uint64_t{ipv4} << 16) | udp_port;
}

// Whether that number names an owner without IPv4.
inline constexpr bool is_stand_in(std::uint64_t word) {
  return word >> 32 == kStandInNetwork >> 16;
}

inline constexpr std::size_t kGroupKeyHeadBytes = sizeof(GroupName);
inline constexpr std::size_t kGrantsPerRecord = sizeof(More::body) / sizeof(Grant);
inline constexpr std::size_t more_records(std::size_t keys) {
  return (keys + kGrantsPerRecord - 1) / kGrantsPerRecord;
}

inline constexpr std::size_t kErrorBytes = sizeof(Header);
inline constexpr std::size_t datagram_bytes(std::size_t op_count) {
  return sizeof(Header) + op_count * kRecordBytes + kMacBytes;
}
inline constexpr std::size_t kDatagramBytesMin = datagram_bytes(1);
inline constexpr std::size_t kDatagramBytesMax = datagram_bytes(kOpsMax);

// Packets are not aligned: every record is copied in and out.
template <typename T>
[[nodiscard]] T load(const std::uint8_t* from) {
  static_assert(std::is_trivially_copyable_v<T>);
  T value;
  std::memcpy(&value, from, sizeof(T));
  return value;
}
template <typename T>
void store(std::uint8_t* to, const T& value) {
  static_assert(std::is_trivially_copyable_v<T>);
  std::memcpy(to, &value, sizeof(T));
}
// A header or record to write in place, field by field. Copying in a temporary would stall store
// forwarding. (These types may alias.)
template <typename T>
[[nodiscard]] T& overlay(std::uint8_t* bytes) {
  static_assert(std::is_same_v<T, Header> || std::is_same_v<T, Reply>);
  return *reinterpret_cast<T*>(bytes);
}
// A header or record to read in place, if only a few fields are needed.
template <typename T>
[[nodiscard]] const T& view(const std::uint8_t* bytes) {
  static_assert(alignof(T) == 1 && std::is_trivially_copyable_v<T>);
  return *reinterpret_cast<const T*>(bytes);
}
// Reinterprets a record as that of another operation.
template <typename To, typename From>
[[nodiscard]] To& as(From& record) {
  static_assert(sizeof(To) == kRecordBytes && sizeof(From) == kRecordBytes);
  return *reinterpret_cast<To*>(&record);  // these types may alias
}
template <typename To, typename From>
[[nodiscard]] const To& as(const From& record) {
  static_assert(sizeof(To) == kRecordBytes && sizeof(From) == kRecordBytes);
  return *reinterpret_cast<const To*>(&record);
}

inline std::uint8_t* record(std::uint8_t* datagram, std::size_t index) {
  return datagram + sizeof(Header) + index * kRecordBytes;
}
inline const std::uint8_t* record(const std::uint8_t* datagram, std::size_t index) {
  return datagram + sizeof(Header) + index * kRecordBytes;
}

// Why a datagram was not served, for the counters.
enum class Reject : std::uint8_t {
  kNone = 0,
  kTruncated,  // shorter than its header says, or than the shortest datagram
  kOversized,  // longer than its header says, or than the longest datagram
  kBadMagic,
  kBadVersion,  // answered with kError
  kBadKind,
  kBadCount,        // op_count does not fit the length
  kUnknownClient,   // open by a client without a key
  kUnknownSession,  // answered with kError
  kBadMac,
};
inline constexpr std::size_t kRejectCount = 10;

const char* to_string(Op op);
const char* to_string(Status status);
const char* to_string(Mode mode);
const char* to_string(Reject reject);

// Checks everything about a request that needs no key: sizes, magic, version, kind, count.
[[nodiscard]] Reject check_request(std::span<const std::uint8_t> datagram);

}  // namespace driftlock::wire
