// What the history says about a hold and about its own gaps, and the bytes in which nodes send that
// to each other (docs/protocol.md, "Between nodes"). Plain values. All times are TAI.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/lock/tables/hold_trail.hpp"

namespace driftlock {

struct HoldOwner {
  std::uint64_t client_id = 0;
  std::uint64_t session_id = 0;
  std::string description{};  // the lines of a ClientDescription
  Endpoint address{};         // port 0: not known
};

// Whether the record of such an end names the successor, and the cause if the node knows one.
[[nodiscard]] constexpr bool is_explained(HoldStep step) {
  return step == HoldStep::kSteppedDown || step == HoldStep::kFailed ||
         step == HoldStep::kTakenBack || (step >= HoldStep::kGivenUp && is_end(step));
}

// One hold at one node, a run of very short holds by one session, or a wait that has failed.
struct HoldRecord {
  std::uint16_t namespace_id = 0;
  std::string key;
  std::uint64_t token = 0;
  std::uint64_t last_token = 0;  // of a run
  std::uint32_t count = 1;
  wire::Mode mode = wire::Mode::kExclusive;
  HoldStep step = HoldStep::kGranted;  // the latest
  bool has_grant = true;  // false: the hold may be older than `began`, and its wait is not known
  Interval began;
  Interval ended{kNever, kNever};
  std::uint32_t waited_us = 0;    // of a run: the longest
  std::uint32_t suspensions = 0;  // after which the hold was resumed
  Nanoseconds arrived_ns = 0;     // at this node
  std::shared_ptr<HoldOwner> owner;

  // Why its holder was asked to step down, and who got the lock. They are the last lines of the
  // owner's description, which earlier releases pass on and do not show.
  [[nodiscard]] std::string_view cause() const;
  [[nodiscard]] std::string_view successor() const;
  [[nodiscard]] std::uint8_t priority() const;  // a line of the description too
  void explain_end(const std::string& cause, const std::string& successor);
  // Takes over what another record of the same hold knows about its beginning.
  void inherit(const HoldRecord& other);
  // Whether it has ended soon, and in an ordinary way.
  [[nodiscard]] bool is_short() const;
  // Whether the hold came from another node or incarnation, or went to one.
  [[nodiscard]] bool has_travelled() const;
};

struct HistoryGap {
  enum class Cause : std::uint8_t {
    kStart,      // no node that answers ran before
    kSilent,     // the node's records did not reach another one
    kOverload,   // more holds than can be recorded or copied
    kShortGone,  // newer holds have replaced the short ones
    kAllGone,
    kNotWritten,  // the disk did not take the records
  };
  Cause cause = Cause::kStart;
  Interval time;
  std::uint16_t node = 0;
};

// A part of what one incarnation of a node has recorded.
struct HoldExcerpt {
  std::uint16_t node = 0;
  std::uint64_t start = 0;  // names the incarnation
  bool is_copy = false;
  bool is_truncated = false;
  std::uint64_t last_change = 0;
  Nanoseconds known_until_ns = kLongAgo;
  std::vector<HistoryGap> gaps;
  std::vector<HoldRecord> holds;
};

[[nodiscard]] HoldRecord record_of(const HoldEvent& event, std::shared_ptr<HoldOwner> owner);
[[nodiscard]] wire::Mode mode_of(std::uint16_t permits, std::uint16_t permits_max);
// The likeliest instant of a time that may have no upper bound.
[[nodiscard]] Nanoseconds instant_of(const Interval& time);
// "held", or how the hold ended.
[[nodiscard]] const char* to_string(HoldStep step);
// Why the hold was released or has expired; empty if there is no special reason.
[[nodiscard]] std::string_view reason_of(HoldStep step);

[[nodiscard]] std::string encode(const std::vector<HoldExcerpt>& excerpts);
// Empty if the bytes are damaged.
[[nodiscard]] std::vector<HoldExcerpt> decode_excerpts(std::string_view bytes);

}  // namespace driftlock
