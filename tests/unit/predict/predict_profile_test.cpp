#include <gtest/gtest.h>

#include <atomic>
#include <random>
#include <thread>

#include "src/predict/predictor.hpp"
#include "src/predict/profile.hpp"

namespace driftlock {
namespace predict_profile_test {

constexpr std::uint64_t kSession = 0x51;

Activity acquire_at(Nanoseconds tai_ns, std::uint64_t key = 7) {
  Activity activity;
  activity.session_id = kSession;
  activity.client_id = 9;
  activity.key_hash = key;
  activity.op = wire::Op::kAcquire;
  activity.received_tai_ns = tai_ns;
  activity.waited_ns = 2'000;
  activity.transit_ns = 50'000;
  return activity;
}

// A client that asks every `gap_ns`, give or take a fifth.
Nanoseconds run(ProfileRecorder& recorder, Nanoseconds from_ns, Nanoseconds gap_ns, int times,
                std::uint32_t index = 0, std::uint64_t session = kSession) {
  std::mt19937 random(42);
  std::uniform_real_distribution<double> jitter(0.8, 1.2);
  for (int i = 0; i < times; ++i) {
    Activity activity = acquire_at(from_ns, 1 + random() % 10);
    activity.term_ns = kSecond;
    activity.lease_end_ns = from_ns + 10 * kSecond;
    activity.session_index = index;
    activity.session_id = session;
    activity.op = i % 2 == 0 ? wire::Op::kAcquire : wire::Op::kRelease;
    activity.transit_ns += static_cast<Nanoseconds>(random() % 10'000);
    recorder.observe(activity);
    from_ns += static_cast<Nanoseconds>(jitter(random) * static_cast<double>(gap_ns));
  }
  return from_ns;
}

ClientProfile copy_of(const ProfileTable& table, std::size_t index) {
  ClientProfile result;
  bool found = false;
  std::unique_ptr<ClientProfile> held;
  found = table.read(
      index, [&](const ClientProfile& copy) { held = std::make_unique<ClientProfile>(copy); });
  EXPECT_TRUE(found);
  return found ? ClientProfile(*held) : ClientProfile(result);
}

TEST(Profile, AWaitCountsOnceHoweverOftenItIsRepeated) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  Activity activity = acquire_at(kSecond);
  activity.status = wire::Status::kQueued;
  for (int i = 0; i < 70; ++i) recorder.observe(activity);
  activity.op = wire::Op::kRelease;
  activity.status = wire::Status::kOk;
  recorder.observe(activity);
  EXPECT_EQ(std::uint32_t{copy_of(table, 0).totals.acquires}, 1U);
}

TEST(Profile, CountsOperationsAndHolds) {
  ProfileTable table(4);
  ProfileRecorder recorder(table);
  run(recorder, 1'000'000'000, kMillisecond, 500);
  const ClientProfile profile = copy_of(table, 0);
  EXPECT_EQ(profile.totals.operations.get(), 500U);
  EXPECT_EQ(profile.totals.holds.get(), 250U);
  EXPECT_FALSE(table.read(1, [](const ClientProfile&) {}));
}

TEST(Profile, ARepeatIsOfARequestThatHadItsFinalAnswer) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  Activity activity = acquire_at(kSecond);
  activity.slot = 1;
  activity.sequence = 5;
  activity.status = wire::Status::kQueued;
  for (int i = 0; i < 3; ++i) recorder.observe(activity);
  activity.status = wire::Status::kOk;
  for (int i = 0; i < 3; ++i) recorder.observe(activity);
  EXPECT_EQ(copy_of(table, 0).totals.repeats.get(), 2U);
}

TEST(Profile, RemembersAHoldOfTenTimesItsPrediction) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  Activity release = acquire_at(kSecond);
  release.op = wire::Op::kRelease;
  release.held_ns = 500 * kMillisecond;
  for (const Nanoseconds longer_ns : {Nanoseconds{0}, 440 * kMillisecond}) {
    release.behaviour_residual_ns = longer_ns;
    recorder.observe(release);
    EXPECT_EQ(copy_of(table, 0).overlong.ended_tai_ns.get(), 0);
  }
  release.behaviour_residual_ns = 450 * kMillisecond;
  recorder.observe(release);
  EXPECT_EQ(copy_of(table, 0).overlong.predicted_us.get(), 50'000U);
}

TEST(Profile, OperationsOfOneDatagramHaveOneGap) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  for (int datagram = 0; datagram < 3; ++datagram) {
    for (int op = 0; op < 5; ++op) recorder.observe(acquire_at(1000 + datagram * 500));
  }
  const ClientProfile profile = copy_of(table, 0);
  EXPECT_EQ(profile.totals.operations.get(), 15U);
  EXPECT_EQ(profile.totals.datagrams.get(), 3U);
}

TEST(Profile, ForgetsOnNewSessionAndOnClose) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  run(recorder, 1'000'000, kMillisecond, 100);
  Activity next = acquire_at(900'000'000);
  next.session_id = kSession + 1;
  recorder.observe(next);
  EXPECT_EQ(copy_of(table, 0).totals.operations.get(), 1U);
  EXPECT_EQ(copy_of(table, 0).totals.holds.get(), 0U);
  next.op = wire::Op::kClose;
  recorder.observe(next);
  EXPECT_FALSE(table.read(0, [](const ClientProfile&) {}));
}

