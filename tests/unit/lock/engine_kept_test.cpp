#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_kept_test {

constexpr Nanoseconds kMinute = 60 * kSecond;

class EngineKept : public EngineFixture {
 protected:
  wire::StoreReply ask(Op op, std::uint64_t argument, std::string_view text = {}) {
    Request request = numbered(client_, op, "x", wire::kNoSlot);
    auto& fields = wire::as<wire::TextRequest>(request);
    fields.token = held_.token;
    fields.argument = argument;
    fields.text_bytes = static_cast<std::uint16_t>(text.size());
    wire::More more;
    std::ranges::copy(text, more.body.begin());
    Reply reply;
    node_->handle_group(client_.session, request, {&more, 1}, context(), reply);
    return wire::as<wire::StoreReply>(reply);
  }

  Status keep_numbered(std::uint32_t number, std::string_view secret = {}) {
    client_.sequences[wire::kNoSlot] = number - 1;
    return ask(Op::kKeepFor, kMinute, secret).status;
  }

  // Does what the thread does that stores the changes.
  void store() {
    for (KeptChange change; node_->kept().take_change(change, reading());) {
      stored_ = change.is_deleted ? std::nullopt : std::optional(change.hold);
      node_->kept().take_receipt({change.hold.token, change.version, change.hold.until_ns},
                                 reading());
    }
  }

  // Returns the secret.
  std::uint64_t keep(Nanoseconds for_ns) {
    EXPECT_EQ(ask(Op::kKeepFor, for_ns).status, Status::kNotStored);
    store();
    const wire::StoreReply kept = ask(Op::kKeepFor, for_ns);
    EXPECT_EQ(kept.status, Status::kOk);
    return kept.secret;
  }

  Status try_as_another(Mode mode = Mode::kExclusive) {
    Client other = open();
    const Status status = acquire(other, "x", 0, mode).status;
    send(other, numbered(other, Op::kClose, "", 0));
    return status;
  }

  void next_incarnation() {
    EngineOptions options = small_options();
    ++options.epoch;
    options.ready_after_tai_ns = now_ns_ + kSecond;
    restart(options);
    await_kept();
  }
  void load() {
    ASSERT_TRUE(node_->kept().load(stored_.value(), reading()));
    know_kept();
  }

  Client client_ = open();
  Reply held_ = acquire(client_, "x");
  std::optional<StoredHold> stored_;
};

TEST_F(EngineKept, ATimeThatPassesWhileTheStoreIsSlowNeedsNoStore) {
  EXPECT_EQ(ask(Op::kKeepFor, 5 * kMillisecond).status, Status::kNotStored);
  pass(50 * kMillisecond);
  node_->kept().set_obstacle(wire::Obstacle::kEtcd);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kNotStored);
  node_->kept().set_obstacle(wire::Obstacle::kNone);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kOk);
  EXPECT_EQ(try_as_another(), Status::kBusy);
  EXPECT_EQ(release(client_, "x", held_.token).status, Status::kOk);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kNotHeld);
}

TEST_F(EngineKept, AShortTimeIsConfirmedAfterOneWriteOfAStoreThatStaysLate) {
  node_->kept().set_obstacle(wire::Obstacle::kEtcd);
  EXPECT_EQ(ask(Op::kKeepFor, 5 * kMillisecond).status, Status::kNotStored);
  pass(50 * kMillisecond);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kNotStored);
  store();
  pass(50 * kMillisecond);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kOk);
  EXPECT_EQ(ask(Op::kKeepFor, kMinute).status, Status::kNotStored);
  pass(kSecond);
  EXPECT_EQ(ask(Op::kKeepFor, 1).status, Status::kNotStored) << "the store has gone";
}

TEST_F(EngineKept, OutlastsItsSessionUntilItsTime) {
  keep(kMinute);
  pass(kMinute);
  EXPECT_EQ(try_as_another(), Status::kBusy);
  pass(kSecond);
  EXPECT_EQ(try_as_another(), Status::kOk);
  store();
  EXPECT_FALSE(stored_);
}

