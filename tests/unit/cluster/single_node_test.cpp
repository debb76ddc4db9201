// A single node with its engine, horizon and roster, across crashes.
#include "src/cluster/single/single_node.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <set>

#include "src/cluster/kept/kept_record.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace single_node_test {

class SingleNodeTest : public EngineFixture, public cluster::SingleHost {
 protected:
  SingleNodeTest() { start(); }

  [[nodiscard]] ClockReading now() const override {
    const ClockReading read = reading();
    if (const auto happens = std::exchange(after_next_reading_, nullptr)) happens();
    return read;
  }
  [[nodiscard]] cluster::Uptime uptime() const override { return {1, now_ns_ - kStart}; }
  void log(const cluster::Note& note) override { ADD_FAILURE() << note.text; }
  [[nodiscard]] SteadyInstant disk_horizon() const override { return plan_->usual(); }
  [[nodiscard]] bool record_fallback(TaiInstant horizon, TaiInstant /*now*/) override {
    if (has_memory_) fallback_ = horizon;
    return has_memory_;
  }

  cluster::EngineAccess access_to(Engine& engine, std::unique_ptr<Duties>& duties) {
    return {&engine, &counters_, &duties, [this, &engine](EngineTask& task) {
              while (!task.run(engine, reading())) {
              }
            }};
  }
  // The first start, or one after a crash.
  void start(cluster::KeptContent kept = {}) {
    cluster::SingleStart found{
        .record = {}, .leases = {disk_}, .kept = std::move(kept), .rosters = {}};
    found.widest_bound = widest_bound_;
    if (auto roster = RosterCopy::read(std::exchange(memory_, {})))
      found.rosters.push_back(*roster);
    copy_.emplace(RosterOwner{++epoch_, 1}, [this](std::size_t bytes) {
      if (!has_memory_) return std::span<std::byte>();
      memory_.resize(bytes);
      return std::span(memory_);
    });
    EngineOptions options = small_options();
    options.locks.locks_max = options.locks.claims_max = locks_max_;
    options.epoch = found.record.incarnation = epoch_;
    options.roster_copy = &*copy_;
    single_.reset();
    restart(options);
    duties_.reset();
    plan_.emplace(HorizonPlan::Steps{std::chrono::seconds(4), std::chrono::seconds(1)},
                  found.leases, std::vector{&node_->roster()});
    single_.emplace(std::move(found), std::vector{access_to(*node_, duties_)}, *this);
    run(kMillisecond);
  }
  void write_horizon() {
    const ClockNow now(reading());
    const auto due = plan_->look(now, now.latest() + std::chrono::seconds(5), false);
    if (!due || disk_fails_) return;
    disk_ = *due;
    plan_->written({}, [this](SteadyInstant until) { node_->set_long_renewals(until.ns); });
  }
  void run(Nanoseconds ns) {
    for (const Nanoseconds end_ns = now_ns_ + ns; now_ns_ < end_ns;) {
      node_->advance(reading());
      write_horizon();
      EXPECT_FALSE(single_->turn());
      pass(std::min(end_ns - now_ns_, 100 * kMillisecond));
    }
  }
  Status try_as_another(const std::string& key, std::uint16_t namespace_id = 0) {
    Client other = open();
    Request request = acquire_request(other, key);
    request.namespace_id = namespace_id;
    const Status status = send(other, request).status;
    send(other, numbered(other, Op::kClose, "", 0));
    return status;
  }
  void say_complete(Client& client, std::uint64_t former_life) {
    wire::ReclaimCompleteRequest request;
    request.former_life = former_life;
    ASSERT_EQ(send(client, wire::as<Request>(request)).status, Status::kOk);
  }
  [[nodiscard]] Nanoseconds ahead_on_disk(const std::string& key) const {
    return disk_.of(slot_of({0, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}})) -
           now_ns_;
  }

  mutable std::function<void()> after_next_reading_;
  std::uint32_t epoch_ = 0;
  std::uint32_t locks_max_ = 64;
  LeaseHorizon disk_;
  Duration widest_bound_{};
  bool disk_fails_ = false;
  std::vector<std::byte> memory_;
  bool has_memory_ = true;
  TaiInstant fallback_;
  FastPathCounters counters_;
  std::optional<RosterCopy> copy_;
  std::unique_ptr<Duties> duties_;
  std::optional<HorizonPlan> plan_;
  std::optional<cluster::SingleNode> single_;
};

