// Tests that a route copies or borrows its operation.
#include <gtest/gtest.h>

#include "src/client/routing/routes.hpp"

namespace driftlock::test {
namespace client_routes_test {

class RoutedOperation : public ::testing::Test {
 protected:
  BlockCache memory_;
  client::Routes routes_{memory_};
  client::Operation asked_;
};

TEST_F(RoutedOperation, IsCopiedByDefault) {
  const auto route = routes_.add(1, asked_, 0);
  asked_.token = 7;
  EXPECT_EQ(route->operation().token, 0U);
}

TEST_F(RoutedOperation, IsBorrowedUntilItsFirstChange) {
  asked_.token = 7;
  const auto route = routes_.add(1, asked_, 0, client::Keeping::kBorrow);
  EXPECT_EQ(&route->operation(), &asked_);
  route->own_operation().wait_ns = kSecond;
  EXPECT_EQ(asked_.wait_ns, 0);
  asked_.token = 8;
  EXPECT_EQ(route->own_operation().token, 7U);
  EXPECT_EQ(route->operation().wait_ns, kSecond);
}

}  // namespace client_routes_test
}  // namespace driftlock::test
