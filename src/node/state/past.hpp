// What a node uses if its state directory is empty or may be an old copy: the time of day for
// tokens, and a trace outside that directory, if one survived.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/base/time.hpp"

namespace driftlock {

struct PastOptions {
  Nanoseconds wait_ns = 0;  // for leases of which nothing is known; 0: the directory is believed
  bool new_service = false;
  bool in_cluster = false;   // whose coordinator knows the past, unless it is empty too
  std::string trace_file{};  // empty: there is none
};

// A token floor from the time of day: one epoch per 18 minutes, one token per two nanoseconds. A
// node that counts on from the floor falls behind it unless it restarts more often than that. So
// after a loss of state, the new floor is above all earlier tokens.
struct TokenFloor {
  std::uint32_t epoch = 0;
  std::uint64_t first_token = 1;
};
[[nodiscard]] TokenFloor token_floor(Nanoseconds unix_ns);
// The epochs and tokens that a node uses within that time at this rate.
[[nodiscard]] TokenFloor tokens_within(Nanoseconds span_ns);

// The gist of the last record in the state directory.
struct PastTrace {
  std::uint32_t epoch = 0;
  std::uint64_t serial = 0;      // of the record
  Nanoseconds leases_up_ns = 0;  // the machine's uptime at which all leases are over
  std::string boot;
};
void write_trace(const std::string& path, const PastTrace& trace);
// Nothing if the file belongs to another user or predates this boot.
[[nodiscard]] std::optional<PastTrace> read_trace(const std::string& path, const std::string& boot);

}  // namespace driftlock
