#include "src/cluster/single/local_store.hpp"

#include <gtest/gtest.h>

#include "src/cluster/kept/kept_record.hpp"

namespace driftlock::cluster {
namespace local_store_test {

class LocalStoreTest : public testing::Test {
 protected:
  static ClockNow at(Nanoseconds tai_s, Nanoseconds steps_s = 0) {
    return ClockNow(
        {Interval::around(tai_s * kSecond, 0), 0, ClockState::kSync, 0, steps_s * kSecond});
  }
  static KeyValue kept(std::uint64_t token, Nanoseconds until_s) {
    StoredHold hold;
    hold.key.assign("x");
    hold.permits = hold.permits_max = 1;
    hold.token = token;
    hold.until_ns = until_s * kSecond;
    return {StoreKeys{"/"}.kept(slot_of(hold.name()), token), encode(hold)};
  }
  void put(const KeyValue& pair) {
    CoordinatorRequest request;
    request.puts = {pair};
    store_.begin(request);
  }
  void write(const ClockNow& now, Nanoseconds up_s) {
    const KeptWrite write = store_.next_write(now, {1, up_s * kSecond}).value();
    file_.resize(write.offset);
    file_.replace(0, write.head.size(), write.head) += write.batch;
    store_.written(true);
  }
  // The steady ends that a next incarnation finds, in seconds.
  [[nodiscard]] std::vector<Nanoseconds> ends_found(const ClockNow& now,
                                                    const Uptime& uptime) const {
    LocalStore next({"/"});
    next.load(decode_kept_content(file_).value(), now, uptime);
    CoordinatorRequest request;
    request.then = {StoreKeys{"/"}.kept()};
    next.begin(request);
    next.load_more();
    CoordinatorAnswer answer;
    EXPECT_TRUE(next.next(answer));
    std::vector<Nanoseconds> ends;
    ends.reserve(answer.read.size());
    for (const KeyValue& pair : answer.read)
      ends.push_back(decode_stored_hold(pair.value)->until_ns / kSecond);
    return ends;
  }

  LocalStore store_{{"/"}};
  std::string file_;
  CoordinatorAnswer answer_;
};

TEST_F(LocalStoreTest, NothingReadsOrReplacesAFileThatIsLoadedInPart) {
  KeptContent file;
  for (std::uint64_t token = 1; token <= 5000; ++token)
    file.records.push_back(kept(token, 500).value);
  ClockReading reading;
  reading.state = ClockState::kSync;
  reading.tai = {kSecond, kSecond};
  const ClockNow now(reading);
  store_.load(std::move(file), now, {});
  CoordinatorRequest request;
  request.then = {StoreKeys{"/"}.kept()};
  store_.begin(request);
  store_.load_more();
  EXPECT_FALSE(store_.next(answer_) || store_.next_write(now, {1, 100 * kSecond}));
  store_.load_more();
  ASSERT_TRUE(store_.next(answer_));
  EXPECT_EQ(answer_.read.size(), 5000U);
}

TEST_F(LocalStoreTest, OnlyAKeptLockWaitsForTheDisk) {
  put(kept(1, 500));
  EXPECT_FALSE(store_.next(answer_));
  put({"/map", "any"});
  EXPECT_TRUE(store_.next(answer_));
  write(at(100), 10);
  ASSERT_TRUE(store_.next(answer_));
  EXPECT_TRUE(answer_.reached && answer_.succeeded);
  EXPECT_FALSE(store_.next_write(at(101), {1, 11 * kSecond}));
}

TEST_F(LocalStoreTest, ARequestWithAnOutdatedRevisionChangesNothing) {
  put({"/map", "first"});
  ASSERT_TRUE(store_.next(answer_));
  CoordinatorRequest request;
  request.expected = {{"/map", answer_.revision - 1}};
  request.puts = {{"/map", "second"}};
  request.otherwise = {"/map"};
  store_.begin(request);
  ASSERT_TRUE(store_.next(answer_));
  EXPECT_FALSE(answer_.succeeded);
  EXPECT_EQ(answer_.read.at(0).value, "first");
}

TEST_F(LocalStoreTest, AfterAFailedWriteTheWholeFileIsWritten) {
  put(kept(1, 500));
  write(at(100), 10);
  ASSERT_TRUE(store_.next(answer_));
  put(kept(2, 600));
  EXPECT_FALSE(store_.next_write(at(100), {1, 10 * kSecond})->is_whole());
  store_.written(false);
  ASSERT_TRUE(store_.next(answer_));
  EXPECT_FALSE(answer_.reached);
  EXPECT_TRUE(store_.next_write(at(100), {1, 10 * kSecond})->is_whole());
}

TEST_F(LocalStoreTest, NoStepOfTheClockChangesTheTimeThatIsLeft) {
  put(kept(1, 500));
  write(at(100), 10);
  const Uptime later{1, 20 * kSecond};
  EXPECT_EQ(ends_found(at(110), later), std::vector<Nanoseconds>{500});
  EXPECT_EQ(ends_found(at(3710), later), std::vector<Nanoseconds>{4100});
  EXPECT_EQ(ends_found(at(3710, 3600), later), std::vector<Nanoseconds>{500});
  write(at(1110, 1000), 20);
  EXPECT_EQ(ends_found(at(1120), {2, kSecond}), std::vector<Nanoseconds>{1510}) << "after a reboot";
}

TEST_F(LocalStoreTest, InAnotherBootTheWholeRemainderIsLeft) {
  put(kept(1, 500));
  write(at(100), 10);
  for (const Nanoseconds up_ns : {20 * kSecond, 9000 * kSecond})
    EXPECT_EQ(ends_found(at(3730), {2, up_ns}), std::vector<Nanoseconds>{4130});
}

}  // namespace local_store_test
}  // namespace driftlock::cluster
