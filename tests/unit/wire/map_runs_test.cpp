// The map of slots in runs.
#include "src/wire/map_runs.hpp"

#include <gtest/gtest.h>

#include "src/wire/slots.hpp"

namespace driftlock::wire {
namespace map_runs_test {

constexpr std::size_t kTableAt = 4 + 2 * 8;
constexpr std::size_t kIpv6Bytes = 32;

// Two owners by turns, each for so many slots, and their IPv6 addresses.
std::vector<std::uint8_t> map_with_runs_of(std::size_t slots) {
  std::vector<std::uint8_t> map(kTableAt + 6 * std::size_t{kSlotCount} + kIpv6Bytes, 0xA5);
  store(map.data(), std::uint16_t{2});
  store(map.data() + 2, static_cast<std::uint16_t>(kSlotCount));
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    store(map.data() + kTableAt + 2 * slot, static_cast<std::uint16_t>(slot / slots % 2));
    store(map.data() + kTableAt + 2 * std::size_t{kSlotCount} + 4 * slot,
          static_cast<std::uint32_t>(7 + slot / slots));
  }
  return map;
}

std::vector<std::uint8_t> packed(const std::vector<std::uint8_t>& map) {
  std::vector<std::uint8_t> out(1045);
  out.resize(pack_map(map, out));
  return out;
}

TEST(MapRuns, AMapComesOutAsItWentIn) {
  for (const std::size_t slots : {1024, 341, 10}) {
    const std::vector<std::uint8_t> map = map_with_runs_of(slots);
    std::vector<std::uint8_t> runs = packed(map);
    EXPECT_EQ(runs.size(), kTableAt + 8 * ((kSlotCount + slots - 1) / slots) + kIpv6Bytes);
    ASSERT_TRUE(unpack_map(runs));
    EXPECT_EQ(runs, map);
    ASSERT_TRUE(unpack_map(runs)) << "as an older node sends it";
    EXPECT_EQ(runs, map);
  }
}

TEST(MapRuns, AScatteredMapIsNotPacked) {
  EXPECT_TRUE(packed(map_with_runs_of(2)).empty());
}

TEST(MapRuns, RunsMustAddUpToAllSlots) {
  std::vector<std::uint8_t> runs = packed(map_with_runs_of(512));
  std::vector<std::uint8_t> cut(runs.begin(), runs.begin() + kTableAt + 12);
  EXPECT_FALSE(unpack_map(cut));
  store(runs.data() + kTableAt, std::uint16_t{513});
  EXPECT_FALSE(unpack_map(runs));
}

}  // namespace map_runs_test
}  // namespace driftlock::wire