TEST_F(EngineKept, OnlyANewOrUnnumberedRequestProlongsALock) {
  const std::uint64_t secret = keep(kMinute);
  const std::string_view handle(reinterpret_cast<const char*>(&secret), sizeof(secret));
  const auto prolongs = [&](std::uint32_t number, std::string_view text) {
    const Nanoseconds until_ns = stored_.value().until_ns;
    pass(100 * kMillisecond);
    EXPECT_EQ(keep_numbered(number, text), Status::kNotStored);
    store();
    return stored_.value().until_ns > until_ns;
  };
  EXPECT_FALSE(prolongs(2, {}));
  EXPECT_TRUE(prolongs(9, handle));
  EXPECT_TRUE(prolongs(0, handle));
  EXPECT_FALSE(prolongs(9, handle));
  EXPECT_FALSE(prolongs(8, handle));
}

TEST_F(EngineKept, ALateCopyDoesNotKeepALockThatItsClientGaveUpOn) {
  EXPECT_EQ(ask(Op::kEndKept, ask(Op::kKeepFor, kMinute).secret).status, Status::kOk);
  store();
  EXPECT_EQ(keep_numbered(1), Status::kNotStored);
  release(client_, "x", held_.token);
  EXPECT_EQ(try_as_another(), Status::kOk);
  pass(kSecond);
  store();
  EXPECT_EQ(node_->gauges().kept.read(), 0U);
}

TEST_F(EngineKept, AHolderKeepsItsLockAfterTheTime) {
  keep(kSecond);
  pass(2 * kSecond);
  EXPECT_EQ(try_as_another(), Status::kBusy);
  EXPECT_EQ(release(client_, "x", held_.token).status, Status::kOk);
  EXPECT_EQ(try_as_another(), Status::kOk);
}

TEST_F(EngineKept, ItsFormerHolderCannotTakeItAgain) {
  keep(kMinute);
  EXPECT_EQ(release(client_, "x", held_.token).status, Status::kOk);
  EXPECT_EQ(acquire(client_, "x").status, Status::kBusy);
}

TEST_F(EngineKept, IsFreeOnlyAfterItsEndIsStored) {
  const std::uint64_t secret = keep(kMinute);
  release(client_, "x", held_.token);
  EXPECT_EQ(ask(Op::kEndKept, secret + 1).status, Status::kNotHeld);
  EXPECT_EQ(ask(Op::kEndKept, secret).status, Status::kNotStored);
  EXPECT_EQ(try_as_another(), Status::kBusy);
  store();
  EXPECT_EQ(try_as_another(), Status::kOk);
}

TEST_F(EngineKept, AnUndoEndsOnlyWhatWasNotConfirmed) {
  const std::uint64_t undo = ask(Op::kKeepFor, kMinute).secret;
  EXPECT_EQ(ask(Op::kEndKept, undo).status, Status::kOk);
  const std::uint64_t late_undo = ask(Op::kKeepFor, kMinute).secret;
  keep(kMinute);
  EXPECT_EQ(ask(Op::kEndKept, late_undo).status, Status::kNotHeld);
}

TEST_F(EngineKept, AnOldHandleEndsNoLaterKeeping) {
  const std::uint64_t secret = keep(kMinute);
  ask(Op::kEndKept, secret);
  store();
  keep(kMinute);
  EXPECT_EQ(ask(Op::kEndKept, secret).status, Status::kNotHeld);
}

TEST_F(EngineKept, ADowngradeLetsNoReaderIn) {
  keep(kMinute);
  EXPECT_EQ(convert(client_, "x", held_.token, Mode::kShared).status, Status::kOk);
  EXPECT_EQ(try_as_another(Mode::kShared), Status::kBusy);
}

