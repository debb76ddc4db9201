// Who is next: priorities, requests to yield, and a waiter that an operator names.
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_ranks_test {

constexpr Nanoseconds kLong = 3600 * kSecond;

class EngineRanks : public EngineFixture {
 protected:
  struct Wish {
    std::uint8_t priority = 0;
    bool asks_to_yield = false;
    bool is_candidate = false;
  };

  void begin(bool is_strict = false) {
    EngineOptions options = small_options();
    options.term_max_ns = kLong;
    options.term_default_ns = kLong / 2;
    options.namespaces = {{.id = 0, .has_strict_priorities = is_strict}};
    restart(options);
    for (Client& client : clients_) client = open(kLong / 2);
    holder_ = 0;
    token_ = acquire(clients_[0], "a").token;
  }
  Status wait(std::size_t who, const Wish& wish) {
    Request request = acquire_request(clients_.at(who), "a", kLong, Mode::kExclusive, 1);
    wire::as<wire::AcquireRequest>(request).standing =
        wire::standing_of(wish.priority, wish.is_candidate);
    if (wish.asks_to_yield) request.flags |= wire::kAsksYield;
    return send(clients_.at(who), request).status;
  }
  std::size_t client_of(const Push& push) const {
    return static_cast<std::size_t>(std::ranges::find(clients_, push.session, &Client::session) -
                                    clients_.begin());
  }
  // Returns the next holder.
  std::size_t hand_on() {
    EXPECT_EQ(release(clients_.at(holder_), "a", token_).status, Status::kOk);
    Push push;
    while (node_->next_push(push) && push.reply.op != Op::kAcquire) continue;
    token_ = push.reply.token;
    return holder_ = client_of(push);
  }
  // Clients answer the node's requests to renew, unless they are `silent`.
  bool is_asked_within(Nanoseconds time_ns, bool are_silent = false) {
    for (const Nanoseconds end_ns = now_ns_ + time_ns; now_ns_ < end_ns;) {
      pass(100 * kMillisecond);
      for (Push push; node_->next_push(push);) {
        if (push.reply.op == Op::kStepDown) return push.reply.token == token_;
        if (!are_silent) renew(clients_.at(client_of(push)));
      }
    }
    return false;
  }
  void make_suspect(std::size_t who) {
    const std::uint32_t session = clients_.at(who).session;
    acquire(clients_.at(who), "its own");  // only a holder is judged
    static_cast<void>(node_->obey({.session_id = node_->sessions().at(session).id,
                                   .session = session,
                                   .kind = OrderKind::kFail,
                                   .strangeness = 50},
                                  reading()));
  }
  // It takes two steps, between which the client renews.
  Engine::Candidacy choose(std::size_t who) {
    KeyText name;
    name.assign("a");
    const std::uint64_t id = node_->sessions().at(clients_.at(who).session).id;
    Nanoseconds lease_end_ns = kNever;
    const auto first = node_->choose_next({0, name.bytes()}, id, lease_end_ns, reading());
    if (first != Engine::Candidacy::kSilent) return first;
    pass(kMillisecond);
    renew(clients_.at(who));
    return node_->choose_next({0, name.bytes()}, id, lease_end_ns, reading());
  }
  // Clients 0 and 1 take turns at a high priority. Returns the grants before that of client 2.
  int passes_of(const Wish& low) {
    wait(2, low);
    wait(1, {.priority = 9});
    int passes = 0;
    for (std::size_t former = holder_; passes < 100 && hand_on() != 2; former = holder_) {
      wait(former, {.priority = 9});
      ++passes;
    }
    return passes;
  }

  std::array<Client, 5> clients_;
  std::size_t holder_ = 0;
  std::uint64_t token_ = 0;
};

TEST_F(EngineRanks, HigherPrioritiesGoFirstAndEqualOnesInOrder) {
  begin();
  wait(1, {});
  wait(2, {.priority = 5});
  wait(3, {.priority = 100});
  wait(4, {.priority = 5});
  for (const std::size_t next : {3, 2, 4, 1}) EXPECT_EQ(hand_on(), next);
  EXPECT_EQ(wait(2, {.priority = 101}), Status::kBadRequest);
}

TEST_F(EngineRanks, ALowPriorityStarvesOnlyOnRequest) {
  begin();
  EXPECT_EQ(passes_of({}), Ranks::kPassesMax);
  begin(true);
  EXPECT_EQ(passes_of({}), 100);
  begin();
  EXPECT_EQ(passes_of({.is_candidate = true}), 100);
}

TEST_F(EngineRanks, AHolderIsAskedToYieldAndNeverCutOff) {
  begin();
  wait(1, {.priority = 5});
  EXPECT_FALSE(is_asked_within(10 * kSecond));
  wait(2, {.priority = 6, .asks_to_yield = true});
  EXPECT_TRUE(is_asked_within(kSecond));
  EXPECT_TRUE(is_asked_within(2 * kSecond));  // again, since a push may be lost
  pass(600 * kSecond);
  EXPECT_EQ(hand_on(), 2U);
  wait(3, {.priority = 6, .asks_to_yield = true});
  EXPECT_FALSE(is_asked_within(10 * kSecond));
}

TEST_F(EngineRanks, NobodyYieldsToASilentOrSuspectWaiter) {
  begin();
  wait(1, {.priority = 5, .asks_to_yield = true});
  EXPECT_FALSE(is_asked_within(10 * kSecond, true));
  begin();
  wait(1, {.priority = 5, .asks_to_yield = true});
  make_suspect(1);
  EXPECT_FALSE(is_asked_within(10 * kSecond, true));
  EXPECT_EQ(choose(1), Engine::Candidacy::kSuspect);
}

TEST_F(EngineRanks, ACandidateThatFlapsWaitsLongerEachTime) {
  begin();
  for (const Nanoseconds settle_ns : {3 * kSecond, 6 * kSecond, 12 * kSecond}) {
    wait(1, {.priority = 5, .asks_to_yield = true, .is_candidate = true});
    EXPECT_FALSE(is_asked_within(settle_ns - 200 * kMillisecond));
    EXPECT_TRUE(is_asked_within(kSecond));
    EXPECT_EQ(hand_on(), 1U);
    wait(0, {.is_candidate = true});
    EXPECT_EQ(hand_on(), 0U);
  }
  pass(601 * kSecond);
  wait(1, {.priority = 5, .asks_to_yield = true, .is_candidate = true});
  EXPECT_TRUE(is_asked_within(4 * kSecond));
}

TEST_F(EngineRanks, AChosenWaiterGoesBeforeAllAndTheQueueGoesOn) {
  begin();
  for (const std::size_t who : {1, 2, 3}) wait(who, {});
  EXPECT_EQ(choose(4), Engine::Candidacy::kNotWaiting);
  EXPECT_EQ(choose(3), Engine::Candidacy::kChosen);
  wait(4, {.priority = 100});
  EXPECT_EQ(hand_on(), 3U);
  EXPECT_EQ(choose(2), Engine::Candidacy::kChosen);
  send(clients_[2], numbered(clients_[2], Op::kClose, "", 0));
  pass(kSecond);
  while (!nothing_pushed()) continue;
  for (const std::size_t next : {4, 1}) EXPECT_EQ(hand_on(), next);
}

}  // namespace engine_ranks_test
}  // namespace driftlock::test
