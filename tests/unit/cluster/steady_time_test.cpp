// Deadlines between two nodes whose clocks are set.
#include <gtest/gtest.h>

#include "src/cluster/deadlines.hpp"
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::cluster {
namespace steady_time_test {

constexpr Nanoseconds kBeginNs = 1'000'000 * kSecond;

struct Machine {
  SteadyTime time{{}};

  // Returns the steady time.
  Nanoseconds read(std::int64_t true_s, std::int64_t set_s) {
    const Interval tai = Interval::around(kBeginNs + (true_s + set_s) * kSecond, 0);
    return time.read({tai, 0, ClockState::kSync, 0, set_s * kSecond}, true_s * kSecond).tai.latest;
  }
  [[nodiscard]] NodeRecord write(Nanoseconds end_ns) const {
    const NodeRecord own{.id = 1, .name = "n", .lease_end_tai_ns = end_ns};
    return decode_node_record(encode(as_written(own, time))).value();
  }
};

TEST(SteadyTime, ALeaseIsWaitedOutAndNoLonger) {
  for (const std::int64_t writer_s : {-86'400, -1, 0, 1, 86'400}) {
    for (const std::int64_t reader_s : {-86'400, -1, 0, 1, 86'400}) {
      Machine writer;
      Machine reader;
      const Nanoseconds end_ns = writer.read(0, writer_s) + 5 * kSecond;
      const Nanoseconds now_ns = reader.read(2, reader_s);
      const NodeRecord read = as_read(writer.write(end_ns), now_ns, reader.time);
      EXPECT_GE(read.lease_end_tai_ns, end_ns);
      EXPECT_LE(read.lease_end_tai_ns,
                writer_s == 0 && reader_s == 0 ? end_ns : now_ns + 5 * kSecond);
      EXPECT_LE(read.earliest_lease_end(), end_ns);
      EXPECT_EQ(read.renewal(), end_ns);
    }
  }
}

TEST(SteadyTime, AWrongTimeLeavesNoTrace) {
  Machine node;
  node.read(0, 3600);
  node.read(10, 0);
  EXPECT_GE(node.time.recent().behind_ns, 3600 * kSecond);
  node.read(11 + SteadyTime::kRememberedNs / kSecond, 0);
  EXPECT_EQ(node.time.recent(), RecentSteps{});
  EXPECT_EQ(node.write(kBeginNs).lease_end_tai_ns, kBeginNs);
}

TEST(SteadyTime, AnArrivalIsDatedWhileTheClockIsLost) {
  Machine node;
  node.read(0, 0);
  EXPECT_EQ(node.time.read({}, 10 * kSecond).state, ClockState::kLost);
  EXPECT_EQ((node.time.arrival() - kBeginNs) / kSecond, 10);
}

TEST(SteadyTime, ARecordOfFormat9CountsByTheTimeOfDay) {
  const NodeRecord old{
      .id = 1, .name = "n", .lease_end_tai_ns = 2 * kBeginNs, .start = 9, .majority = 2};
  const std::string name =
      "n more=00000000000000000900000000000000"
      "00020001";
  Machine reader;
  const Nanoseconds now_ns = reader.read(0, 0);
  EXPECT_EQ(
      as_read(decode_node_record(test::with_stored_name(old, name)).value(), now_ns, reader.time),
      old);
}

TEST(SteadyTime, ALateStatementIsNoNewerThanTheMarkThatItRepeats) {
  Machine asker;
  Machine peer;
  MessageTimes at_asker(asker.time, 0x1234'5678'9ABC'DEF0);
  MessageTimes at_peer(peer.time, 0x0FED'CBA9'8765'4321);
  const Nanoseconds asked_ns = asker.read(0, 0);
  const PeerMessage statement{.from = 2, .to = 1, .vouched = {.stated_at_ns = peer.read(1, 3600)}};
  const PeerMessage unasked = at_peer.as_written(statement);
  static_cast<void>(at_peer.as_read(at_asker.as_written({.from = 1, .to = 2}), 0));
  at_peer.all_sent();
  const Nanoseconds shift_ns =
      asker.time.shift_in(peer.time.stamp().tai.earliest, asker.read(30, 0));
  EXPECT_EQ(at_asker.as_read(unasked, shift_ns).spread_ns, kNever);
  const PeerMessage read = at_asker.as_read(at_peer.as_written(statement), shift_ns);
  EXPECT_EQ(read.vouched.stated_at_ns - read.spread_ns, asked_ns);
}

// Neither clock has counted a step.
struct Rebooted : Machine {
  Nanoseconds read_off(std::int64_t true_s, std::int64_t off_s) { return read(true_s + off_s, 0); }
};

TEST(SteadyTime, ALeadOverAPeerIsMeasured) {
  for (const std::int64_t off_s : {-3600, 0, 3600}) {
    Machine writer;
    Rebooted reader;
    const NodeRecord record = writer.write(writer.read(0, 0) + 20 * kSecond);
    reader.read_off(3, off_s);
    Dating dating = reader.time.date(record.written_ns);
    const Nanoseconds stamp_ns = writer.read(4, 0);
    const Nanoseconds now_ns = reader.read_off(4, off_s);
    reader.time.compare_with({1, 7, stamp_ns});
    EXPECT_EQ(reader.time.date_anew(dating), std::max<std::int64_t>(off_s, 0) * kSecond);
    const Nanoseconds left_ns = record.lease_end_tai_ns + dating.shift_ns - now_ns;
    EXPECT_GE(left_ns, 16 * kSecond);
    EXPECT_LE(left_ns, (off_s < 0 ? 19 : 16) * kSecond);
  }
}

TEST(SteadyTime, OneLateStampLeavesNoLead) {
  Machine node;
  const Nanoseconds now_ns = node.read(100, 0);
  node.time.compare_with({1, 7, now_ns - 30 * kSecond});
  EXPECT_EQ(node.time.ahead(), 30 * kSecond);
  node.time.compare_with({1, 7, now_ns});
  node.time.compare_with({1, 7, now_ns - 30 * kSecond});
  EXPECT_EQ(node.time.ahead(), 0);
  node.time.compare_with({1, 8, now_ns - 60 * kSecond});
  EXPECT_EQ(node.time.ahead(), 60 * kSecond)
      << "the peer's next incarnation may have another clock";
}

TEST(SteadyTime, APeersBoundThatCoversBothClocksHidesNoLead) {
  Machine node;
  const Nanoseconds peer_ns = node.read(100, 0) - kSecond;
  node.time.compare_with({1, 7, peer_ns, 0});
  node.time.compare_with({1, 7, peer_ns, 2 * kSecond});
  EXPECT_EQ(node.time.ahead(), kSecond);
}

TEST(SteadyTime, AStepDuringARebootIsLearnedFromAPeer) {
  Machine node;
  const Nanoseconds now_ns = node.read(100, 0);
  node.time.note_spread(1, 600 * kSecond);
  node.time.compare_with({1, 7, now_ns});
  EXPECT_EQ(node.time.ahead(), 600 * kSecond);
}

TEST(SteadyTime, WithoutAPeerADistrustedClockCountsFromTheArrival) {
  Machine node;
  Dating dating = node.time.date(node.read(100, 0) - 60 * kSecond);
  EXPECT_EQ(node.time.date_anew(dating), 0);
  node.time.distrust();
  EXPECT_EQ(node.time.date_anew(dating), 60 * kSecond);
}

}  // namespace steady_time_test
}  // namespace driftlock::cluster
