// How a node judges a state directory that is empty or may be an old copy: by the operator's word,
// and by a trace outside that directory, if one has survived.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/base/instants.hpp"
#include "src/base/time.hpp"

namespace driftlock {

struct PastOptions {
  Nanoseconds wait_ns = 0;  // for leases of which nothing is known; 0: the directory is believed
  Nanoseconds boot_wait_ns = 0;  // the uptime until which a single node waits after a reboot
  bool new_service = false;
  bool in_cluster = false;     // whose coordinator knows the past, unless it is empty too
  std::string trace_file{};    // empty: there is none
  bool needs_records = false;  // it is an Error if the trace shows that they were lost
  Duration widest_bound{};     // see TokenStart
};

// The token of that time by the system's clock, which is read before the node has a bound.
[[nodiscard]] std::uint64_t token_at_unix(Nanoseconds unix_ns);

// The gist of the last record in the state directory.
struct PastTrace {
  std::uint32_t epoch = 0;
  std::uint64_t serial = 0;      // of the record
  Nanoseconds leases_up_ns = 0;  // the machine's uptime at which all leases are over
  std::string boot;
  std::uint64_t tokens_end = 0;
  bool has_records = false;  // a file of kept locks or of settings
};
void write_trace(const std::string& path, const PastTrace& trace);
// Nothing if the file belongs to another user or predates this boot.
[[nodiscard]] std::optional<PastTrace> read_trace(const std::string& path, const std::string& boot);

}  // namespace driftlock
