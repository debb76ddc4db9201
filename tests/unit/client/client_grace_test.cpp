// The term that a client asks for, and its renewals, so that its work gets its grace.
#include "src/client/blocking/grace_term.hpp"
#include "tests/unit/client/session_fixture.hpp"

namespace client_grace_test {

using namespace driftlock;
using client::GraceTerm;
using enum GraceTerm::Fit;

TEST(TermForGrace, OnlyWhatExceedsAThirdIsAdded) {
  GraceTerm term;
  EXPECT_EQ(term.fit(kSecond, {3 * kSecond}, 0), kFits);
  EXPECT_FALSE(term.take_change());
  EXPECT_EQ(term.fit(3 * kSecond, {3 * kSecond}, 0), kUnknown);
  EXPECT_TRUE(term.take_change());
  EXPECT_EQ(term.term_ns(), 5 * kSecond);
  EXPECT_EQ(term.fit(3 * kSecond, {5 * kSecond, 1}, 2), kFits);
}

TEST(TermForGrace, ARefusalRestoresTheTermAndNamesAGraceThatFits) {
  GraceTerm term;
  EXPECT_EQ(term.fit(kNever, {3 * kSecond}, 0), kUnknown);
  EXPECT_EQ(term.fit(kNever, {60 * kSecond, 1}, 2), kTooLong);
  EXPECT_EQ(term.term_ns(), 3 * kSecond);
  EXPECT_EQ(term.fit(term.longest_grace_ns(), {60 * kSecond, 1}, 3), kFits);
  EXPECT_EQ(term.term_ns(), 60 * kSecond);
}

TEST(TermForGrace, ANodeThatWaitsForItsStandbysHasNotRefused) {
  GraceTerm term;
  EXPECT_EQ(term.fit(9 * kSecond, {3 * kSecond, kLongAgo, true}, 0), kUnknown);
  EXPECT_EQ(term.fit(9 * kSecond, {3 * kSecond, kSecond, true}, kSecond), kUnknown);
  EXPECT_EQ(term.fit(9 * kSecond, {3 * kSecond, 20 * kSecond, true}, 20 * kSecond), kTooLong);
}

using AddedTerm = test::SessionFixture;

TEST_F(AddedTerm, RenewalsLeaveItUntouched) {
  const Nanoseconds plain_ns = core.term_ns();
  const client::Completion grant = take(core, "job");
  core.set_term(plain_ns + 30 * kSecond, 30 * kSecond, world.now());
  world.run(kSecond);
  EXPECT_FALSE(world.run(60 * kSecond, [&] {
    return grant.lock->safe_until_ns() - world.now().local_ns < 30 * kSecond + plain_ns / 2;
  }));
}

using UsualGrace = test::SessionFixture;

TEST_F(UsualGrace, AHolderOutlastsAnOutageAndThenHasASecond) {
  client::SessionOptions options;
  options.has_grace = true;
  client::SessionCore& holder = world.add_client(options);
  holder.open(world.now());
  const client::Completion grant = take(holder, "job");
  const auto steps_left_ns = [&] { return grant.lock->steps_left_ns(world.now().local_ns); };
  EXPECT_FALSE(world.run(30 * kSecond, [&] { return steps_left_ns() < 3300 * kMillisecond; }));
  world.node_up = false;
  EXPECT_TRUE(world.run(5 * kSecond, [&] { return steps_left_ns() == 0; }));
  EXPECT_GT(grant.lock->safe_until_ns() - world.now().local_ns, 998 * kMillisecond);
}

}  // namespace client_grace_test
