// What the node writes of its clock for others: the recording and ClockBound's segments.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "hw/clock/clock_recorder.hpp"
#include "hw/clock/clockbound_writer.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/clock/offset_trend.hpp"
#include "src/command/clock/analysis/assessment.hpp"
#include "src/command/clock/analysis/decisions.hpp"
#include "src/command/clock/read/formats.hpp"
#include "src/command/clock/read/recording_reader.hpp"
#include "src/command/clock/series.hpp"

namespace driftlock {
namespace clock_recording_test {

constexpr Nanoseconds kStartNs = 1'800'000'000 * kSecond;
constexpr Nanoseconds kLeapNs = 37 * kSecond;

// With a step, a silence and a disruption.
ClockTurn turn_at(std::int64_t k) {
  const std::uint64_t ticks = (k + 1) * kSecond + k * k % 977;
  const Nanoseconds tai_ns =
      kStartNs + ticks + 20'000 * k + k * k * k % 61 + (k >= 100 ? kSecond : 0);
  ClockTurn turn;
  turn.sample = {ticks, ticks + 40, tai_ns, 5000, 100, 1.5, 0.25 * static_cast<double>(k % 3),
                 true};
  if (k >= 150 && k < 170) turn.sample = missed_sample(ticks);
  turn.disrupted = k == 200;
  return turn;
}

void record(ClockRecorder& recorder, int turns) {
  ClockModel model({});
  for (int k = 0; k < turns; ++k) {
    ClockTurn turn = turn_at(k);
    take_turn(model, turn);
    recorder.add(turn, "test", ClockReference{k < 55 ? "a" : "b", true, 1, 7.0, 600.0, k / 2},
                 kLeapNs);
  }
}

std::string recording_of(int turns) {
  ClockRecorder recorder({});
  record(recorder, turns);
  return recorder.recent();
}

class ClockOutputs : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(folder_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] ClockBound segment(const char* name) const {
    std::ifstream file(folder_ + name);
    return parse_clockbound(std::vector<std::uint8_t>(std::istreambuf_iterator<char>(file), {}))
        .value();
  }

