#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_resume_test {

constexpr Nanoseconds kTerm = 100 * kMillisecond;
constexpr Nanoseconds kWithin = 10 * kSecond;

class EngineResume : public EngineFixture {
 protected:
  EngineResume() {
    live(kTerm / 2);
    store();
  }

  Client open_resuming() {
    wire::OpenRequest request;
    request.client_nonce = {0xAA};  // one incarnation
    request.client_nonce.back() = ++nonces_;
    request.slots = 4;
    request.term_ns = kTerm;
    request.resume_root = wire::resume_root_of(kWithin);
    request.cookie = open_raw(request).cookie;
    return {node_->sessions().find(open_raw(request).session_id), {}};
  }
  Status resume_in(Client& client) {
    Request request = numbered(client, Op::kReclaim, "x", 0);
    request.flags = wire::kResumes;
    wire::as<wire::ReclaimRequest>(request).token = held_.token;
    wire::as<wire::ReclaimRequest>(request).ticket = held_.ticket;
    return send(client, request).status;
  }
  Status resume() { return resume_in(holder_ = open_resuming()); }

  // The rival is heard meanwhile.
  void live(Nanoseconds span_ns, Client* also = nullptr) {
    for (; span_ns > 0; span_ns -= 10 * kMillisecond) {
      renew(rival_, 1);
      if (also != nullptr) renew(*also);
      pass(10 * kMillisecond);
    }
  }
  void store() {
    for (KeptChange change; node_->kept().take_change(change, reading());) {
      record_ = change.is_deleted ? std::nullopt : std::optional(change.hold);
      node_->kept().take_receipt({change.hold.token, change.version, 0}, reading());
    }
    pass(kMillisecond);
  }
  void rival_waits() { EXPECT_EQ(acquire(rival_, "x", kNever).status, Status::kQueued); }
  bool has_rival_won() { return query(rival_, "x").token > held_.token; }

  void next_owner(std::uint32_t epochs = 1) {
    EngineOptions options = small_options();
    options.epoch += epochs;
    options.ready_after_tai_ns = now_ns_ + kTerm;
    restart(options);
    await_kept();
    rival_ = open();
  }
  void load() {
    if (record_) {
      EXPECT_TRUE(node_->kept().load(*record_, reading()));
    }
    know_kept();
  }

  Client rival_ = open();
  Client holder_ = open_resuming();
  Reply held_ = acquire(holder_, "x");
  std::optional<StoredHold> record_;
};

TEST_F(EngineResume, ALockThatNobodyWantsWaitsForItsHolder) {
  live(kWithin);
  EXPECT_EQ(resume(), Status::kOk);
  live(kWithin + kSecond);
  EXPECT_EQ(resume(), Status::kNotHeld);
  store();
  EXPECT_FALSE(record_);
}

TEST_F(EngineResume, AWaiterGetsTheLockOnlyAfterTheEndIsStored) {
  rival_waits();
  live(kTerm);
  EXPECT_FALSE(has_rival_won());
  store();
  EXPECT_TRUE(has_rival_won());
  EXPECT_EQ(resume(), Status::kNotHeld);
}

TEST_F(EngineResume, WithoutAStoreAWaiterOutlastsTheTimeToResume) {
  rival_waits();
  live(kWithin);
  EXPECT_FALSE(has_rival_won());
  live(kSecond);
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineResume, AHolderThatReturnsBeforeTheEndIsStoredKeepsItsRecord) {
  rival_waits();
  live(kTerm);
  EXPECT_EQ(resume(), Status::kOk);
  store();
  EXPECT_TRUE(record_);
  EXPECT_FALSE(has_rival_won());
}

TEST_F(EngineResume, ASuccessorRefusesAHolderWhoseLockWasGrantedAndFreed) {
  rival_waits();
  live(kTerm);
  store();
  EXPECT_EQ(release(rival_, "x", query(rival_, "x").token).status, Status::kOk);
  next_owner();
  EXPECT_EQ(resume(), Status::kMoving);
  load();
  EXPECT_EQ(resume(), Status::kNotHeld);
}

TEST_F(EngineResume, ASuccessorGivesTheHolderTimeToReturn) {
  next_owner();
  load();
  rival_waits();
  live(kSecond);
  store();
  EXPECT_EQ(resume(), Status::kOk);
  live(2 * kTerm);
  store();
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineResume, ADeadHolderCostsOnlyTheTimeToReturn) {
  next_owner();
  load();
  rival_waits();
  live(small_options().return_ns + kTerm);
  store();
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineResume, AfterASilenceTheWaiterThatIsBackFirstWaits) {
  rival_waits();
  pass(3 * kSecond);
  store();
  live(kSecond);
  store();
  EXPECT_EQ(resume(), Status::kOk);
}

