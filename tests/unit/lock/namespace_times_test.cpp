// The rows of NamespaceTimes.
#include "src/lock/namespace_times.hpp"

#include <gtest/gtest.h>

#include <map>
#include <memory>

namespace driftlock {
namespace namespace_times_test {

TEST(NamespaceTimes, TheFirstNamespacesGetARowEachAndTheRestShareOne) {
  const auto times = std::make_unique<NamespaceTimes>();
  for (int round = 0; round < 2; ++round) {
    for (std::uint16_t id = 1000; id < 1100; ++id) times->of(id).held.record(id);
  }
  std::map<std::optional<std::uint16_t>, std::uint64_t> held_ns;
  times->visit([&](std::optional<std::uint16_t> id, const NamespaceTimes::Row& row) {
    EXPECT_TRUE(held_ns.emplace(id, row.held.sum_ns()).second);
  });
  ASSERT_EQ(held_ns.size(), NamespaceTimes::kOwnRowsMax + 1);
  EXPECT_EQ(held_ns.at(0), 0U);
  EXPECT_EQ(held_ns.at(1000), 2000U);
  EXPECT_EQ(held_ns.at(1062), 2124U);
  EXPECT_EQ(held_ns.at(std::nullopt), (1063U + 1099U) * 37U);
}

}  // namespace namespace_times_test
}  // namespace driftlock
