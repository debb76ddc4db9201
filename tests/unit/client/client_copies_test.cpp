// Two copies of one client, as a snapshot makes them. Until they are parted, both cores get the
// same input, and so have the same memory.
#include <gtest/gtest.h>

#include <random>

#include "src/client/routing/cluster_core.hpp"
#include "tests/unit/datapath/fake_node.hpp"

namespace client_copies_test {

using namespace driftlock;
using Bytes = std::vector<std::uint8_t>;

class Copies : public ::testing::Test {
 protected:
  static constexpr Nanoseconds kTai = 1'700'000'000 * kSecond;
  static constexpr Endpoint kNode{0x0A000001, 4780, {}};

  struct Copy {
    std::mt19937_64 kernel{1};
    std::unique_ptr<client::ClusterCore> core;
    std::vector<std::shared_ptr<client::LockView>> locks;
    std::uint64_t token = 0;  // of the last answer
    bool runs = true;
    bool hears_replies = true;
  };

  void start(Nanoseconds resume_within_ns = 0) {
    for (Copy& copy : copies) {
      client::SessionOptions options;
      options.client_id = 7;
      options.client_key = key_;
      options.resume_within_ns = resume_within_ns;
      options.fresh_random = [&copy] { return copy.kernel(); };
      copy.core = std::make_unique<client::ClusterCore>(options, SecretKey{{1, 2, 3, 4}},
                                                        std::vector{kNode});
      copy.core->open(now());
    }
    run(100 * kMillisecond);
  }
  void part() {
    are_parted_ = true;
    copies[1].kernel.seed(2);
  }
  void sleep(Nanoseconds duration_ns) {
    for (Copy& copy : copies) copy.runs = false;
    run(duration_ns);
    for (Copy& copy : copies) copy.runs = true;
  }
  // Both copies have one address, and each gets every datagram for it.
  void run(Nanoseconds duration_ns) {
    for (const Nanoseconds end_ns = now_ns_ + duration_ns; now_ns_ < end_ns;) {
      now_ns_ += kMillisecond;
      for (Copy& copy : copies) send(copy);
      clock_.now_ticks = port_.now_ticks = static_cast<std::uint64_t>(kTai + now_ns_);
      path_.poll();
      for (const auto& answer : std::exchange(port_.sent, {})) {
        for (Copy& copy : copies) receive(copy, answer.bytes);
      }
    }
  }
  static client::Operation acquire(wire::Mode mode = wire::Mode::kExclusive) {
    client::Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = {0, "job"};
    operation.mode = mode;
    operation.own_hold = mode != wire::Mode::kSemaphore;
    operation.permits = operation.permits_max = operation.own_hold ? 0 : 1;
    return operation;
  }
  void ask_both(const client::Operation& operation) {
    for (Copy& copy : copies) copy.core->submit(operation, now());
    run(kSecond);
  }
  [[nodiscard]] int holders() const {
    return static_cast<int>(std::ranges::count_if(copies, [this](const Copy& copy) {
      return std::ranges::any_of(copy.locks, [this](const auto& lock) {
        return lock->state(now_ns_) != client::HolderState::kLost;
      });
    }));
  }
  [[nodiscard]] client::LocalTime now() const {
    client::LocalTime time;
    time.local_ns = now_ns_;
    time.tai_ns = kTai + now_ns_;
    return time;
  }

  std::array<Copy, 2> copies;

 private:
  void send(Copy& copy) {
    std::array<std::uint8_t, wire::kDatagramBytesMax> out{};
    Endpoint to;
    while (const std::size_t bytes = copy.runs ? copy.core->next_datagram(now(), out, to) : 0) {
      if (are_parted_ || &copy == copies.data())
        port_.arriving.push_back({{0x0A0000FF, 1000, {}}, Bytes(out.data(), out.data() + bytes)});
    }
  }
  void receive(Copy& copy, const Bytes& bytes) {
    const bool is_reply = wire::load<wire::Header>(bytes.data()).kind == wire::Kind::kReply;
    if (!copy.runs || (is_reply && !copy.hears_replies)) return;
    copy.core->receive(kNode, bytes, now());
    for (client::Completion done; copy.core->next_completion(done);) {
      copy.token = done.reply.token;
      if (done.lock != nullptr) copy.locks.push_back(done.lock);
      for (const auto& member : done.group) copy.locks.push_back(member.lock);
    }
  }
  static EngineOptions node_options() {
    EngineOptions options;
    options.sessions = {16, 8};
    options.locks.locks_max = options.locks.claims_max = 64;
    options.epoch = 1;
    return options;
  }

