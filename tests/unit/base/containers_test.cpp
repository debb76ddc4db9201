// The containers of src/base, beside the standard's.
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "src/base/block_cache.hpp"
#include "src/base/id_index.hpp"
#include "src/base/id_list.hpp"
#include "src/base/id_queue.hpp"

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

TEST(IdList, KeepsOrderAndReferencesWhileItChanges) {
  BlockCache memory;
  IdList<int> list(memory);
  const int* first = &list.insert(1000, 7);
  for (int id = 999; id >= 0; --id) list.insert(id, id);
  for (auto each = list.find(998); each->first != 0;) each = list.erase(each);
  EXPECT_EQ(&list.insert(1000, 8), first);
  using Entries = std::vector<IdList<int>::Entry>;
  EXPECT_EQ(Entries(list.begin(), list.end()), (Entries{{1000, 7}, {999, 999}, {0, 0}}));
  EXPECT_EQ(list.find(500), list.end());
  list.clear();
  EXPECT_FALSE(list.contains(0) || list.contains(999));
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

TEST(IdQueue, GivesWhatAMapGives) {
  std::mt19937_64 random(1);
  for (const std::uint64_t reach : {2, 9, 300}) {
    IdQueue<std::uint64_t> queue;
    std::map<std::uint64_t, std::uint64_t> expected;
    for (std::uint64_t step = 1000; step < 9000; ++step) {
      const std::uint64_t added = step ^ 3U;  // falling, in runs of four
      queue.add(added, 7 * added);
      expected[added] = 7 * added;
      for (int i = 0; i < 4; ++i) {
        const bool takes_oldest = i == 0 && step % 3 == 0;
        const std::uint64_t id = takes_oldest ? expected.begin()->first : added - random() % reach;
        const auto entry = expected.extract(id);
        ASSERT_EQ(queue.take(id), entry ? std::optional(entry.mapped()) : std::nullopt);
        ASSERT_EQ(queue.empty(), expected.empty());
      }
    }
  }
}

TEST(IdQueue, DoesNotGrowBehindAValueThatStays) {
  IdQueue<int> queue;
  queue.add(1, 1);
  for (std::uint64_t id = 2; id < 10'000; ++id) {
    queue.add(id, 2);
    ASSERT_EQ(queue.take(id), 2);
  }
  EXPECT_LE(queue.capacity(), 8U);
  EXPECT_EQ(queue.take(1), 1);
}

}  // namespace containers_test
}  // namespace driftlock