  std::string folder_ = testing::TempDir() + "clock-outputs.XXXXXX";
};

TEST(Recording, GivesTheSameDecisionsOverARestart) {
  const auto replay = cli::replay_decisions(recording_of(250) + recording_of(30));
  EXPECT_EQ(replay.runs, 2U);
  EXPECT_EQ(replay.same, 280U);
}

TEST(Recording, KeepsWhichSamplesWereDisputed) {
  ClockRecorder recorder({});
  ClockModel model({});
  for (int k = 0; k < 60; ++k) {
    ClockTurn turn = turn_at(k);
    turn.sample.is_disputed = k >= 40;
    if (turn.sample.is_disputed) turn.sample.max_error_ns = 60 * kMillisecond;
    take_turn(model, turn);
    recorder.add(turn, "test", std::nullopt, kLeapNs);
  }
  EXPECT_GE(model.status().hard.half_width(), 60 * kMillisecond);
  EXPECT_EQ(cli::replay_decisions(recorder.recent()).same, 60U);
}

TEST(Recording, TheVerdictNamesAStepThatTheNodeDidNotFollow) {
  ClockRecorder recorder({});
  ClockModel model({});
  for (int k = 0; k < 90; ++k) {
    const Nanoseconds offset_ns = k == 50 ? 200 * kMillisecond : k;
    ClockTurn turn = turn_at(k);
    turn.sample.tai_ns += offset_ns;
    turn.sample.max_error_ns += offset_ns;
    take_turn(model, turn);
    recorder.add(turn, "test",
                 ClockReference{"a", true, 1, static_cast<double>(offset_ns), 600.0, k}, kLeapNs);
  }
  cli::ClockRecord offsets = cli::read_recording(recorder.recent()).value().front();
  ASSERT_TRUE(cli::finish_record(offsets, {}).ok());
  const cli::LeaseVerdict verdict = cli::assess(offsets, 100e6).verdict;
  EXPECT_LT(verdict.error_ns, 5e6);
  EXPECT_TRUE(verdict.reasons.at(1).ends_with("off by up to 200 ms.")) << verdict.reasons.at(1);
}

TEST(Recording, AnotherDecisionIsFound) {
  ClockModel model({});
  RecordingBlock block({});
  for (int k = 0; k < 20; ++k) {
    ClockTurn turn = turn_at(k);
    take_turn(model, turn);
    turn.decision.hard.latest += k == 15 ? 1 : 0;
    block.add(turn);
  }
  EXPECT_EQ(cli::replay_decisions(block.bytes()).different, 1U);
}

TEST(Recording, AnEstimateMayBeRoundedTheOtherWay) {
  ClockModel model({});
  RecordingBlock block({});
  for (int k = 0; k < 20; ++k) {
    ClockTurn turn = turn_at(k);
    take_turn(model, turn);
    if (k >= 15) turn.decision.estimate_ns += k - 17;  // -2 to 2
    block.add(turn);
  }
  EXPECT_EQ(cli::replay_decisions(block.bytes()).different, 2U);
}

TEST(Recording, DecisionsOfTheFirstModelNeedOnlyOverlap) {
  ClockModel model({});
  RecordingBlock block({});
  for (int k = 0; k < 20; ++k) {
    ClockTurn turn = turn_at(k);
    take_turn(model, turn);
    turn.by_first_model = true;
    turn.decision.estimate_ns += 100;
    if (k == 15) turn.decision.hard = {0, 1};
    block.add(turn);
  }
  EXPECT_EQ(cli::replay_decisions(block.bytes()).different, 1U);
}

TEST(Recording, DamageCostsOneBlockAndWhatFollowsIsNotCalledReplayed) {
  std::string bytes = recording_of(50);
  bytes[bytes.find(kRecordingMagic, 1) + 100] ^= 1;
  const auto replay = cli::replay_decisions(bytes);
  EXPECT_EQ(replay.turns, 40U);
  EXPECT_EQ(replay.same, 10U);
  EXPECT_EQ(replay.unchecked, 30U);
}

TEST(Recording, HasEachOffsetOfTheKeeperOnce) {
  const auto records = cli::ClockFile({}, recording_of(100)).read().value();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_EQ(records[0].readings.size(), 50U);
  EXPECT_EQ(records[0].interval_s, 2.0);
  EXPECT_EQ(records[0].readings.back().delay_ns, 600.0);
  EXPECT_EQ(records[0].events.back().text, "follows b");
}

// The turns 0 to 2, as the first writer of this format stored them.
TEST(Recording, ABlockOfFormat2Opens) {
  const std::string_view hex =
      "89444c434c4b0a029b01e38f9be507d690d5d2c6d196fa180080808080808080f83f808080808090a18f41808080"
      "8080c09af4400080e59a7780e497d01280808080808080f83f80e4fcea890104746573740161df3780a8d6b90750"
      "80a8f6f4d99df1fa31bb4ebc4e904e0a0eb009c80180808080808080f87f9d0982a8d6b907c4e0d8b90783bd3f80"
      "cc3a0780808080808080d07fbd09040c8fbd3ff4cb3a01088080808080808010";
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2)
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16));
  cli::RecordingReader reader(bytes);
  ClockTurn turn;
  for (int k = 0; k < 3; ++k) {
    ASSERT_TRUE(reader.next(turn));
    EXPECT_EQ(turn.sample.ticks_after, turn_at(k).sample.ticks_after);
    EXPECT_EQ(turn.sample.tai_ns, turn_at(k).sample.tai_ns);
    EXPECT_EQ(turn.sample.steering_ppb, turn_at(k).sample.steering_ppb);
  }
  EXPECT_EQ(reader.header().reference, "a");
  EXPECT_EQ(cli::replay_decisions(bytes).by_first_model, 3U);
  EXPECT_EQ(cli::replay_decisions(bytes).same, 3U);
}

TEST_F(ClockOutputs, AFullRecordingKeepsItsOlderHalfAndIsReadWithIt) {
  cli::SeriesOptions options;
  options.file = folder_ + "/clock";
  for (int run = 0; run < 3; ++run) {
    ClockRecorder recorder({});
    ASSERT_TRUE(recorder.append_to(options.file, 3 * recording_of(10).size()).ok());
    record(recorder, 10);
  }
  EXPECT_EQ(cli::replay_decisions(cli::ClockFile::open(options)->recording()).same, 20U);
}

TEST_F(ClockOutputs, FilesOfOthersAreLeftAlone) {
  std::ofstream(folder_ + "/shm0") << "notes";
  EXPECT_FALSE(ClockRecorder({}).append_to(folder_ + "/shm0", 1000).ok());
  EXPECT_FALSE(ClockBoundWriter::create(folder_, kSecond).ok());
  EXPECT_EQ(std::filesystem::file_size(folder_ + "/shm0"), 5U);
  ClockRecorder first({});
  ASSERT_TRUE(first.append_to(folder_ + "/clock", 1000).ok());
  EXPECT_FALSE(ClockRecorder({}).append_to(folder_ + "/clock", 1000).ok());
}

