// When a caller polls for its answer, and how a pipeline is divided. Time is simulated.
#include <gtest/gtest.h>

#include "src/client/blocking/pacing.hpp"
#include "src/client/session/node_clock.hpp"

namespace driftlock::client {
namespace client_pacing_test {

struct PolledShares {
  double of_calls = 0;
  double of_time = 0;
};

// Call number i gets its answer after round_trip_us(i).
template <typename RoundTrip>
PolledShares call_with_pauses(Nanoseconds pause_ns, const RoundTrip& round_trip_us) {
  constexpr Nanoseconds kRunNs = 20 * kSecond;
  AnswerPolling polling;
  int calls = 0;
  double polls = 0;
  double polled_ns = 0;
  for (Nanoseconds now_ns = 0; now_ns < kRunNs; ++calls) {
    const Nanoseconds wait_ns = round_trip_us(calls) * kMicrosecond;
    if (polling.allows(now_ns)) {
      const Nanoseconds poll_ns = std::min(wait_ns, AnswerPolling::kPollNs);
      polling.spend(now_ns, now_ns + poll_ns, poll_ns == wait_ns);
      polled_ns += static_cast<double>(poll_ns);
      ++polls;
    }
    now_ns += wait_ns + pause_ns;
  }
  return {polls / calls, polled_ns / kRunNs};
}

TEST(AnswerPolling, ACalmCallerKeepsPollingAfterALateAnswer) {
  const auto sometimes_late = [](int call) { return call % 10 == 0 ? 900 : 90; };
  EXPECT_EQ(call_with_pauses(10 * kMillisecond, sometimes_late).of_calls, 1.0);
}

TEST(AnswerPolling, ABusyCallerPollsForTwoPercentOfTheTime) {
  EXPECT_NEAR(call_with_pauses(0, [](int) { return 100; }).of_time, 0.02, 0.0003);
}

TEST(AnswerPolling, ACallerOfADistantNodeHardlyPolls) {
  EXPECT_NEAR(call_with_pauses(0, [](int) { return 900; }).of_time, 0.0002, 0.00005);
}

TEST(AnswerPolling, BacksOffIfEveryOtherAnswerIsLate) {
  const auto often_late = [](int call) { return call % 2 == 0 ? 900 : 90; };
  EXPECT_LT(call_with_pauses(10 * kMillisecond, often_late).of_calls, 0.05);
}

TEST(AnswerPolling, ResumesWhenAnswersAreInTimeAgain) {
  const auto late_at_first = [](int call) { return call < 100 ? 900 : 90; };
  EXPECT_GT(call_with_pauses(10 * kMillisecond, late_at_first).of_calls, 0.89);
}

TEST(AnswerPolling, APreemptionCostsNoMoreThanALateAnswer) {
  AnswerPolling polling;
  polling.spend(0, kSecond, false);
  EXPECT_TRUE(polling.allows(kSecond));
}

// The calls, of 1,000, that count as a loop if the program pauses before each group of them.
int calls_in_a_loop(int group) {
  CallLoop loop;
  int count = 0;
  for (int call = 0; call < 1000; ++call)
    count += loop.goes_on(call % group == 0 ? kMillisecond : kMicrosecond, 0) ? 1 : 0;
  return count;
}

TEST(CallLoop, AFewCallsAtATimeAreNoLoop) {
  for (const int group : {1, 2, 8}) EXPECT_EQ(calls_in_a_loop(group), 0);
}

TEST(CallLoop, OutlastsSinglePreemptions) {
  EXPECT_GT(calls_in_a_loop(50), 990);
}

bool gathers_after(std::initializer_list<Nanoseconds> round_trips_us) {
  NodeClock node(1e-3);
  Nanoseconds now_ns = kSecond;
  for (const Nanoseconds us : round_trips_us) {
    const Nanoseconds sent_ns = std::exchange(now_ns, now_ns + us * kMicrosecond);
    node.add({.sent_local_ns = sent_ns,
              .received_local_ns = now_ns,
              .node_ns = sent_ns,
              .node_error_ns = kMillisecond});
  }
  StartBurst burst;
  burst.sent(1);
  burst.started(now_ns);
  return burst.goes_on(now_ns, node.round_trip_min_ns());
}

TEST(StartBurst, GathersForANearNodeEvenAfterAStall) {
  EXPECT_TRUE(gathers_after({100, 20'000, 900}));
  EXPECT_FALSE(gathers_after({600, 20'000, 900}));
  EXPECT_FALSE(gathers_after({}));
}

TEST(PipelineShape, APartFitsOneSystemCall) {
  for (std::size_t slots = 0; slots <= wire::kSlotsMax; ++slots) {
    for (const bool takes_segments : {false, true}) {
      const PipelineShape shape(slots, takes_segments);
      EXPECT_LE(shape.segments(), PipelineShape::kSegmentsMax);
      EXPECT_GE(shape.segments() * wire::kOpsSentMax, shape.part);
      EXPECT_LE(shape.parts * shape.part, PipelineShape::kOperationsMax);
    }
  }
}

}  // namespace client_pacing_test
}  // namespace driftlock::client
