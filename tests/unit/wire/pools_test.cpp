// The lists and keys of a pool's items.
#include "src/wire/pools.hpp"

#include <gtest/gtest.h>

#include <format>

#include "src/wire/slots.hpp"

namespace driftlock {
namespace pools_test {

TEST(ItemList, GivesBackEachItemOnceInItsOrder) {
  const std::vector<std::string> sorted{"0",     "9",     "a",     "10",     "007",        "gpu08",
                                        "gpu09", "gpu10", "gpu99", "gpu100", "x9999999999"};
  std::vector<std::string> given(sorted.rbegin(), sorted.rend());
  given.push_back("a");
  const std::string bytes = ItemList::encode("pool", given).value();
  const std::string padded = bytes + std::string(9, '\0');
  const ItemList list = ItemList::check(padded, 4).value();
  ASSERT_EQ(list.size(), sorted.size());
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    EXPECT_EQ(list.at(i).view(), sorted[i]);
    EXPECT_EQ(list.index_of(sorted[i]), i);
  }
  for (const char* absent : {"", "7", "07", "gpu8", "gpu11", "gpu0100"})
    EXPECT_FALSE(list.index_of(absent)) << absent;
}

TEST(ItemList, IsNotAllOfALongerOrAnotherList) {
  const std::string bytes = ItemList::encode("pool", {"a"}).value();
  const ItemList list(bytes);
  EXPECT_TRUE(list.is_all_of(bytes));
  EXPECT_TRUE(list.is_all_of(bytes + std::string(9, '\0')));
  EXPECT_FALSE(list.is_all_of(ItemList::encode("pool", {"a", "b"}).value()));
  EXPECT_FALSE(list.is_all_of(ItemList::encode("pool", {"b"}).value()));
}

TEST(ItemList, NumberedItemsTakeNoRoom) {
  std::vector<std::string> items(wire::kItemsMax);
  for (std::size_t i = 0; i < wire::kItemsMax; ++i) items[i] = std::format("shard-{}", i);
  EXPECT_EQ(ItemList::encode("pool", items).value().size(), 10U);
  items.emplace_back("one more");
  EXPECT_TRUE(ItemList::encode("pool", items).error().contains("4096"));
}

TEST(ItemList, RefusesWhatNoKeyOrRequestHolds) {
  for (const std::string& item :
       {std::string(), std::string("a,b"), std::string("a\0", 2), std::string(55, 'x')})
    EXPECT_FALSE(ItemList::encode("pool", {item})) << item;
  EXPECT_TRUE(ItemList::encode("pool", {std::string(54, 'x')}));
  std::vector<std::string> unnumbered(200);
  for (int i = 0; i < 200; ++i) unnumbered[i] = std::format("{}-x", i);
  EXPECT_TRUE(ItemList::encode("pool", unnumbered).error().contains("1044 bytes"));
  for (const std::string_view bytes : {std::string_view(), {"\5\0\0ab", 5}, {"\1\377\3770", 4}})
    EXPECT_FALSE(ItemList::check(bytes, 4));
}

TEST(ItemKey, IsInTheSlotOfItsPool) {
  KeyText pool;
  pool.assign("a,pool");
  const LockKey name{7, pool.bytes()};
  const KeyText key = ItemKey{pool.view(), "x~1", suffix_of_item(name, "x~1")}.text();
  EXPECT_EQ(slot_of({7, key.bytes()}), slot_of(name));
  EXPECT_EQ(ItemKey::parse(key.view()).value().pool, "a,pool");
  EXPECT_EQ(ItemKey::parse(key.view()).value().item, "x~1");
  EXPECT_TRUE(is_meant_by(key.view(), "a,pool") && is_meant_by(key.view(), key.view()));
  EXPECT_FALSE(is_meant_by(key.view(), "a") || is_meant_by(key.view(), "a,pool,x~1"));
  for (const char* plain : {"job", "a,~0001", ",b~0001", "a,b~000G", "ab~0001"})
    EXPECT_FALSE(ItemKey::parse(plain)) << plain;
}

}  // namespace pools_test
}  // namespace driftlock
