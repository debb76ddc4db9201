// docs/lease-vectors.json, by which the libraries of every language judge leases alike: the one for
// Python is held to it by tests/protocol/check_leases.py.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "src/client/session/session_lease.hpp"

namespace driftlock::client {
namespace lease_vectors_test {

TEST(LeaseVectors, EveryLeaseIsOverWhenTheyTell) {
  std::ifstream file(DRIFTLOCK_SOURCE_ROOT "/docs/lease-vectors.json");
  const nlohmann::json vectors = nlohmann::json::parse(file);
  ASSERT_GE(vectors["cases"].size(), 10U);
  for (const nlohmann::json& each : vectors["cases"]) {
    SessionLease lease(vectors["drift"]);
    for (const nlohmann::json& exchange : each["exchanges"]) {
      wire::Header header;
      header.time_ns = exchange["time_ns"];
      header.error_ns = exchange["error_ns"];
      header.residence_ns = exchange["residence_ns"];
      header.stamp_source = static_cast<std::uint8_t>(exchange.value("steps", 0) * wire::kStepUnit);
      LocalTime now;  // of a client that knows no other time
      now.local_ns = exchange["received_local_ns"];
      const bool is_outdated = lease.may_predate_step(exchange["sent_local_ns"]);
      const bool agrees = lease.learn_clock(header, {exchange["sent_local_ns"], 0}, now);
      lease.extend_view(now, !agrees);
      if (!is_outdated) lease.learn(exchange["lease_end_ns"].get<Nanoseconds>(), 0);
      lease.extend_view(now, false);
    }
    const Nanoseconds off_ns =
        lease.view()->safe_until_ns() - each["over_local_ns"].get<Nanoseconds>();
    EXPECT_LT(std::abs(off_ns), 2000) << each["name"];
  }
}

}  // namespace lease_vectors_test
}  // namespace driftlock::client
