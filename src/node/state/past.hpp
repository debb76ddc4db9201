// What a node goes by where its state directory is empty, or may be an old copy: the time of day,
// for tokens, and a trace outside that directory, where one has survived.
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

// Tokens by the time of day: an epoch in 18 minutes, and a token in two nanoseconds. A node that
// counts on from there falls behind them unless it starts more often, so that the next one to lose
// its state begins above all that it gave.
struct TokenFloor {
  std::uint32_t epoch = 0;
  std::uint64_t first_token = 1;
};
[[nodiscard]] TokenFloor token_floor(Nanoseconds unix_ns);

// The gist of the last record in the state directory.
struct PastTrace {
  std::uint32_t epoch = 0;
  std::uint64_t serial = 0;      // of the record
  Nanoseconds leases_up_ns = 0;  // the machine's uptime at which all leases are over
  std::string boot;
};
void write_trace(const std::string& path, const PastTrace& trace);
// Nothing where it is not this user's, or from before the machine's start.
[[nodiscard]] std::optional<PastTrace> read_trace(const std::string& path, const std::string& boot);

}  // namespace driftlock
