#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_take_back_test {

constexpr Nanoseconds kTerm = kSecond;

class EngineTakeBack : public EngineFixture {
 protected:
  void begin(std::uint8_t flags, std::uint16_t lock_delay_ms = 0) {
    holder_ = open(kTerm, flags, lock_delay_ms);
    token_ = acquire(holder_, "x").token;
    ASSERT_EQ(acquire(holder_, "y").status, Status::kOk);
    ASSERT_EQ(acquire(rival_, "x", kNever).status, Status::kQueued);
    const std::uint8_t name = 'x';
    ASSERT_FALSE(node_->take_back({0, {&name, 1}}, token_ + 9, {}, reading()));
    ASSERT_TRUE(node_->take_back({0, {&name, 1}}, token_, {}, reading()));
  }
  // Both clients renew meanwhile.
  void live(Nanoseconds span_ns, std::uint64_t heard_loss = 0) {
    for (; span_ns > 0; span_ns -= kTerm / 10) {
      renew(rival_, 1);
      Request renewal = numbered(holder_, Op::kRenew, "", 1);
      wire::as<wire::RenewRequest>(renewal).heard_loss = heard_loss;
      if (node_->sessions().at(holder_.session).state == SessionState::kActive)
        send(holder_, renewal);
      pass(kTerm / 10);
    }
  }
  bool has_rival_won() { return query(rival_, "x").token > token_; }

  Client holder_;
  Client rival_ = open();
  std::uint64_t token_ = 0;
};

TEST_F(EngineTakeBack, AHolderThatIsToldMayReleaseAtOnce) {
  begin(wire::kHearsLosses);
  pass(kMillisecond);
  const Reply notice = pushed();
  EXPECT_EQ(notice.op, Op::kStepDown);
  EXPECT_EQ(wire::as<wire::HoldNotice>(notice).is_taken_back, 1);
  EXPECT_EQ(release(holder_, "x", token_).status, Status::kOk);
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineTakeBack, TheLockPassesOnOneTermAfterItsLossWasAcknowledged) {
  begin(wire::kHearsLosses);
  live(10 * kTerm);
  ASSERT_FALSE(has_rival_won()) << "the holder may not know yet";
  live(kTerm * 9 / 10, token_);
  ASSERT_FALSE(has_rival_won());
  live(kTerm / 2);
  EXPECT_TRUE(has_rival_won());
  EXPECT_NE(std::uint64_t{query(rival_, "y").token}, 0U);
}

TEST_F(EngineTakeBack, AHolderHasTimeForItsLockDelay) {
  begin(0, 3000);
  live(kTerm * 38 / 10);
  EXPECT_EQ(node_->sessions().at(holder_.session).state, SessionState::kActive);
  EXPECT_FALSE(has_rival_won());
}

TEST_F(EngineTakeBack, AClientThatAcknowledgesNothingIsLeftToItsLease) {
  begin(0);
  live(kTerm * 18 / 10);
  ASSERT_FALSE(has_rival_won());
  live(kTerm / 2);
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineTakeBack, ARevokedHoldIsNeitherReleasedNorCounted) {
  begin(wire::kHearsLosses);
  live(2 * kTerm);
  EXPECT_EQ(release(holder_, "x", token_).status, Status::kNotHeld);
  EXPECT_FALSE(has_rival_won());
  const Reply renewed = renew(holder_, 1);
  EXPECT_EQ(std::uint64_t{wire::as<wire::RenewReply>(renewed).hold_digest},
            digest_of_hold(query(rival_, "y").token));
}

TEST_F(EngineTakeBack, AHolderCannotEscapeByAnUpgrade) {
  begin(wire::kHearsLosses);
  ASSERT_EQ(convert(holder_, "x", token_, Mode::kShared).status, Status::kOk);
  EXPECT_EQ(convert(holder_, "x", token_, Mode::kExclusive).status, Status::kBusy);
}

TEST_F(EngineTakeBack, AnUpgradeThatWaitsIsRefused) {
  holder_ = open();
  token_ = acquire(holder_, "x", 0, Mode::kShared).token;
  const std::uint64_t other = acquire(rival_, "x", 0, Mode::kShared).token;
  ASSERT_EQ(convert(holder_, "x", token_, Mode::kExclusive, kNever).status, Status::kQueued);
  const std::uint8_t name = 'x';
  ASSERT_TRUE(node_->take_back({0, {&name, 1}}, token_, {}, reading()));
  EXPECT_EQ(pushed().status, Status::kBusy);
  ASSERT_EQ(release(rival_, "x", other).status, Status::kOk);
  EXPECT_EQ(release(holder_, "x", token_).status, Status::kOk) << "its token has changed";
}

}  // namespace engine_take_back_test
}  // namespace driftlock::test
