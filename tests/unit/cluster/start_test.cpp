// The record of a node's incarnation, and the decision of its start.
#include "src/cluster/start/start.hpp"

#include <gtest/gtest.h>

namespace driftlock::cluster {
namespace start_test {

constexpr Duration kUnknownWait{120 * kSecond};
constexpr StartOptions kAlone{.unknown_wait = kUnknownWait, .boot_wait = Duration(6 * kSecond)};

LifeRecord full_record() {
  LifeRecord record{.epoch = 41,
                    .horizon = LeaseHorizon(1'800'000'005'000'000'000),
                    .owed = Duration(7),
                    .tokens_end = 123'456,
                    .map_version = 9,
                    .written = {1'800'000'000'000'000'000, 1'800'000'000'001'000'000, 55, {3, 4}},
                    .serial = 17,
                    .place = "boot:1:2",
                    .home = 99,
                    .locked_ns = 1234,
                    .fallback_directory = "/run/driftlock",
                    .distrust = LifeRecord::Distrust::kYes,
                    .may_be_outdated = true,
                    .has_ended = true};
  record.horizon.raise(7, 1'800'000'030'000'000'000);
  return record;
}

TEST(LifeRecord, IsReadAsItWasWritten) {
  for (const LifeRecord& record : {full_record(), LifeRecord{.epoch = 1}})
    EXPECT_EQ(decode_life_record(encode(record) + "   \n").value(), record);
}

TEST(LifeRecord, NoChangedOrMissingByteIsReadAsAValue) {
  const std::string text = encode(full_record());
  for (std::size_t at = 0; at < text.size(); ++at) {
    EXPECT_FALSE(decode_life_record(text.substr(0, at)).ok()) << at;
    EXPECT_FALSE(decode_life_record(std::string(text).erase(at, 1) + "\n").ok()) << at;
    for (unsigned bit = 0; bit < 8; ++bit) {
      std::string changed = text + "\n";
      changed[at] = static_cast<char>(changed[at] ^ (1 << bit));
      EXPECT_FALSE(decode_life_record(changed).ok()) << changed;
    }
  }
}

TEST(LifeRecord, ABadNumberInAnOldFormatIsDamage) {
  for (const char* text :
       {"epoch 5 horizon_tai_ns 9 tokens 1x\n", "epoch 5 horizon_tai_ns 9 owed\n",
        "epoch -5 horizon_tai_ns 9\n", "epoch 5 horizon_tai_ns 9 longer 7:\n", "epoch 5\n", ""})
    EXPECT_FALSE(decode_life_record(text).ok()) << text;
}

TEST(LifeRecord, AnOperatorMayWriteOne) {
  for (const char* text :
       {"epoch 5 horizon_tai_ns 0 doubted 1", "epoch 5  horizon_tai_ns 0 doubted 1\r\n"}) {
    const LifeRecord record = decode_life_record(text).value();
    EXPECT_EQ(record.tokens_end, tokens_end_of(5));
    EXPECT_EQ(record.distrust, LifeRecord::Distrust::kYes);
  }
}

class StartTest : public ::testing::Test {
 protected:
  [[nodiscard]] Start decide() const { return decide_start(found_, evidence_, kAlone).value(); }

  LifeRecord found_{.epoch = 5, .serial = 10, .place = "boot:1:2", .home = 3, .locked_ns = 77};
  StartEvidence evidence_{.place = "boot:1:2",
                          .locked_ns = 77,
                          .fresh_home = 4,
                          .trace = trace_of(found_, false),
                          .uptime = {kSecond},
                          .clock_token = first_token_of(1000)};
};

TEST_F(StartTest, OnlyACurrentTraceConfirmsTheRecord) {
  EXPECT_EQ(decide().trust, Trust::kConfirmed);
  EXPECT_EQ(decide().epoch, 6U);
  ++found_.serial;
  EXPECT_EQ(decide().trust, Trust::kConfirmed) << "a crash between the two writes";
  ++found_.serial;
  EXPECT_EQ(decide().trust, Trust::kUnconfirmed);
  EXPECT_GT(decide().epoch, 1000U);
  evidence_.trace = trace_of(found_, false);
  evidence_.place = "next:1:2";
  EXPECT_EQ(decide().trust, Trust::kUnconfirmed);
  EXPECT_EQ(decide().leases.unrecorded, Duration(5 * kSecond));
}

TEST_F(StartTest, AnUnknownPastIsWaitedOutAlsoAfterTheNextCrash) {
  const auto expect = [this](Trust trust) {
    const Start first = decide();
    EXPECT_EQ(first.trust, trust);
    StartEvidence again = evidence_;
    again.trace = trace_of(first.record, false);
    EXPECT_EQ(decide_start(first.record, again, kAlone)->leases.unrecorded, kUnknownWait);
  };
  --found_.serial;
  expect(Trust::kOldCopy);
  evidence_.trace.reset();
  ++evidence_.locked_ns;
  expect(Trust::kCopied);
  found_.distrust = LifeRecord::Distrust::kYes;
  expect(Trust::kDistrusted);
  evidence_.trace = trace_of(std::exchange(found_, {}), false);
  evidence_.has_new_file = true;
  expect(Trust::kEmptied);
  evidence_ = {};
  expect(Trust::kEmpty);
}

TEST_F(StartTest, LostKeptLocksNeedAnOperatorsWord) {
  evidence_.trace = trace_of(std::exchange(found_, {}), true);
  EXPECT_EQ(decide_start(found_, evidence_, kAlone).error(), StartRefusal::kRecordsLost);
  evidence_.has_new_file = true;
  EXPECT_EQ(decide().trust, Trust::kEmptied);
}

}  // namespace start_test
}  // namespace driftlock::cluster