  const SecretKey key_{{11, 22, 33, 44}};
  Keyring keyring_{{{7, "test", key_}}};
  Engine engine_{node_options(), keyring_, std::pmr::new_delete_resource()};
  test::QueuePort port_;
  test::SetClock clock_;
  NoObserver observer_;
  FastPathCounters counters_;
  FastPath<test::QueuePort, test::SetClock, NoObserver> path_{port_, clock_, engine_, observer_,
                                                              counters_};
  Nanoseconds now_ns_ = 0;
  bool are_parted_ = false;
};

TEST_F(Copies, AfterTheLeaseEachHasItsOwnSessionAndIncarnation) {
  start();
  part();
  sleep(20 * kSecond);
  run(kSecond);
  ask_both(acquire());
  EXPECT_EQ(holders(), 1);
  EXPECT_NE(copies[0].core->primary().session_id(), copies[1].core->primary().session_id());
  EXPECT_NE(copies[0].core->will().value_or(Will{}).client_life,
            copies[1].core->will().value_or(Will{}).client_life);
}

TEST_F(Copies, WithinTheLeaseOneGetsTheLock) {
  start();
  part();
  ask_both(acquire());
  EXPECT_EQ(holders(), 1);
}

TEST_F(Copies, WithinTheLeaseOneGetsTheOnlyPermit) {
  start();
  part();
  ask_both(acquire(wire::Mode::kSemaphore));
  EXPECT_EQ(holders(), 1);
}

TEST_F(Copies, WithinTheLeaseOneGetsTheGroup) {
  start();
  part();
  client::Operation group;
  group.op = wire::Op::kAcquireGroup;
  group.group = {{{0, "a"}, wire::Mode::kExclusive}, {{0, "b"}, wire::Mode::kExclusive}};
  ask_both(group);
  EXPECT_EQ(holders(), 1);
}

TEST_F(Copies, TheGrantThatIsPushedToOneIsNotTakenByTheOther) {
  start();
  ask_both(acquire());
  part();
  const client::Operation held = acquire();
  client::Operation wait = held;
  wait.wait_ns = kNever;
  copies[1].hears_replies = false;
  for (Copy& copy : copies) copy.core->submit(wait, now());
  run(5 * kMillisecond);
  client::Operation release = held;
  release.op = wire::Op::kRelease;
  release.token = copies[0].token;
  copies[0].core->submit(release, now());
  run(100 * kMillisecond);
  EXPECT_EQ(copies[0].locks.size(), 2U);
  EXPECT_EQ(copies[1].locks.size(), 1U);
}

TEST_F(Copies, ALockOfTheSnapshotStaysWithOneAfterARenewal) {
  start(30 * kSecond);
  ask_both(acquire());
  ASSERT_EQ(holders(), 2);
  part();
  run(2 * kSecond);
  for (int second = 0; second < 10; ++second, run(kSecond)) EXPECT_EQ(holders(), 1);
}

TEST_F(Copies, CopiesThatAwaitTheirFirstSessionBecomeTwoIncarnations) {
  for (Copy& copy : copies) copy.hears_replies = false;
  start();
  run(2 * kSecond);
  part();
  for (Copy& copy : copies) copy.hears_replies = true;
  run(2 * kSecond);
  const auto life_of = [](const Copy& copy) {
    return copy.core->will().value_or(Will{}).client_life;
  };
  EXPECT_NE(life_of(copies[0]), 0U);
  EXPECT_NE(life_of(copies[1]), 0U);
  EXPECT_NE(life_of(copies[0]), life_of(copies[1]));
}

}  // namespace client_copies_test
