#include "src/wire/keyring.hpp"

#include <gtest/gtest.h>

namespace driftlock {
namespace keyring_test {

ClientKey client(std::uint64_t id, std::uint64_t secret) {
  return {id, "", SecretKey{{secret}}};
}

TEST(Keyring, WhoStaysKeepsTheirPlace) {
  const Keyring before({client(5, 50), client(3, 30)}, 2);
  const auto after = before.succeeded_by({client(4, 40), client(5, 51)});
  ASSERT_TRUE(after);
  EXPECT_EQ(after->position(5), before.position(5));
  EXPECT_EQ(after->find(5)->words[0], 51U);
  EXPECT_EQ(after->find(3), nullptr) << "withdrawn";
  EXPECT_EQ(after->position(3), before.position(3)) << "its sessions are still there";
  EXPECT_NE(after->position(4), after->position(3));
  EXPECT_LT(after->position(4), after->places());

  const auto back = after->succeeded_by({client(3, 31)});
  ASSERT_TRUE(back);
  EXPECT_EQ(back->find(3)->words[0], 31U);
  EXPECT_EQ(back->position(3), before.position(3));
}

TEST(Keyring, PlacesCanBeUsedUp) {
  const Keyring before({client(1, 1)}, 1);
  const auto after = before.succeeded_by({client(2, 2)});
  ASSERT_TRUE(after);
  EXPECT_FALSE(after->succeeded_by({client(3, 3)}));
  EXPECT_TRUE(after->succeeded_by({client(1, 1), client(2, 2)}));
}

}  // namespace keyring_test
}  // namespace driftlock
