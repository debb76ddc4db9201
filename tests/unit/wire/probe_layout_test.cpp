// The buckets of the probe's histogram.
#include <gtest/gtest.h>

#include <cstdint>

#include "bpf/lock_probe.h"

namespace driftlock {
namespace probe_layout_test {

TEST(ProbeLayout, BucketsAreInOrderAndNarrow) {
  EXPECT_EQ(probe_bucket_of(0), 0U);
  EXPECT_EQ(probe_bucket_of(1U << PROBE_FIRST_POWER), 0U);
  EXPECT_EQ(probe_bucket_of(~std::uint64_t{0}), PROBE_BUCKETS - 1U);
  std::uint64_t bucket_start = 1U << PROBE_FIRST_POWER;
  for (std::uint64_t latency = bucket_start; latency < 10'000'000; latency += 1 + latency / 1000) {
    const std::uint64_t bucket = probe_bucket_of(latency);
    ASSERT_EQ(bucket, probe_bucket_of(bucket_start) + (bucket != probe_bucket_of(bucket_start)));
    if (bucket != probe_bucket_of(bucket_start)) bucket_start = latency;
    ASSERT_LE(static_cast<double>(latency), static_cast<double>(bucket_start) * 1.0625);
  }
}

TEST(ProbeLayout, LogarithmIsExact) {
  for (unsigned power = 0; power < 64; ++power) {
    EXPECT_EQ(probe_log2(std::uint64_t{1} << power), power);
    EXPECT_EQ(probe_log2((std::uint64_t{2} << power) - 1), power);
  }
}

}  // namespace probe_layout_test
}  // namespace driftlock
