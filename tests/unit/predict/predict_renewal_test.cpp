#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "src/predict/renewal_policy.hpp"

namespace driftlock {
namespace predict_renewal_test {

constexpr Nanoseconds kTerm = 5 * kSecond;
constexpr std::size_t kSessions = 16;

// Clients that renew at a third of their term, whatever it is, and a lcore that says done to all.
class RenewalPolicyTest : public ::testing::Test {
 protected:
  struct Client {
    bool lives = false;
    Nanoseconds next_ns = 0;
    Nanoseconds term_ns = kTerm;
    Nanoseconds lease_end_ns = 0;
    TermKind term = TermKind::kDefault;
  };

  void add(std::uint32_t index) {
    clients_[index].lives = true;
    clients_[index].next_ns = now_ns_ + (index + 1) * 37 * kMillisecond;
  }
  void heartbeat(std::uint32_t index) {
    Client& client = clients_[index];
    client.lease_end_ns = now_ns_ + client.term_ns;
    client.next_ns = now_ns_ + client.term_ns / 3;
    Activity activity;
    activity.session_index = index;
    activity.session_id = 100 + index;
    activity.client_id = index;
    activity.op = wire::Op::kRenew;
    activity.received_tai_ns = now_ns_;
    activity.lease_end_ns = client.lease_end_ns;
    activity.term_ns = client.term_ns;
    recorder_.observe(activity);
  }
  void take(const SessionOrder& order) {
    orders_.push_back(order);
    Client& client = clients_[order.session];
    const bool asks = order.kind == OrderKind::kAskLow || order.kind == OrderKind::kAskNormal ||
                      (order.kind == OrderKind::kTerms && client.term == TermKind::kAsked);
    if (asks && client.lives && !order.rehearsal) client.next_ns = now_ns_ + kMillisecond;
    policy_.take_outcome(
        {order.session_id, order.session, order.kind, OrderResult::kDone, 0, client.term}, now_ns_);
  }
  void pass(Nanoseconds duration_ns) {
    for (const Nanoseconds end = now_ns_ + duration_ns; now_ns_ < end;
         now_ns_ += 5 * kMillisecond) {
      for (auto& [index, client] : clients_) {
        if (client.lives && now_ns_ >= client.next_ns) heartbeat(index);
      }
      if (now_ns_ % (25 * kMillisecond) != 0) continue;
      policy_.turn(profiles_, now_ns_, [this](const SessionOrder& order) {
        take(order);
        return true;
      });
    }
  }
  [[nodiscard]] std::ptrdiff_t count(OrderKind kind) const {
    return std::count_if(orders_.begin(), orders_.end(),
                         [kind](const SessionOrder& order) { return order.kind == kind; });
  }
  [[nodiscard]] std::uint64_t outcome(OrderKind kind, RenewalOutcome outcome) const {
    return policy_.summary()
        .outcomes[static_cast<std::size_t>(kind)][static_cast<std::size_t>(outcome)];
  }
  static RenewalOptions acting() {
    RenewalOptions options;
    options.mode = PredictionMode::kAct;
    return options;
  }

  Nanoseconds now_ns_ = kSecond;
  std::map<std::uint32_t, Client> clients_;
  ProfileTable profiles_{kSessions};
  ProfileRecorder recorder_{profiles_};
  RenewalPolicy policy_{kSessions, acting()};
  std::vector<SessionOrder> orders_;
};

TEST_F(RenewalPolicyTest, ASilentHolderIsAskedTwiceThenFails) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(150 * kSecond);
  clients_[2].lives = false;
  orders_.clear();
  pass(3 * kTerm);
  ASSERT_GE(orders_.size(), 3U);
  std::vector<OrderKind> kinds;
  for (const SessionOrder& order : orders_) {
    if (order.session == 2 && order.kind != OrderKind::kTerms) kinds.push_back(order.kind);
  }
  EXPECT_EQ(kinds, (std::vector{OrderKind::kAskLow, OrderKind::kAskNormal, OrderKind::kFail}));
  pass(3 * kTerm);
  EXPECT_EQ(outcome(OrderKind::kFail, RenewalOutcome::kExpired), 1U);
  EXPECT_EQ(outcome(OrderKind::kFail, RenewalOutcome::kRecovered), 0U);
}

TEST_F(RenewalPolicyTest, AnAnswerEndsTheDoubt) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(60 * kSecond);
  orders_.clear();
  clients_[1].next_ns += 10 * kSecond;  // late, and then answers the first request
  pass(14 * kSecond);
  EXPECT_GE(count(OrderKind::kAskLow), 1);
  EXPECT_EQ(count(OrderKind::kAskNormal), 0);
  EXPECT_GE(outcome(OrderKind::kAskLow, RenewalOutcome::kAnswered), 1U);
}

