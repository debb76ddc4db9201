#include "src/wire/wire.hpp"

#include "src/wire/operations.hpp"

namespace driftlock::wire {

const char* to_string(Op op) {
  const auto number = static_cast<std::size_t>(op);
  return number < kOpCount ? kOperations[number].name : "unknown";
}

const char* to_string(Status status) {
  const auto number = static_cast<std::size_t>(status);
  return number < kStatusCount ? kStatusNames[number] : "unknown";
}

const char* to_string(Mode mode) {
  const auto number = static_cast<std::size_t>(mode);
  return number < kModeCount ? kModeNames[number] : "unknown";
}

const char* to_string(Reject reject) {
  switch (reject) {
    case Reject::kNone:
      return "none";
    case Reject::kTruncated:
      return "truncated";
    case Reject::kOversized:
      return "oversized";
    case Reject::kBadMagic:
      return "bad_magic";
    case Reject::kBadVersion:
      return "bad_version";
    case Reject::kBadKind:
      return "bad_kind";
    case Reject::kBadCount:
      return "bad_count";
    case Reject::kUnknownClient:
      return "unknown_client";
    case Reject::kUnknownSession:
      return "unknown_session";
    case Reject::kBadMac:
      return "bad_mac";
  }
  return "unknown";
}

Reject check_request(std::span<const std::uint8_t> datagram) {
  if (datagram.size() < sizeof(Header)) return Reject::kTruncated;
  const auto& header = view<Header>(datagram.data());
  if (header.magic != kMagic) return Reject::kBadMagic;
  // The version comes before the sizes: another version may have others, and wants an answer.
  if (header.version != kVersion) return Reject::kBadVersion;
  if (datagram.size() < header.length || datagram.size() < kDatagramBytesMin) {
    return Reject::kTruncated;
  }
  if (datagram.size() > header.length || datagram.size() > kDatagramBytesMax) {
    return Reject::kOversized;
  }
  if (header.kind != Kind::kRequest) return Reject::kBadKind;
  if (header.op_count == 0 || header.op_count > kOpsMax ||
      datagram_bytes(header.op_count) != header.length) {
    return Reject::kBadCount;
  }
  return Reject::kNone;
}

}  // namespace driftlock::wire