TEST_F(SingleNodeTest, APauseDuringTheStartShortensNoKeptLock) {
  StoredHold hold;
  hold.key.assign("kept");
  hold.permits = hold.permits_max = 1;
  hold.token = 1;
  hold.until_ns = now_ns_ + 100 * kSecond;
  cluster::SingleStart found{.record = {},
                             .leases = {},
                             .kept = {reading().tai.earliest, uptime(), {cluster::encode(hold)}},
                             .rosters = {}};
  EngineOptions options = small_options();
  options.kept_max = 16;
  options.epoch = found.record.incarnation = 7;
  Engine engine(options, keyring_, std::pmr::new_delete_resource());
  std::unique_ptr<Duties> duties;
  cluster::SingleNode single(std::move(found), {access_to(engine, duties)}, *this);
  after_next_reading_ = [this] { now_ns_ += 3 * kSecond; };
  ASSERT_FALSE(single.turn());  // it joins, and loads the file in its next turn
  const auto write = single.turn();
  ASSERT_TRUE(write);
  const auto file = cluster::decode_kept_content(write->head + write->batch);
  ASSERT_EQ(file->records.size(), 1U);
  EXPECT_GE(cluster::decode_stored_hold(file->records.front())->until_ns, hold.until_ns);
}

TEST_F(SingleNodeTest, AnAbsentClientIsAwaitedForTheWidestBoundTooButNotPastTheHorizon) {
  Client client = open();
  ASSERT_EQ(acquire(client, "held").status, Status::kOk);
  const Nanoseconds horizon_ns = disk_.last();
  widest_bound_ = std::chrono::hours(1);
  start();
  run(horizon_ns - now_ns_ - 100 * kMillisecond);
  EXPECT_EQ(try_as_another("held"), Status::kNotReady);
  run(kSecond);
  EXPECT_EQ(try_as_another("held"), Status::kOk);
}

TEST_F(SingleNodeTest, TokensThatBeginAtTheBoundsEndWaitUntilThatTimeHasPassed) {
  now_ns_ = 1'800'000'000 * kSecond;
  half_width_ns_ = 100 * kMillisecond;
  for (const Nanoseconds system_clock_behind_ns : {Nanoseconds{0}, 37 * kSecond}) {
    const std::uint64_t clock = token_at({now_ns_ - system_clock_behind_ns});
    EngineOptions options = small_options();
    options.epoch = epoch_around(token_at({now_ns_})) + 1;
    cluster::SingleStart found{.record = {}, .leases = {}, .kept = {}, .rosters = {}};
    found.record.incarnation = options.epoch;
    found.may_be_outdated = true;
    found.tokens = cluster::TokenStart::of(0, options.epoch - 1, options.epoch, clock,
                                           Duration(500 * kMillisecond));
    Engine engine(options, keyring_, std::pmr::new_delete_resource());
    std::unique_ptr<Duties> duties;
    cluster::SingleNode single(std::move(found), {access_to(engine, duties)}, *this);
    Nanoseconds waited_ns = 0;
    for (; !single.turn() && !single.has_joined() && waited_ns < kSecond; waited_ns += kMillisecond)
      now_ns_ += kMillisecond;
    EXPECT_EQ(waited_ns, system_clock_behind_ns == 0 ? 0 : 2 * half_width_ns_);
  }
}

TEST_F(SingleNodeTest, AfterACrashOnlyTheNamesOfItsClientsWait) {
  Client client = open();
  const Reply held = acquire(client, "held");
  ASSERT_EQ(release(client, "used", acquire(client, "used").token).status, Status::kOk);
  start();
  EXPECT_EQ(try_as_another("free"), Status::kOk);
  EXPECT_EQ(try_as_another("held"), Status::kNotReady);
  EXPECT_EQ(try_as_another("used"), Status::kNotReady);
  client = open();
  ASSERT_EQ(reclaim(client, "held", held.token, held.ticket).status, Status::kOk);
  say_complete(client, 2);
  EXPECT_EQ(try_as_another("used"), Status::kNotReady) << "that was another client's life";
  run(kSecond);
  EXPECT_EQ(node_->gauges().ready.read(), 0U);
  say_complete(client, 1);
  run(kSecond);
  EXPECT_EQ(node_->gauges().ready.read(), 1U);
  EXPECT_EQ(try_as_another("used"), Status::kOk);
  EXPECT_EQ(try_as_another("held"), Status::kBusy);
}

TEST_F(SingleNodeTest, ASilentHolderIsAwaitedForItsTerm) {
  Client client = open(kSecond);
  ASSERT_EQ(acquire(client, "held").status, Status::kOk);
  start();
  run(990 * kMillisecond);
  EXPECT_EQ(try_as_another("held"), Status::kNotReady);
  run(20 * kMillisecond);
  EXPECT_EQ(try_as_another("held"), Status::kOk);
}

