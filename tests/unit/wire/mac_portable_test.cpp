#include "src/wire/mac_portable.hpp"

#include <gtest/gtest.h>

#include <random>

namespace driftlock {
namespace mac_portable_test {

TEST(PortableMac, IsTheLibrarysAtEveryLength) {
  std::mt19937_64 random(1);
  std::vector<std::uint8_t> message;
  while (message.size() <= wire::kDatagramBytesMax) {
    SecretKey key;
    for (std::uint64_t& word : key.words) word = random();
    ASSERT_EQ(compute_mac_portable(key, message), compute_mac(key, message)) << message.size();
    message.push_back(static_cast<std::uint8_t>(random()));
  }
}

}  // namespace mac_portable_test
}  // namespace driftlock