TEST(Profile, ReportsOfThePathReachTheSampleAndAreForgottenWithTheSession) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  PathReport report{.session_id = kSession, .requests = 100, .replies = 40, .p99_ns = 1 << 22};
  recorder.observe_path(report);  // nobody is there yet
  const Nanoseconds now = run(recorder, 1'000'000'000, kMillisecond, 300);
  recorder.observe_path(report);
  report.session_id = kSession + 1;  // somebody else's: not mixed in
  recorder.observe_path(report);
  Predictor predictor({&table}, {});
  predictor.step(now, {});
  const ClientSample sample = predictor.samples().at(0);
  EXPECT_EQ(sample.probe_requests, 100U);
  EXPECT_EQ(sample.probe_replies, 40U);
  EXPECT_NEAR(sample.probe_latency, 22.0F, 0.1F);
  run(recorder, now, kMillisecond, 1, 0, kSession + 1);
  EXPECT_EQ(copy_of(table, 0).totals.path_requests.get(), 0U);
}

TEST(Profile, ReaderSeesWholeUpdatesOnly) {
  ProfileTable table(1);
  std::atomic<bool> stop{false};
  ProfileRecorder recorder(table);
  recorder.observe(acquire_at(0));
  std::thread reader([&] {
    while (!stop) {
      // first_tai_ns and last_tai_ns are set together by each new session below.
      table.read(0, [](const ClientProfile& copy) {
        EXPECT_EQ(copy.first_tai_ns.get(), copy.last_tai_ns.get());
        EXPECT_EQ(copy.session_id.get(), kSession + static_cast<std::uint64_t>(copy.first_tai_ns));
      });
    }
  });
  for (Nanoseconds i = 0; i < 20'000; ++i) {
    Activity activity = acquire_at(i);
    activity.session_id = kSession + static_cast<std::uint64_t>(i);
    recorder.observe(activity);
  }
  stop = true;
  reader.join();
}

TEST(Predictor, CountsSuspectsAndSuspectsItself) {
  constexpr std::uint32_t kClients = 20;
  ProfileTable table(32);
  ProfileRecorder recorder(table);
  Nanoseconds end = 0;
  for (std::uint32_t i = 0; i < kClients; ++i) {
    end = run(recorder, kSecond, kMillisecond, 300, i, kSession + i);
  }
  Predictor predictor({&table}, {});
  const std::vector<PathLatency> paths = {{kSession, 10, 10, 2e5}, {12345, 1, 1, 1e5}};
  const PredictorSummary& summary = predictor.step(end, paths);
  EXPECT_EQ(summary.profiles, kClients);
  EXPECT_EQ(summary.suspects, 0U);
  EXPECT_EQ(summary.with_path, 1U);
  EXPECT_FALSE(summary.self_suspect);
  EXPECT_EQ(predictor.scores().size(), kClients);

  // One goes silent while the others carry on.
  Nanoseconds later = end;
  for (std::uint32_t i = 1; i < kClients; ++i) {
    later = run(recorder, end, kMillisecond, 700, i, kSession + i);
  }
  EXPECT_EQ(predictor.step(later, {}).suspects, 1U);
  EXPECT_EQ(predictor.summary().causes[static_cast<std::size_t>(Feature::kSilence)], 1U);
  EXPECT_FALSE(predictor.summary().self_suspect);
  // All go silent at once: it is more likely that we are deaf.
  EXPECT_TRUE(predictor.step(later + kSecond, {}).self_suspect);
  // Gone for good.
  EXPECT_EQ(predictor.step(later + 3600 * kSecond, {}).profiles, 0U);
}

TEST(Predictor, AnUnclosedSessionIsGoneWhenItsLeaseHasEnded) {
  ProfileTable table(1);
  ProfileRecorder recorder(table);
  Activity activity;
  activity.session_id = kSession;
  activity.received_tai_ns = kSecond;
  activity.term_ns = 5 * kSecond;
  activity.lease_end_ns = 6 * kSecond;
  recorder.observe(activity);
  Predictor predictor({&table}, {});
  EXPECT_EQ(predictor.step(6 * kSecond, {}).profiles, 1U);
  EXPECT_EQ(predictor.step(6 * kSecond + 1, {}).profiles, 0U);
}

// A place beyond the highest used need not be looked at; a freed one still must be.
TEST(ProfileTable, ReachesAsFarAsTheHighestPlaceUsed) {
  ProfileTable table(100);
  ProfileRecorder recorder(table);
  EXPECT_EQ(table.reached(), 0U);
  Activity activity;
  activity.session_id = 7;
  activity.session_index = 41;
  recorder.observe(activity);
  activity.session_index = 3;
  recorder.observe(activity);
  EXPECT_EQ(table.reached(), 42U);
}

}  // namespace predict_profile_test
}  // namespace driftlock