TEST_F(ClockOutputs, AFailedWriteIsToldAndMadeUpFor) {
  cli::SeriesOptions options;
  options.file = folder_ + "/clock";
  ClockRecorder recorder({});
  ASSERT_TRUE(recorder.append_to(options.file, 1'000'000).ok());
  std::filesystem::remove_all(folder_);
  record(recorder, 25);
  while (recorder.trouble().empty()) std::this_thread::yield();
  std::filesystem::create_directory(folder_);
  recorder.close();
  EXPECT_EQ(cli::replay_decisions(cli::ClockFile::open(options)->recording()).same, 25U);
}

ClockSnapshot snapshot_at(std::uint64_t ticks) {
  return {.anchor_ticks = ticks,
          .anchor_tai_ns = kStartNs,
          .hard_earliest_ns = kStartNs - 3000,
          .hard_latest_ns = kStartNs + 9000,
          .tai_ns_per_tick = 0.4,
          .min_tai_ns_per_tick = 0.39999,
          .max_tai_ns_per_tick = 0.40003,
          .lost_ns = kSecond,
          .holdover_after_ns = kNever,
          .state = ClockState::kSync};
}

TEST(ClockBoundWriter, AClientsIntervalHoldsTheNodesUntilItIsVoid) {
  const ClockSnapshot snapshot = snapshot_at(0);
  const SystemInstant now{1000, 5 * kSecond, kStartNs - kLeapNs + 70'000, 1200};
  for (const int layout : {2, 3}) {
    const ClockBound bound = to_clockbound(layout, snapshot, now, kLeapNs, 5 * kSecond);
    EXPECT_LT(bound.bound_ns, layout == 2 ? 80'000 : 7000);
    for (const double ticks : {0.0, 1e6, 1e10}) {
      const Nanoseconds age_ns = std::llround(ticks * bound.period_s * 1e9);
      const Interval client =
          Interval::around((layout == 2 ? now.realtime_ns : bound.as_of_ns) + age_ns + kLeapNs,
                           judge_clockbound(bound, bound.as_of_ns + age_ns).value());
      const Interval node = read_clock(snapshot, now.ticks_after + std::llround(ticks)).tai;
      EXPECT_TRUE(client.contains(node.earliest) && client.contains(node.latest))
          << layout << " " << ticks;
    }
    EXPECT_FALSE(judge_clockbound(bound, bound.as_of_ns + 6 * kSecond).ok());
  }
}

TEST_F(ClockOutputs, SegmentsAreReadAsClockBoundsAndTheirGenerationIsNeverZero) {
  const auto writer = ClockBoundWriter::create(folder_, kSecond).value();
  EXPECT_FALSE(ClockBoundWriter::create(folder_, kSecond).ok());
  for (int i = 0; i < 0x7FFF; ++i) writer->publish({}, kLeapNs);
  EXPECT_EQ(segment("/shm0").generation, 2);
  EXPECT_EQ(segment("/shm0").status, 0);
#if defined(__x86_64__)
  const ClockSnapshot snapshot = snapshot_at(read_ticks());
  writer->publish(snapshot, kLeapNs);
  const ClockBound bound = segment("/shm1");
  EXPECT_EQ(bound.status, 1);
  EXPECT_DOUBLE_EQ(bound.period_s, 0.40001e-9);
  EXPECT_EQ(bound.as_of_ns + kLeapNs, read_clock(snapshot, bound.as_of_tsc).tai.middle());
#endif
}

TEST(OffsetTrend, TellsRateAndScatterOfOneReference) {
  OffsetTrend trend;
  for (int k = 0; k < 100; ++k) trend.add("a", 1.8e9 + k, 5.0 * k + (k % 2 == 0 ? 10 : -10));
  EXPECT_NEAR(trend.upstream().frequency_ppb.value(), 5.0, 0.1);
  EXPECT_NEAR(trend.upstream().deviation_ns.value(), 10.0, 0.5);
  trend.add("b", 1.9e9, 3.0);
  EXPECT_FALSE(trend.upstream().frequency_ppb);
}

}  // namespace clock_recording_test
}  // namespace driftlock