TEST_F(EngineKept, IsNotUpgraded) {
  release(client_, "x", held_.token);
  held_ = acquire(client_, "x", 0, Mode::kShared);
  keep(kMinute);
  EXPECT_EQ(convert(client_, "x", held_.token, Mode::kExclusive).status, Status::kModeConflict);
  EXPECT_EQ(try_as_another(Mode::kShared), Status::kOk);
}

TEST_F(EngineKept, ASilentHolderIsRevokedOnlyAfterTheTime) {
  EngineOptions options = small_options();
  options.namespaces = {{.id = 0, .fence = true}};
  restart(options);
  client_ = open();
  held_ = acquire(client_, "x");
  keep(kSecond);
  const SessionOrder silent{.session_id = node_->sessions().at(client_.session).id,
                            .session = client_.session,
                            .kind = OrderKind::kFail,
                            .strangeness = 5.0F};
  EXPECT_EQ(node_->obey(silent, reading()).revoked, 0U) << "nobody wants it yet";
  EXPECT_EQ(try_as_another(), Status::kBusy);
  EXPECT_EQ(node_->gauges().revocations.read(), 0U);
  pass(2 * kSecond);
  EXPECT_EQ(try_as_another(), Status::kOk);
  EXPECT_EQ(node_->gauges().revocations.read(), 1U);
}

TEST_F(EngineKept, ThirtyDaysAreTheLimit) {
  EXPECT_EQ(ask(Op::kKeepFor, wire::kKeptSMax * kSecond + 1).status, Status::kTooLong);
  keep(wire::kKeptSMax * kSecond);
}

TEST_F(EngineKept, NothingIsGrantedBeforeTheLoad) {
  keep(kMinute);
  next_incarnation();
  pass(10 * kSecond);
  EXPECT_EQ(try_as_another(), Status::kMoving);
  load();
  EXPECT_EQ(try_as_another(), Status::kBusy);
}

TEST_F(EngineKept, ItsHolderReclaimsItFromTheKeeper) {
  keep(kMinute);
  next_incarnation();
  load();
  client_ = open();
  EXPECT_EQ(reclaim(client_, "x", held_.token, held_.ticket).status, Status::kOk);
  EXPECT_EQ(release(client_, "x", held_.token).status, Status::kOk);
  pass(10 * kSecond);
  EXPECT_EQ(try_as_another(), Status::kBusy);
}

TEST_F(EngineKept, AClockThatWasSetBackDoesNotProlongItForEver) {
  keep(kMinute);
  now_ns_ -= 1000 * kMinute;
  next_incarnation();
  load();
  pass(kMinute + kSecond);
  EXPECT_EQ(try_as_another(), Status::kOk);
}

TEST_F(EngineKept, TheStoredLengthCoversWhatAWideBoundHasAdded) {
  half_width_ns_ = 3 * kSecond;
  keep(10 * kMillisecond);
  half_width_ns_ = kHalfWidth;
  ASSERT_EQ(ask(Op::kKeepFor, 2500 * kMillisecond).status, Status::kOk);
  next_incarnation();
  load();
  pass(2 * kSecond);
  EXPECT_EQ(try_as_another(), Status::kBusy);
}

TEST_F(EngineKept, AfterAClockStepALongerTimeIsStoredAnew) {
  keep(kMinute);
  for (const Nanoseconds step_ns : {10 * kMinute, -10 * kMinute}) {
    now_ns_ += step_ns;
    jumped_ahead_ns_ += step_ns;
    pass(kMillisecond);
    keep(30 * kSecond);
  }
}

TEST_F(EngineKept, ALateValueReplacesNoNewerOne) {
  ask(Op::kSetValue, 2, "new");
  ask(Op::kSetValue, 1, "old");
  store();
  EXPECT_EQ(stored_.value().value.view(), "new");
  release(client_, "x", held_.token);
  pass(kSecond);
  store();
  EXPECT_FALSE(stored_);
}

}  // namespace engine_kept_test
}  // namespace driftlock::test
