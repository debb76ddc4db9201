// What nodes take from each other, and how seldom they write to the coordinator.
#include <gtest/gtest.h>

#include "src/cluster/client_reach.hpp"
#include "src/cluster/peer_channel.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/lock/failover/client_times.hpp"
#include "src/node/etcd/etcd_space.hpp"
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_peers_test {

using cluster::Arrival;
using cluster::ClientReach;
using cluster::PeerChannel;

constexpr SecretKey kKey{{1, 2, 3, 4}};
const cluster::PeerMessage kReport{.op = cluster::PeerOp::kYield, .from = 1, .to = 2};

class Peers : public ::testing::Test {
 protected:
  Peers() { world_.run(kSecond); }
  ClockReading now() { return world_.reading(world_.node(0)); }
  Arrival admit(PeerChannel& channel, std::vector<std::uint8_t> datagram) {
    return channel.admit(datagram, now());
  }

  ClusterWorld world_{3};
};

TEST_F(Peers, ADatagramIsGoodOnceAndInAnyOrder) {
  for (const bool encrypts : {false, true}) {
    PeerChannel sender(world_.member(0), {kKey}, encrypts);
    PeerChannel receiver(world_.member(1), {SecretKey{}, kKey}, false);
    const auto first = sender.protect(cluster::write(kReport, now()));
    const auto second = sender.protect(cluster::write(kReport, now()));
    for (std::size_t i = 0; i < first.size(); ++i) {
      auto changed = first;
      changed[i] ^= 1;
      EXPECT_EQ(admit(receiver, changed), Arrival::kForged) << i;
    }
    for (const Arrival expected : {Arrival::kFresh, Arrival::kRepeated}) {
      EXPECT_EQ(admit(receiver, second), expected);
      EXPECT_EQ(admit(receiver, first), expected);
    }
    EXPECT_NE(verify_datagram(kKey, first), encrypts);
  }
}

TEST_F(Peers, ADatagramEndsWithEitherIncarnation) {
  for (const std::size_t restarted : {0, 1}) {
    const auto recorded =
        PeerChannel(world_.member(0), {kKey}, false).protect(cluster::write(kReport, now()));
    world_.start(restarted);
    world_.run(kSecond);
    PeerChannel receiver(world_.member(1), {kKey}, false);
    EXPECT_EQ(admit(receiver, recorded), Arrival::kUnbound);
    EXPECT_EQ(cluster::message_for(world_.member(1), recorded, Arrival::kUnbound)->op,
              cluster::PeerOp::kNews);
  }
}

TEST_F(Peers, TheRecordIsWrittenOftenOnlyWhilePromisesFail) {
  const auto renewals_in = [this](Nanoseconds duration_ns) {
    const std::uint64_t before = world_.member(0).counters().renewals;
    world_.run(duration_ns);
    return world_.member(0).counters().renewals - before;
  };
  const Nanoseconds quiet_ns = world_.options.quiet_ns();
  world_.run(3 * kSecond);
  EXPECT_LE(renewals_in(5 * quiet_ns), 5U);
  world_.peer_loss = 1.0;
  EXPECT_GE(renewals_in(20 * world_.options.renew_ns), 17U);
  EXPECT_EQ(world_.member(0).counters().lapses, 0U);
}

TEST(NodeRecord, StoresTheEndOfItsStanding) {
  const cluster::NodeRecord record{
      .id = 3, .name = "n", .lease_end_tai_ns = 100, .standing_ns = 20, .start = 9, .keys = {7, 8}};
  const std::string bytes = cluster::encode(record);
  EXPECT_EQ(cluster::decode_node_record(bytes).value(), record);
  EXPECT_EQ(cluster::Reader(std::string_view(bytes).substr(bytes.size() - 32)).get<Nanoseconds>(),
            120);
}

TEST(NodeRecord, SaysWhetherItsNodeSealsKeptLocks) {
  for (const bool seals : {false, true}) {
    const cluster::NodeRecord record{.id = 3, .name = "n", .seals_kept = seals};
    EXPECT_EQ(cluster::decode_node_record(cluster::encode(record)).value(), record);
  }
}

TEST(SlotMap, StaysSealed) {
  const cluster::SlotMap plain{.version = 1, .slots = {}, .has_kept = true};
  cluster::SlotMap sealed{.version = 2, .slots = {}, .has_kept = true, .is_sealed = true};
  EXPECT_TRUE(cluster::encode(plain).starts_with("DLM2"));
  EXPECT_TRUE(cluster::encode(sealed).starts_with("DLM3"));
  EXPECT_EQ(cluster::decode_slot_map(cluster::encode(sealed)).value(), sealed);
  EXPECT_TRUE(cluster::may_follow(sealed, plain));
  EXPECT_FALSE(cluster::may_follow({.version = 3, .slots = {}, .has_kept = true}, sealed));
}

TEST(NodeRecord, OfFormat13HasNoRoster) {
  cluster::NodeRecord record{.id = 3, .name = "n", .written_ns = 1, .tokens_end = 2};
  const std::string format_13 =
      "n more=0000000000000000000000000000000000000001"
      "0100000000000000000000000000000000000000000000000200000000000000";
  ASSERT_EQ(cluster::Reader(std::string_view(cluster::encode(record)).substr(6)).text(), format_13);
  EXPECT_EQ(cluster::decode_node_record(cluster::encode(record)).value(), record);
  record.roster = "ab";
  EXPECT_EQ(cluster::Reader(std::string_view(cluster::encode(record)).substr(6)).text(),
            format_13 + "02006162");
  record.roster.assign(cluster::kRecordedRosterBytesMax, '\xff');
  EXPECT_EQ(cluster::decode_node_record(cluster::encode(record)).value(), record);
  EXPECT_TRUE(cluster::decode_roster(record.roster).empty());
}

TEST(NodeRecord, OfFormat4HasNoMajority) {
  const std::string name =
      "n more=00000000000000000900000000000000"
      "0107000000";
  const cluster::NodeRecord record{.id = 3, .name = "n", .start = 9, .keys = {7}};
  EXPECT_EQ(cluster::decode_node_record(with_stored_name(record, name)).value(), record);
  EXPECT_TRUE(record.is_too_old());
}

// Node 2 runs, and its records are those of a release before 0.2.0.
class TooOld : public ::testing::Test {
 protected:
  TooOld() {
    world_.node(2).writes_old_records = true;
    world_.node(2).running = false;
  }

  ClusterWorld world_{3};
};

TEST_F(TooOld, ANodeNamesItAndJoinsOnlyAfterItHasStopped) {
  world_.node(0).running = world_.node(1).running = false;
  world_.start(2);
  world_.run(3 * kSecond);
  world_.start(0);
  EXPECT_FALSE(world_.run(10 * kSecond, [&] { return world_.member(0).is_member(); }));
  EXPECT_TRUE(world_.member(0).trouble().contains("node 3 is too old: machine 2"));
  world_.node(2).running = false;
  EXPECT_TRUE(world_.run(20 * kSecond, [&] { return world_.served(0) == kSlotCount; }));
}

TEST_F(TooOld, OneThatJoinsLaterGetsNoSlotsAndStopsNobody) {
  world_.run(3 * kSecond);
  world_.start(2);
  EXPECT_FALSE(world_.run(5 * kSecond, [&] { return world_.served_by_all() != kSlotCount; }));
  ASSERT_TRUE(world_.member(2).is_member());
  EXPECT_EQ(world_.served(2), 0U);
}

TEST_F(TooOld, NobodyServesBesideItWithoutTheCoordinator) {
  world_.run(3 * kSecond);
  world_.start(2);
  world_.run(3 * kSecond);
  world_.store_up = false;
  EXPECT_TRUE(world_.run(3 * kSecond, [&] { return world_.served_by_all() == 0; }));
}

// A report, and then a second in which questions to clients go out or not, and are answered or not.
bool yields(bool has_clients, bool answered) {
  ClientReach reach(100 * kMillisecond);
  ClientReach::Facts facts{.reported = true};
  for (; facts.now_ns < kSecond; facts.now_ns += 10 * kMillisecond) {
    const ClientReach::Step step = reach.turn(facts);
    if (step == ClientReach::Step::kYield) return true;
    facts.pushed += step == ClientReach::Step::kAskClients && has_clients ? 1 : 0;
    if (answered) facts.received = facts.answers_arrived = facts.pushed;
  }
  return false;
}

TEST(ClientReach, AReportIsBelievedOnlyWhereOwnClientsDoNotAnswer) {
  EXPECT_FALSE(yields(true, true));
  EXPECT_FALSE(yields(false, false));
  EXPECT_TRUE(yields(true, false));
}

// When a node that hears nobody yields, if it is reported every `every_ms`; kNever if it does not.
Nanoseconds yields_at(Nanoseconds every_ms) {
  ClientReach reach(100 * kMillisecond);
  for (ClientReach::Facts facts; facts.now_ns < 5 * kSecond; facts.now_ns += 10 * kMillisecond) {
    facts.reported = facts.now_ns % (every_ms * kMillisecond) == 0;
    facts.pushed += reach.turn(facts) == ClientReach::Step::kAskClients ? 1 : 0;
    if (reach.has_yielded()) return facts.now_ns;
  }
  return kNever;
}

TEST(ClientReach, AClientThatStallsAfterItsReportCostsTheNodeNoSlots) {
  EXPECT_EQ(yields_at(1000), kNever);
  EXPECT_EQ(yields_at(240), 290 * kMillisecond);
  EXPECT_EQ(yields_at(40), 100 * kMillisecond);
}

// A node that clients keep reporting. A client is a number, whose tens are its host. Only clients
// below 100 renew a session at this node.
class ReportedNode {
 public:
  // Client `answering` answers every question; 0: nobody does.
  void run_for(Nanoseconds span_ns, const std::vector<std::uint32_t>& reporting,
               std::uint32_t answering) {
    for (const Nanoseconds end_ns = facts_.now_ns + span_ns; facts_.now_ns < end_ns;) {
      facts_.now_ns += 10 * kMillisecond;
      std::vector<cluster::ReportingHosts::Report> reports;
      for (const std::uint32_t client : reporting) {
        const Reporter reporter = Reporter::at({.ipv4 = client / 10}, client);
        reports.push_back(
            {reporter.host(), hearing_.last_of(reporter), client < 100 ? facts_.now_ns : kLongAgo});
      }
      facts_.reported = !reports.empty();
      facts_.credit = hosts_.judge(reports, reach_, facts_.now_ns);
      if (reach_.turn(facts_) != ClientReach::Step::kAskClients) continue;
      ++facts_.pushed;
      if (answering == 0) continue;
      facts_.received = ++facts_.answers_arrived;
      hearing_.note(answering, facts_.now_ns);
    }
  }
  [[nodiscard]] bool has_yielded() const { return reach_.has_yielded(); }

 private:
  ClientReach reach_{100 * kMillisecond};
  ClientReach::Facts facts_;
  cluster::ReportingHosts hosts_;
  ClientTimes hearing_;
};

TEST(ClientReach, AHostBehindAFirewallDoesNotAccuseANodeWhoseClientsPause) {
  for (const std::uint32_t healthy : {90U, 79U}) {  // 79 has the same address, as behind a NAT
    ReportedNode node;
    node.run_for(3 * kSecond, {70}, healthy);
    node.run_for(5 * kSecond, {70, 71}, 0);
    EXPECT_FALSE(node.has_yielded());
    node.run_for(200 * kMillisecond, {70, 80}, 0);  // another host, which has not been refuted
    EXPECT_TRUE(node.has_yielded());
  }
}

TEST(ClientReach, AClientWithoutASessionMayBeginToReportDuringAPause) {
  constexpr Nanoseconds kStepNs = 50 * kMillisecond;
  for (Nanoseconds before_ns = 0; before_ns < 3 * kSecond; before_ns += kStepNs) {
    for (Nanoseconds pause_ns = kStepNs; pause_ns < 2 * kSecond; pause_ns += kStepNs) {
      ReportedNode node;
      node.run_for(before_ns, {700}, 90);
      node.run_for(pause_ns, {700}, 0);
      ASSERT_FALSE(node.has_yielded()) << before_ns << " " << pause_ns;
    }
  }
}

TEST(ClientReach, AClientWithoutASessionIsBelievedAfterAWhileAndOnTrial) {
  ReportedNode node;
  node.run_for(2300 * kMillisecond, {700}, 0);
  ASSERT_TRUE(node.has_yielded());
  node.run_for(21 * kSecond, {}, 0);
  ASSERT_FALSE(node.has_yielded());
  node.run_for(200 * kMillisecond, {800}, 0);
  EXPECT_TRUE(node.has_yielded());
}

TEST(ClientReach, AHostThatReportsOnlyNowAndThenIsRefutedToo) {
  ReportedNode node;
  node.run_for(700 * kMillisecond, {70}, 90);
  node.run_for(3 * kSecond, {}, 90);
  node.run_for(2 * kSecond, {70}, 0);
  EXPECT_FALSE(node.has_yielded());
}

TEST(ClientReach, ARefutedHostDoesNotRepeatTheReportOfAClientThatHasPaused) {
  for (const std::uint32_t healthy : {90U, 79U}) {
    ReportedNode node;
    node.run_for(3500 * kMillisecond, {70}, healthy);
    node.run_for(10 * kMillisecond, {70, healthy}, healthy);
    node.run_for(5 * kSecond, {70}, 0);
    EXPECT_FALSE(node.has_yielded()) << healthy;
  }
}

TEST(ClientReach, AClientOnASlowPathIsBelievedWhenThePathFails) {
  for (const Nanoseconds healthy_s : {0, 1, 6}) {
    ReportedNode node;
    node.run_for(4 * kSecond, {70}, 70);
    node.run_for(healthy_s * kSecond, {}, 70);
    node.run_for(600 * kMillisecond, {70}, 0);  // an answer may still be on its way
    EXPECT_FALSE(node.has_yielded());
    node.run_for(1500 * kMillisecond, {70}, 0);
    EXPECT_TRUE(node.has_yielded()) << healthy_s;
  }
}

TEST(ClientReach, AClientOnASlowPathIsRefutedWhenOnlyItsOwnPathFails) {
  ReportedNode node;
  node.run_for(4 * kSecond, {70}, 70);
  node.run_for(4 * kSecond, {70}, 90);
  node.run_for(5 * kSecond, {70}, 0);
  EXPECT_FALSE(node.has_yielded());
}

TEST(ClientReach, ANodeThatIsNotHeardYieldsUntilAnAnswerArrives) {
  ClientReach reach(100 * kMillisecond);
  ClientReach::Facts facts{.reported = true};
  const auto run_for = [&](Nanoseconds span_ns) {
    for (const Nanoseconds end_ns = facts.now_ns + span_ns; facts.now_ns < end_ns;) {
      facts.now_ns += 10 * kMillisecond;
      ++facts.received;  // the same requests, again and again
      facts.pushed += reach.turn(facts) == ClientReach::Step::kAskClients ? 1 : 0;
    }
  };
  run_for(1100 * kMillisecond);
  EXPECT_TRUE(reach.has_yielded());
  run_for(10 * kSecond);
  EXPECT_TRUE(reach.has_yielded());
  ++facts.answers_arrived;
  EXPECT_EQ(reach.turn(facts), ClientReach::Step::kReturn);
}

TEST(ClientReach, AnswersFromBeforeTheFaultNeitherDelayNorEndTheYield) {
  ClientReach reach(100 * kMillisecond);
  const std::uint8_t round_before = reach.round();
  ClientReach::Facts facts{.reported = true};
  for (; facts.now_ns < 2 * kSecond; facts.now_ns += 10 * kMillisecond) {
    ++facts.received;  // one more session renews for the first time since the fault
    facts.answers_arrived += reach.round() == round_before ? 1 : 0;
    facts.pushed += reach.turn(facts) == ClientReach::Step::kAskClients ? 1 : 0;
    ASSERT_EQ(reach.has_yielded(), facts.now_ns >= kSecond) << facts.now_ns;
  }
  EXPECT_EQ(reach.answered_at(), kLongAgo);
}

TEST(ClientReach, AnAnswerCountsForASecondAfterItsCheckBegan) {
  ClientReach reach(100 * kMillisecond);
  ClientReach::Facts facts;
  for (const Nanoseconds at_ms : {0, 220, 660, 1500}) {
    facts.now_ns = at_ms * kMillisecond;
    facts.reported = at_ms == 0;
    facts.received = ++facts.answers_arrived;
    EXPECT_NE(reach.turn(facts), ClientReach::Step::kYield);
  }
  EXPECT_EQ(reach.answered_at(), 660 * kMillisecond);
}

// Seconds until that step, while clients report the node and none is heard.
Nanoseconds seconds_until(ClientReach::Step wanted, ClientReach& reach, ClientReach::Facts& facts,
                          Nanoseconds turn_ns = 10 * kMillisecond) {
  int turns = 0;
  for (; turns < 1'000'000; ++turns) {
    facts.now_ns += turn_ns;
    const ClientReach::Step step = reach.turn(facts);
    if (step == wanted) break;
    if (step == ClientReach::Step::kAskClients && facts.pushed == 0) ++facts.pushed;  // the last
  }
  return (turns + 1) * std::abs(turn_ns) / kSecond;
}

TEST(ClientReach, ANodeThatHasYieldedTriesAgainEverMoreSeldom) {
  ClientReach reach(100 * kMillisecond);
  ClientReach::Facts facts{.reported = true};
  for (const Nanoseconds pause_s : {20, 80, 320, 1280, 3600, 3600}) {
    EXPECT_EQ(seconds_until(ClientReach::Step::kYield, reach, facts), 0);
    EXPECT_TRUE(reach.has_yielded());
    EXPECT_EQ(seconds_until(ClientReach::Step::kReturn, reach, facts), pause_s);
  }
}

TEST(ClientReach, AClockThatRunsBackKeepsNoNodeOut) {
  ClientReach reach(100 * kMillisecond);
  ClientReach::Facts facts{.reported = true};
  ASSERT_EQ(seconds_until(ClientReach::Step::kYield, reach, facts), 0);
  EXPECT_LE(seconds_until(ClientReach::Step::kReturn, reach, facts, -10 * kMillisecond), 20);
}

TEST_F(Peers, TheEndOfAYieldLeavesADrainInForce) {
  world_.member(0).giver().yield();
  world_.member(0).giver().yielded();
  world_.member(0).giver().drain(true);
  world_.run(kSecond);
  world_.member(0).giver().end_yield();
  world_.run(2 * kSecond);
  EXPECT_EQ(world_.served(0), 0U);
  world_.member(0).giver().drain(false);
  world_.run(2 * kSecond);
  EXPECT_GT(world_.served(0), 0U);
}

// The first question at 100 s is answered at once. Whether a report at that time leads to another.
bool asks_again(Nanoseconds heard_ns, Nanoseconds reported_ns) {
  ClientReach reach(100 * kMillisecond);
  EXPECT_EQ(reach.turn({.now_ns = 100 * kSecond, .reported = true}),
            ClientReach::Step::kAskClients);
  EXPECT_EQ(reach.turn({.now_ns = heard_ns, .received = 1, .answers_arrived = 1}),
            ClientReach::Step::kNone);
  return reach.turn(
             {.now_ns = reported_ns, .received = 1, .answers_arrived = 1, .reported = true}) ==
         ClientReach::Step::kAskClients;
}

TEST(ClientReach, ANodeThatHearsClientsAsksThemOnceASecond) {
  EXPECT_FALSE(asks_again(100'890 * kMillisecond, 100'900 * kMillisecond));
  EXPECT_TRUE(asks_again(100'990 * kMillisecond, 101'000 * kMillisecond));
  EXPECT_TRUE(asks_again(100'010 * kMillisecond, 100'210 * kMillisecond)) << "nobody is heard";
  EXPECT_TRUE(asks_again(kSecond, kSecond)) << "the clock was set back";
}

TEST(EtcdSpace, HistoryStaysFlatForAYear) {
  constexpr std::int64_t kMinutes = std::int64_t{365} * 24 * 60;
  constexpr std::int64_t kRecordBytes = 400;
  const EtcdSpace space =
      EtcdSpace::from_metrics("#\netcd_server_quota_backend_bytes 1.073741824e+09\n");
  ASSERT_EQ(space.quota_bytes, 1 << 30);
  for (const std::int64_t per_minute : {3 * 60, 20 * 15 * 60}) {
    std::int64_t compacted = 0;
    for (std::int64_t revision = 0; revision < kMinutes * per_minute; revision += per_minute) {
      compacted = space.compaction(revision, compacted).value_or(compacted);
      ASSERT_LT((revision - compacted) * kRecordBytes, space.quota_bytes / 8);
      ASSERT_GE(revision - compacted, std::min(revision, space.revisions_kept()));
    }
  }
}

}  // namespace cluster_peers_test
}  // namespace driftlock::test
