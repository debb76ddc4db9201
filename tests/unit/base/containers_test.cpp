// The containers of src/base, beside the standard's.
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "src/base/block_cache.hpp"
#include "src/base/id_index.hpp"

namespace driftlock {
namespace containers_test {

TEST(IdIndex, FindsWhatAMapFinds) {
  std::mt19937_64 random(1);
  // Few ids keep the array small, where runs of used places wrap around its end.
  for (const std::size_t count : {4, 7, 60, 1000}) {
    for (int round = 0; round < 20; ++round) {
      std::vector<std::uint64_t> ids(count);
      for (std::size_t i = 1; i < count; ++i) ids[i] = round % 2 == 0 ? random() : i;
      IdIndex<int> index;
      std::map<std::uint64_t, int> expected;
      for (int step = 0; step < 4000; ++step) {
        const std::uint64_t id = ids[random() % count];
        const int* found = index.find(id);
        ASSERT_EQ(found == nullptr ? -1 : *found, expected.contains(id) ? expected[id] : -1);
        if (random() % 3 == 0) {
          index.erase(id);
          expected.erase(id);
        } else {
          index.set(id, step);
          expected[id] = step;
        }
        ASSERT_EQ(index.size(), expected.size());
      }
    }
  }
}

TEST(BlockCache, GivesAFreedBlockToTheNextOfItsSize) {
  BlockCache memory;
  CachedList<int> first(memory);
  CachedList<int> second(memory);
  const auto address = reinterpret_cast<std::uintptr_t>(&first.emplace_back(1));
  second.splice(second.end(), first);
  second.clear();
  BlockCache other_memory;  // would be given the block if the allocator had it back
  CachedList<int> other(other_memory);
  EXPECT_NE(reinterpret_cast<std::uintptr_t>(&other.emplace_back(3)), address);
  EXPECT_EQ(reinterpret_cast<std::uintptr_t>(&first.emplace_back(2)), address);
}

}  // namespace containers_test
}  // namespace driftlock