TEST_F(EngineResume, TheTimeToReturnIsGivenOnceHoweverManySilencesFollow) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(has_rival_won());
    pass(2 * kSecond);
    EXPECT_EQ(acquire(rival_, "x", kSecond).status, Status::kQueued);
    live(900 * kMillisecond);
    store();
    live(200 * kMillisecond);
  }
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineResume, ASilentWaiterGetsNothing) {
  Client silent = open();
  acquire(silent, "x", kNever);
  live(3 * kSecond);
  store();
  EXPECT_EQ(resume(), Status::kOk);
}

TEST_F(EngineResume, ATryTakesTheLock) {
  live(kSecond);
  EXPECT_EQ(acquire(rival_, "x").status, Status::kMoving);
  live(kTerm);
  store();
  EXPECT_EQ(acquire(rival_, "x").status, Status::kOk);
}

TEST_F(EngineResume, ARecordFromBeforeAGapOfEpochsProvesNothing) {
  next_owner(256);
  load();
  EXPECT_EQ(resume(), Status::kNotHeld);
}

TEST_F(EngineResume, AHoldThatATicketAloneProvedIsRecordedLate) {
  record_.reset();
  next_owner();
  load();
  holder_ = open_resuming();
  EXPECT_EQ(reclaim(holder_, "x", held_.token, held_.ticket).status, Status::kOk);
  live(kWithin, &holder_);
  EXPECT_EQ(resume_in(holder_), Status::kNotHeld);
  live(kSecond, &holder_);
  EXPECT_EQ(resume(), Status::kOk);
}

TEST_F(EngineResume, ALateRequestOfALeftSessionTakesNothing) {
  live(kSecond);
  Client left = open_resuming();
  EXPECT_EQ(resume(), Status::kOk);
  EXPECT_EQ(resume_in(left), Status::kMoving);
}

TEST_F(EngineResume, AHoldKeepsItsTokenAndItsPermits) {
  EXPECT_EQ(convert(holder_, "x", held_.token, Mode::kShared).status, Status::kOk);
  EXPECT_EQ(acquire(rival_, "x", 0, Mode::kShared).status, Status::kBusy);
  const Reply shared = acquire(holder_, "y", 0, Mode::kShared);
  EXPECT_EQ(convert(holder_, "y", shared.token, Mode::kExclusive).status, Status::kModeConflict);
}

TEST_F(EngineResume, AReleaseNeedsNoStore) {
  rival_waits();
  release(holder_, "x", held_.token);
  EXPECT_TRUE(has_rival_won());
}

TEST_F(EngineResume, ARenewalThatArrivedInTimeCounts) {
  RequestContext late = context();
  now_ns_ += kSecond;
  late.now = reading();
  for (int turn = 0; turn < 100; ++turn) node_->advance(late.now, kSecond);
  Reply reply;
  node_->handle(holder_.session, numbered(holder_, Op::kRenew, "", 0), 0, late, reply);
  EXPECT_EQ(reply.status, Status::kOk);
}

class ForcedHold : public EngineResume, public testing::WithParamInterface<bool> {
 protected:
  ForcedHold() {
    if (GetParam()) live(kSecond);
    EXPECT_EQ(node_->force_release(name_, 0, reading()), 1U);
    rival_waits();
  }

  const std::uint8_t letter_ = 'x';
  const LockKey name_{0, {&letter_, 1}};
};

INSTANTIATE_TEST_SUITE_P(HeldOrSuspended, ForcedHold, testing::Bool());

TEST_P(ForcedHold, PassesItsLockOnOnlyAfterItsEndIsStored) {
  live(kSecond);
  EXPECT_FALSE(has_rival_won());
  EXPECT_TRUE(node_->awaits_forced_end(name_));
  EXPECT_EQ(node_->force_release(name_, 0, reading()), 0U);
  store();
  EXPECT_FALSE(record_);
  EXPECT_TRUE(has_rival_won());
  EXPECT_FALSE(node_->awaits_forced_end(name_));
}

TEST_P(ForcedHold, DoesNotResumeMeanwhile) {
  EXPECT_EQ(resume(), Status::kNotHeld);
  store();
  EXPECT_TRUE(has_rival_won());
}

TEST_P(ForcedHold, WithoutAStoreOutlastsTheTimeToResume) {
  live(GetParam() ? kWithin - kSecond : kWithin);  // it counts from the suspension
  EXPECT_FALSE(has_rival_won());
  live(kSecond);
  EXPECT_TRUE(has_rival_won());
}

}  // namespace engine_resume_test
}  // namespace driftlock::test