TEST_F(RenewalPolicyTest, WhoFailsAndIsHeardOfAgainIsRestored) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(20 * kSecond);
  clients_[2].lives = false;
  while (count(OrderKind::kFail) == 0) pass(100 * kMillisecond);
  clients_[2].lives = true;
  pass(kSecond);
  EXPECT_EQ(count(OrderKind::kRestore), 1);
  EXPECT_EQ(outcome(OrderKind::kFail, RenewalOutcome::kRecovered), 1U);
}

TEST_F(RenewalPolicyTest, FourFifthsOfATermThatWasAskedForAreAlwaysAhead) {
  for (std::uint32_t i = 0; i < 2; ++i) add(i);
  clients_[0].term = clients_[1].term = TermKind::kAsked;
  clients_[1].term_ns = kSecond;
  pass(kSecond);
  for (int i = 0; i < 4000; ++i) {
    pass(5 * kMillisecond);
    for (const auto& [index, client] : clients_) {
      ASSERT_GT(client.lease_end_ns - now_ns_, client.term_ns / 5 * 4) << index;
    }
  }
}

TEST_F(RenewalPolicyTest, ASteadyClientWithTheNodesTermIsLeftAlone) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(5 * kSecond);
  orders_.clear();
  pass(600 * kSecond);
  EXPECT_TRUE(orders_.empty());
}

TEST_F(RenewalPolicyTest, WhoAskedForItsTermIsAskedTwiceAndNeverFails) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  clients_[2].term = TermKind::kAsked;
  pass(20 * kSecond);
  clients_[2].lives = false;
  pass(kTerm / 2);
  EXPECT_EQ(policy_.take_conduct(2, 102).unanswered, 2);
  pass(2 * kTerm);
  EXPECT_EQ(count(OrderKind::kFail), 0);
}

TEST_F(RenewalPolicyTest, WhenManyAreSilentAtOnceTheNodeSuspectsItself) {
  for (std::uint32_t i = 0; i < 12; ++i) add(i);
  pass(20 * kSecond);
  orders_.clear();
  for (auto& [index, client] : clients_) client.lives = false;
  bool suspected = false;
  for (int i = 0; i < 90; ++i) {
    pass(100 * kMillisecond);
    suspected = suspected || policy_.summary().self_suspect;
  }
  EXPECT_TRUE(suspected);
  EXPECT_EQ(count(OrderKind::kFail), 0);
}

TEST_F(RenewalPolicyTest, ItsOwnPauseIsNobodysSilence) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(20 * kSecond);
  orders_.clear();
  now_ns_ += 2 * kSecond;  // the machine was away, the clients' datagrams are about to be read
  pass(kSecond);
  EXPECT_EQ(policy_.summary().pauses, 1U);
  EXPECT_EQ(count(OrderKind::kAskLow), 0);
}

TEST_F(RenewalPolicyTest, ShadowRecordsWhatItWouldHaveDone) {
  policy_.set_mode(PredictionMode::kShadow);
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(30 * kSecond);
  clients_[2].lives = false;
  orders_.clear();
  pass(3 * kTerm);
  EXPECT_TRUE(std::all_of(orders_.begin(), orders_.end(),
                          [](const SessionOrder& order) { return order.rehearsal; }));
  EXPECT_EQ(outcome(OrderKind::kFail, RenewalOutcome::kExpired), 1U);
  bool logged = false;
  for (const RenewalRecord& record : policy_.take_records()) {
    logged = logged || (record.rehearsal && record.action == OrderKind::kFail &&
                        record.outcome == RenewalOutcome::kExpired && record.session_id == 102);
  }
  EXPECT_TRUE(logged);
}

TEST_F(RenewalPolicyTest, TheKillSwitchTakesBackWhatIsInForce) {
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(60 * kSecond);
  clients_[2].lives = false;
  while (count(OrderKind::kFail) == 0) pass(100 * kMillisecond);
  orders_.clear();
  policy_.set_mode(PredictionMode::kOff);
  pass(10 * kSecond);
  ASSERT_EQ(orders_.size(), 1U);
  EXPECT_EQ(orders_.front().kind, OrderKind::kRestore);
}

TEST_F(RenewalPolicyTest, AClientsBudgetBoundsTheRequests) {
  RenewalOptions options = acting();
  options.client_per_second = 0.1;
  policy_ = RenewalPolicy(kSessions, options);
  for (std::uint32_t i = 0; i < 4; ++i) add(i);
  pass(20 * kSecond);
  orders_.clear();
  std::vector<ClientScore> scores(1);
  scores[0] = {
      .session_id = 101, .client_id = 1, .index = 1, .strangeness = 12.0F, .suspect = true};
  for (int i = 0; i < 100; ++i) {
    policy_.take_scores(scores);
    pass(100 * kMillisecond);
  }
  EXPECT_GE(count(OrderKind::kAskLow), 4);
  EXPECT_LE(count(OrderKind::kAskLow), 6);
  EXPECT_GT(policy_.summary().out_of_budget, 0U);
}

}  // namespace predict_renewal_test
}  // namespace driftlock