TEST_F(SingleNodeTest, ABusySessionStopsItsNamespaceAlone) {
  Client client = open();
  for (std::size_t i = 0; i <= kAskedMax; ++i)
    ASSERT_EQ(acquire(client, std::to_string(i)).status, Status::kOk);
  start();
  EXPECT_EQ(try_as_another("free"), Status::kNotReady);
  EXPECT_EQ(try_as_another("free", 5), Status::kOk);
}

TEST_F(SingleNodeTest, AReclaimIsAnsweredBeforeTheKeptLocksAreRead) {
  Client client = open();
  const Reply held = acquire(client, "held");
  StoredHold kept;
  kept.key.assign("kept");
  kept.permits = kept.permits_max = 1;
  kept.token = held.token + 1;
  kept.until_ns = now_ns_ + 100 * kSecond;
  start({0, {}, {cluster::encode(kept)}});
  ASSERT_TRUE(node_->ownership().awaits_kept());
  Client returned = open();
  EXPECT_EQ(reclaim(returned, "held", held.token, held.ticket).status, Status::kOk);
  EXPECT_NE(try_as_another("kept"), Status::kOk);
}

TEST_F(SingleNodeTest, ASecondCrashForgetsNoHolderThatHasNotReturned) {
  Client client = open();
  ASSERT_EQ(acquire(client, "held").status, Status::kOk);
  start();
  run(300 * kMillisecond);
  start();
  EXPECT_EQ(try_as_another("held"), Status::kNotReady);
  EXPECT_EQ(try_as_another("free"), Status::kOk);
}

TEST_F(SingleNodeTest, ASessionWithManyClaimsStopsItsNamespaceAlone) {
  for (const bool has_one_name : {false, true}) {
    locks_max_ = 1000;
    start();
    run(10 * kSecond);
    Client client = open();
    for (int i = 0; i < 600; ++i) {
      Request request =
          acquire_request(client, has_one_name ? "0" : std::to_string(i), 0, Mode::kShared);
      request.flags |= wire::kOwnHold;
      ASSERT_EQ(send(client, request).status, Status::kOk);
      if (i % 10 != 0 || has_one_name) continue;
      run(110 * kMillisecond);
      renew(client);
    }
    ASSERT_EQ(acquire(client, "last").status, Status::kOk);
    start();
    EXPECT_EQ(try_as_another("0"), Status::kNotReady);
    EXPECT_EQ(try_as_another("free", 5), Status::kOk);
  }
}

TEST_F(SingleNodeTest, AfterAnyNumberOfCrashesOnlyTheNamespacesOfSilentClientsWait) {
  Client client = open();
  for (std::size_t i = 0; i <= kAskedMax; ++i)
    ASSERT_EQ(acquire(client, std::to_string(i)).status, Status::kOk);
  for (int crash = 0; crash < 4; ++crash) {
    start();
    EXPECT_EQ(try_as_another("0"), Status::kNotReady);
    EXPECT_EQ(try_as_another("free", 5), Status::kOk);
    run(100 * kMillisecond * crash);
  }
  Client between = open();
  Request request = acquire_request(between, "taken in between");
  request.namespace_id = 6;
  ASSERT_EQ(send(between, request).status, Status::kOk);
  start();
  EXPECT_EQ(try_as_another("taken in between", 6), Status::kNotReady);
  client = open();
  say_complete(client, 1);
  EXPECT_EQ(try_as_another("0"), Status::kOk);
}

TEST_F(SingleNodeTest, ARosterThatIsTornOrOlderOrFullIsNotBelieved) {
  const std::array<std::function<void()>, 4> harms{
      [this] { memory_[0] = {}; }, [this] { memory_.pop_back(); }, [this] { ++epoch_; },
      [this] {
        has_memory_ = false;
        Client client = open();
        EXPECT_EQ(acquire(client, "held").status, Status::kOk);
      }};
  for (const auto& harm : harms) {
    harm();
    start();
    EXPECT_EQ(try_as_another("free"), Status::kNotReady);
    run(10 * kSecond);
    EXPECT_EQ(try_as_another("free"), Status::kOk);
    start();
  }
}

