// The engine reports failed waits to the history.
#include "engine_fixture.hpp"

namespace driftlock::test {
namespace failed_waits_test {

using WaitsInHistory = EngineFixture;

TEST_F(WaitsInHistory, AWaitCountsFromItsFirstRequestAlsoAfterAFailover) {
  EngineOptions options = small_options();
  options.has_trail = true;
  restart(options);
  pass(100 * kSecond);
  node_->advance(reading());
  const auto ask_again = [&](Client& client) {
    Request request = acquire_request(client, "x", kSecond);
    request.flags |= wire::kWaitedBefore;
    wire::as<wire::RepeatedWaitRequest>(request).waiting_since_ns = now_ns_ - 200 * kMillisecond;
    return send(client, request);
  };
  Client first = open();
  Client second = open();
  const Reply held = ask_again(first);
  ASSERT_EQ(ask_again(second).status, Status::kQueued);
  pass(30 * kMillisecond);
  release(first, "x", held.token);
  std::vector<HoldEvent> events;
  node_->trail().take(events);
  std::erase_if(events, [](const HoldEvent& each) { return each.step != HoldStep::kGranted; });
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(events[0].waited_us, 200'000U);
  EXPECT_EQ(events[1].waited_us, 230'000U);
}

}  // namespace failed_waits_test
}  // namespace driftlock::test
