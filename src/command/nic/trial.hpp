// The trial that the peer of `driftlock accept-nic` runs against the node: pings, then locks. Its
// order and its figures travel as JSON, since the peer may be another machine.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"

namespace driftlock::cli {

// Each has a UDP port of its own, by which a NIC chooses the receive queue.
inline constexpr std::size_t kTrialClients = 16;

struct TrialOrder {
  std::string server;
  std::uint64_t client_id = 0;
  std::string key;              // as format_key() writes it
  Nanoseconds duration_ns = 0;  // of each load
  Nanoseconds patience_ns = 0;  // for one answer
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TrialOrder, server, client_id, key, duration_ns, patience_ns)

struct Latencies {
  Nanoseconds median_ns = 0;
  Nanoseconds p99_ns = 0;
  Nanoseconds max_ns = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Latencies, median_ns, p99_ns, max_ns)

struct PingFigures {
  std::uint64_t count = 0;
  std::uint64_t nic_stamps = 0;
  // Stamps of the NIC that would precede the sending of their request.
  std::uint64_t early_stamps = 0;
  Latencies round_trip;
  Latencies in_node;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PingFigures, count, nic_stamps, early_stamps, round_trip,
                                   in_node)

struct LoadFigures {
  std::uint64_t clients = 0;
  std::uint64_t pairs = 0;  // of acquire and release
  double seconds = 0.0;
  Latencies acquire;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LoadFigures, clients, pairs, seconds, acquire)

struct TrialFigures {
  PingFigures pings;
  std::vector<LoadFigures> loads;
  std::uint64_t sent = 0;
  std::uint64_t repeated = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TrialFigures, pings, loads, sent, repeated)

[[nodiscard]] Result<TrialFigures> run_trial(const TrialOrder& order);

}  // namespace driftlock::cli