// After a reboot, a lock that somebody has for an hour keeps nobody from the others.
TEST_F(SingleNodeTest, ALongLeaseCountsInTheSlotOfItsLockAlone) {
  Client client = open(3600 * kSecond);
  EXPECT_EQ(acquire(client, "x").status, Status::kQueued)
      << "who only tries waits for the disk too";
  pass(kMillisecond);
  EXPECT_TRUE(nothing_pushed());
  run(2 * kMillisecond);
  const Reply granted = pushed();
  ASSERT_EQ(granted.status, Status::kOk);
  EXPECT_GE(granted.lease_end_ns, now_ns_ + 3599 * kSecond);
  EXPECT_GE(ahead_on_disk("x"), 3600 * kSecond);
  memory_.clear();
  start();
  run(11 * kSecond);
  EXPECT_EQ(try_as_another("y"), Status::kOk);
  EXPECT_EQ(try_as_another("x"), Status::kNotReady);
  client = open();
  EXPECT_EQ(reclaim(client, "x", granted.token, granted.ticket).status, Status::kOk);
}

TEST_F(SingleNodeTest, ALongLeaseIsOnTheDiskOnlyWhileItHoldsSomething) {
  Client client = open(60 * kSecond);
  ASSERT_EQ(acquire(client, "x").status, Status::kQueued);
  run(kSecond);
  const std::uint64_t token = pushed().token;
  run(20 * kSecond);
  EXPECT_GE(renew(client).lease_end_ns, now_ns_ + 60 * kSecond);
  EXPECT_GE(ahead_on_disk("x"), 60 * kSecond);
  ASSERT_EQ(release(client, "x", token).status, Status::kOk);
  run(4 * kSecond);
  EXPECT_LT(ahead_on_disk("x"), 10 * kSecond);
  EXPECT_EQ(acquire(client, "x").status, Status::kQueued);
}

TEST_F(SingleNodeTest, AWriteThatHasFailedMayHaveTakenALongLeaseOffTheDisk) {
  Client client = open(60 * kSecond);
  ASSERT_EQ(acquire(client, "x").status, Status::kQueued);
  run(kSecond);
  ASSERT_EQ(release(client, "x", pushed().token).status, Status::kOk);
  disk_fails_ = true;
  run(4 * kSecond);
  ASSERT_EQ(acquire(client, "x", kNever).status, Status::kQueued);
  run(kSecond);
  EXPECT_TRUE(nothing_pushed());
}

TEST_F(SingleNodeTest, WithoutItsDiskItServesAsFarAsTheMemoryAllows) {
  Client client = open();
  disk_fails_ = true;
  for (int i = 0; i < 30; ++i) {
    run(kSecond);
    const Nanoseconds end_ns = renew(client).lease_end_ns;
    EXPECT_GE(end_ns, now_ns_ + 5 * kSecond);
    EXPECT_LE(end_ns, std::max(fallback_.ns, disk_.of_all()));
    EXPECT_LE(fallback_.ns, now_ns_ + cluster::SingleNode::kFallback.count());
  }
  has_memory_ = false;
  run(4 * kSecond);
  EXPECT_LE(Nanoseconds{renew(client).lease_end_ns}, fallback_.ns);
}

TEST_F(SingleNodeTest, ItsLcoresShareTheSlots) {
  EngineOptions options = small_options();
  options.clustered = true;
  std::deque<Engine> engines;
  std::array<std::unique_ptr<Duties>, 3> duties;
  std::vector<cluster::EngineAccess> lcores;
  for (std::uint32_t i = 0; i < duties.size(); ++i) {
    options.epoch = 7 + i;
    lcores.push_back(access_to(
        engines.emplace_back(options, keyring_, std::pmr::new_delete_resource()), duties[i]));
  }
  cluster::SingleStart found{
      .record = {}, .leases = {LeaseHorizon(now_ns_ + kSecond)}, .kept = {}, .rosters = {}};
  found.record.ipv4 = 0x0A000001;
  found.record.udp_port = 4780;
  found.record.shards = 3;
  found.record.incarnation = 7;
  cluster::SingleNode single(std::move(found), lcores, *this);
  ASSERT_FALSE(single.turn());
  std::multiset<std::uint32_t> epochs;
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
    for (std::uint16_t i = 0; i < 3; ++i) {
      const SlotDuty& duty = duties[i]->slots[slot];
      if (duty.state != DutyState::kServed) continue;
      epochs.insert(duty.epoch);
      EXPECT_EQ(duty.epoch, 7U + i);
      EXPECT_GE(duty.leases_until_tai_ns, now_ns_ + kSecond);
      EXPECT_EQ(duties[(i + 1) % 3]->slots[slot].owner,
                wire::endpoint_word(0x0A000001, static_cast<std::uint16_t>(4780 + i)));
    }
  }
  EXPECT_EQ(epochs.size(), kSlotCount);
  for (const std::uint32_t epoch : {7, 8, 9}) EXPECT_GE(epochs.count(epoch), kSlotCount / 4);
  EXPECT_EQ(duties[0]->map_bytes, duties[2]->map_bytes);
}

}  // namespace single_node_test
}  // namespace driftlock::test
