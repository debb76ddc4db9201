// The C++ library's blocking calls against the node that the environment names, over each kind of
// transport. libraries/blocking_calls_test.py runs it on a good network and on a bad one.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdlib>
#include <future>
#include <latch>

#include "hw/client/connect.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/port_transport.hpp"
#include "hw/net/socket_port.hpp"

#ifdef COUNTS_ALLOCATIONS
namespace {
thread_local std::size_t allocations = 0;
}
// In place of glibc's; operator new comes here, too.
extern "C" void* glibc_malloc(std::size_t size) __asm__("__libc_malloc");
extern "C" void* malloc(std::size_t size) {
  ++allocations;
  return glibc_malloc(size);
}
#endif

namespace driftlock {
namespace {

constexpr wire::Status kOk = wire::Status::kOk;

ClientOptions patient_options() {
  ClientOptions options;
  use_key(load_client_key(client_environment()->key_file, std::nullopt).value(), "",
          options.session);
  options.patience_ns = 60 * kSecond;
  options.seed = random_seed();
  return options;
}

// A transport as programs have written them for the first release.
class WithoutWatch final : public client::Transport {
 public:
  explicit WithoutWatch(const std::string& server) : udp_(UdpTransport::open(server).value()) {}
  [[nodiscard]] std::vector<Endpoint> servers() const override { return udp_->servers(); }
  Status send(const Endpoint& to, std::span<const std::uint8_t> bytes) override {
    return udp_->send(to, bytes);
  }
  Result<std::size_t> receive(std::span<std::uint8_t> buffer, Nanoseconds timeout_ns,
                              Endpoint& from) override {
    if (receiver_ == std::thread::id()) receiver_ = std::this_thread::get_id();
    EXPECT_EQ(receiver_, std::this_thread::get_id());
    return udp_->receive(buffer, timeout_ns, from);
  }
  void wake() override { udp_->wake(); }

 private:
  std::unique_ptr<UdpTransport> udp_;
  std::thread::id receiver_;
};

class BlockingCalls : public ::testing::TestWithParam<std::string> {
 protected:
  BlockingCalls() {
    const ClientEnvironment told = client_environment().value();
    ClientOptions options = patient_options();
    if (GetParam() == "spinning") options.spin_ns = 50 * kMicrosecond;
    if (GetParam() == "all_slots") options.session.slots = wire::kSlotsMax;
    auto plain = std::make_unique<WithoutWatch>(told.server);
    if (GetParam() == "port") {
      port_ = SocketPort::open({.ipv4 = INADDR_LOOPBACK}).value();
      client_ = connect_port(*port_, plain->servers().front(), options).value();
    } else if (GetParam() == "without_watch") {
      client_ = Client::connect(options, std::move(plain), std::make_unique<SystemClock>()).value();
    } else {
      client_ = connect_udp(told.server, options).value();
    }
  }

  Lock take(std::string_view name, Nanoseconds wait_ns = kNever) {
    LockAnswer answer = client_->lock(name, {.wait_ns = wait_ns}).value();
    EXPECT_EQ(answer.status, kOk);
    return std::move(answer.lock).value_or(Lock());
  }
  // Returns once the node has it in the queue.
  std::future<Result<LockAnswer>> wait_for(const char* name, const std::stop_token& stop = {}) {
    const std::uint32_t before = client_->query(name)->waiters;
    auto answer = std::async(std::launch::async, [this, name, stop] {
      return client_->lock(name, {.wait_ns = kNever, .stop = stop});
    });
    while (client_->query(name)->waiters == before) std::this_thread::yield();
    return answer;
  }

  std::unique_ptr<SocketPort> port_;
  std::unique_ptr<Client> client_;
};

TEST_P(BlockingCalls, MoreThreadsThanRequestSlotsExcludeEachOther) {
  constexpr int kThreads = 40;
  constexpr int kTurns = 5;
  std::array<std::atomic<int>, 10> inside{};
  std::atomic<int> turns = 0;
  std::vector<std::jthread> threads(kThreads);
  for (int i = 0; i < kThreads; ++i) {
    threads[i] = std::jthread([&, which = i % inside.size()] {
      for (int turn = 0; turn < kTurns; ++turn, ++turns) {
        Lock lock = take("turns/" + std::to_string(which));
        EXPECT_EQ(++inside[which], 1);
        std::this_thread::yield();
        --inside[which];
        if (turn % 2 == 0) continue;  // the destructor does not wait
        EXPECT_EQ(client_->unlock(lock).value(), kOk);
      }
    });
  }
  threads.clear();
  EXPECT_EQ(turns, kThreads * kTurns);
}

TEST_P(BlockingCalls, ATryRightAfterAReleaseIsNeverBusy) {
  Lock before = take("again");
  for (int i = 0; i < 200; ++i) {
    client_->unlock_nowait(before);
    Lock lock = take("again", 0);
    ASSERT_GT(lock.token(), before.token());
    EXPECT_FALSE(before.still_held());
    EXPECT_EQ(before.key(), "again");
    before = std::move(lock);
  }
}

TEST_P(BlockingCalls, ReleasesArriveWithoutAnotherCall) {
  std::vector<Lock> locks(50);
  for (std::size_t i = 0; i < locks.size(); ++i) locks[i] = take("left/" + std::to_string(i));
  locks.clear();
  const auto other = connect().value();
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(other->lock("left/" + std::to_string(i), {.wait_ns = 60 * kSecond})->status, kOk);
  }
}

TEST_P(BlockingCalls, PipelinedOperationsShareDatagramsAndKeepTheirPlaces) {
  const Lock taken = take("each/77");
  std::vector<client::Operation> operations(300);
  std::vector<client::Completion> answers(operations.size());
  for (std::size_t i = 0; i < operations.size(); ++i) {
    operations[i].op = wire::Op::kAcquire;
    operations[i].own_hold = true;
    operations[i].name_lock(0, "each/" + std::to_string(i));
  }
  ASSERT_TRUE(client_->call_each(operations, answers).ok());
  for (std::size_t i = 0; i < answers.size(); ++i) {
    EXPECT_EQ(answers[i].verdict, client::Verdict::kAnswered);
    EXPECT_EQ(answers[i].reply.status, i == 77 ? wire::Status::kBusy : kOk);
  }
  const client::SessionCounters counted = client_->counters();
  EXPECT_LT(counted.sent, operations.size() / 2 + counted.repeated);
  EXPECT_FALSE(client_->call_each(operations, {}).ok());
}

TEST_P(BlockingCalls, AStopEndsPipelinedWaitsThatHaveNotBegun) {
  const Lock taken = take("wanted");
  std::vector<client::Operation> operations(2 * Client::kCallsAtOnce + 1);
  std::vector<client::Completion> answers(operations.size());
  for (client::Operation& each : operations) {
    each.op = wire::Op::kAcquire;
    each.own_hold = true;
    each.wait_ns = kNever;
    each.name_lock(0, "wanted");
  }
  const std::stop_source stop;
  auto asked = std::async(std::launch::async, [&] {
    return client_->call_each(operations, answers, stop.get_token());
  });
  while (client_->query("wanted")->waiters == 0) std::this_thread::yield();
  stop.request_stop();
  ASSERT_TRUE(asked.get().ok());
  for (const client::Completion& each : answers)
    EXPECT_EQ(each.reply.status, wire::Status::kCancelled);
}

TEST_P(BlockingCalls, AStoppedPipelineTakesNoLockAndDropsNoRelease) {
  std::vector<client::Operation> operations(Client::kCallsAtOnce + 1);
  std::vector<client::Completion> answers(operations.size());
  for (std::size_t i = 0; i < operations.size(); ++i) {
    operations[i].op = wire::Op::kAcquire;
    operations[i].own_hold = true;
    operations[i].wait_ns = 60 * kSecond;
    operations[i].name_lock(0, "halted/" + std::to_string(i));
  }
  const std::stop_source stop;
  stop.request_stop();
  ASSERT_TRUE(client_->call_each(operations, answers, stop.get_token()).ok());
  for (const auto& each : answers) ASSERT_EQ(each.reply.status, wire::Status::kCancelled);

  ASSERT_TRUE(client_->call_each(operations, answers).ok());
  std::vector<client::Operation> releases(operations.size());
  for (std::size_t i = 0; i < releases.size(); ++i) {
    releases[i].op = wire::Op::kRelease;
    releases[i].name = operations[i].name;
    releases[i].token = answers[i].reply.token;
  }
  ASSERT_TRUE(client_->call_each(releases, answers, stop.get_token()).ok());
  ASSERT_TRUE(connect().value()->call_each(operations, answers).ok());
  for (const auto& each : answers) EXPECT_NE(each.lock, nullptr);
}

TEST_P(BlockingCalls, AnotherCallerReceivesOnceTheFirstIsStopped) {
  Lock lock = take("stopped");
  const std::stop_source stop;
  auto first = wait_for("stopped", stop.get_token());
  auto second = wait_for("stopped");
  stop.request_stop();
  EXPECT_EQ(first.get()->status, wire::Status::kCancelled);
  client_->unlock_nowait(lock);
  EXPECT_EQ(second.get()->status, kOk);
}

TEST_P(BlockingCalls, ManyThatAreBegunAtOnceAreAllAnswered) {
  constexpr int kCount = 600;
  const auto left = std::make_shared<std::latch>(kCount);
  const auto released = [left](auto, const Result<client::Completion>& answer) {
    EXPECT_EQ(answer->reply.status, kOk);
    left->count_down();
  };
  client::Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.patience_ns = 60 * kSecond;
  for (int i = 0; i < kCount; ++i) {
    operation.name_lock(0, GetParam() + "/begun/" + std::to_string(i));
    operation.wait_ns = i % 7 == 0 ? operation.patience_ns : 0;
    client_->start(operation,
                   [this, released, release = operation](auto, const auto& answer) mutable {
                     EXPECT_EQ(answer->reply.status, kOk);
                     release.op = wire::Op::kRelease;
                     release.wait_ns = 0;
                     release.token = answer->reply.token;
                     client_->start(release, released);
                   });
  }
  left->wait();
}

TEST_P(BlockingCalls, CallbacksRunOnOneThreadWhoeverReceives) {
  const auto called_on = [this] {
    const auto thread = std::make_shared<std::promise<std::thread::id>>();
    client::Operation operation;
    operation.op = wire::Op::kTime;
    auto told = thread->get_future();
    client_->start(operation,
                   [thread](auto, const auto&) { thread->set_value(std::this_thread::get_id()); });
    return told.get();
  };
  const std::thread::id own = called_on();
  Lock lock = take("called");
  [[maybe_unused]] const auto waiting = wait_for("called");
  EXPECT_EQ(called_on(), own);
  EXPECT_NE(own, std::this_thread::get_id());
  client_->unlock_nowait(lock);
}

// UDP with faults that a test switches on.
class FaultyTransport final : public client::Transport {
 public:
  [[nodiscard]] std::vector<Endpoint> servers() const override { return udp_->servers(); }
  Status send(const Endpoint& to, std::span<const std::uint8_t> bytes) override {
    return cut_off ? done() : udp_->send(to, bytes);
  }
  Result<std::size_t> receive(std::span<std::uint8_t> buffer, Nanoseconds timeout_ns,
                              Endpoint& from) override {
    if (timeout_ns > 0 && !held_up.exchange(true)) go_on.wait(false);
    return udp_->receive(buffer, timeout_ns, from);
  }
  void wake() override { udp_->wake(); }
  client::DatagramWatch* watch() override { return udp_->watch(); }
  void wait_for_bit(std::atomic<std::uint32_t>& word, std::uint32_t bit) override {
    Transport::wait_for_bit(word, bit);
    if (!woken.exchange(true)) woken_goes_on.wait(false);
  }

  std::atomic<bool> cut_off = false;
  // The first receiver that waits is held up until `go_on`, as by a signal handler or a debugger.
  std::atomic<bool> held_up = false;
  std::atomic<bool> go_on = false;
  // The same for the first caller that another one wakes.
  std::atomic<bool> woken = false;
  std::atomic<bool> woken_goes_on = true;

 private:
  std::unique_ptr<UdpTransport> udp_ = UdpTransport::open(client_environment()->server).value();
};

TEST(BlockingCall, ThatIsHeldUpWhileItReceivesHoldsUpNoOther) {
  auto owned = std::make_unique<FaultyTransport>();
  FaultyTransport& transport = *owned;
  const auto client =
      Client::connect(patient_options(), std::move(owned), std::make_unique<SystemClock>()).value();
  const std::jthread first([&] {
    while (!transport.held_up) EXPECT_TRUE(client->time().ok());
  });
  while (!transport.held_up) std::this_thread::yield();
  EXPECT_TRUE(client->time().ok());
  transport.go_on = true;
  transport.go_on.notify_one();
}

long sleeps_of_process() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_nvcsw;
}

// A thread that expected calls after each answer would sleep twenty times for each renewal.
TEST(UnusedClient, SleepsFromOneRenewalToTheNext) {
  ClientOptions options = patient_options();
  options.session.term_ns = kSecond;
  const auto client = connect_udp(client_environment()->server, std::move(options)).value();
  ASSERT_TRUE(client->time().ok());
  std::this_thread::sleep_for(std::chrono::milliseconds(1500));
  const long sleeps = sleeps_of_process();
  const std::uint64_t received = client->counters().received;
  while (client->counters().received < received + 4)
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  EXPECT_LT(sleeps_of_process() - sleeps, 10 * (client->counters().received - received));
}

// The others leave sending and receiving to it.
TEST(BlockingCall, ThatIsHeldUpAsItWakesHoldsUpNoOther) {
  auto owned = std::make_unique<FaultyTransport>();
  FaultyTransport& transport = *owned;
  transport.go_on = true;
  transport.woken_goes_on = false;
  const auto client =
      Client::connect(patient_options(), std::move(owned), std::make_unique<SystemClock>()).value();
  std::array<std::jthread, 3> threads;
  for (std::jthread& each : threads) {
    each = std::jthread([&] {
      while (!transport.woken) EXPECT_TRUE(client->time().ok());
    });
  }
  while (!transport.woken) std::this_thread::yield();
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(client->time().ok());
  transport.woken_goes_on = true;
  transport.woken_goes_on.notify_one();
}

TEST(PipelinedReleases, GoOnInTheBackgroundOnceTheNodeIsSilent) {
  auto owned = std::make_unique<FaultyTransport>();
  FaultyTransport& transport = *owned;
  transport.go_on = true;
  const auto client =
      Client::connect(patient_options(), std::move(owned), std::make_unique<SystemClock>()).value();
  std::vector<client::Operation> operations(2 * Client::kCallsAtOnce);
  std::vector<client::Completion> answers(operations.size());
  for (std::size_t i = 0; i < operations.size(); ++i) {
    operations[i].op = wire::Op::kAcquire;
    operations[i].name_lock(0, "silent/" + std::to_string(i));
    operations[i].patience_ns = 60 * kSecond;
  }
  ASSERT_TRUE(client->call_each(operations, answers).ok());
  for (std::size_t i = 0; i < operations.size(); ++i) {
    operations[i].op = wire::Op::kRelease;
    operations[i].token = answers[i].reply.token;
    operations[i].patience_ns = i < Client::kCallsAtOnce ? kMillisecond : kNever;
  }
  transport.cut_off = true;
  ASSERT_TRUE(client->call_each(operations, answers).ok());
  for (const client::Completion& each : answers)
    EXPECT_EQ(each.verdict, client::Verdict::kUnreachable);
  transport.cut_off = false;
  const auto other = connect().value();
  EXPECT_EQ(other->lock(operations.back().lock_name(), {.wait_ns = 60 * kSecond})->status, kOk);
}

TEST_P(BlockingCalls, ClosingEndsEveryCall) {
  const auto other = connect().value();
  const auto lock = other->lock("closed", {.wait_ns = kNever});
  std::array waiting{wait_for("closed"), wait_for("closed"), wait_for("closed")};
  client_->close();
  for (auto& each : waiting) {
    const Result<LockAnswer> answer = each.get();
    EXPECT_FALSE(answer.ok() && answer->lock);
  }
}

// The sanitizers fail this test if the client reads an operation after its call has returned.
TEST(PipelinedAcquires, MayBeFreedOnceClosingHasEndedTheirCall) {
  auto owned = std::make_unique<FaultyTransport>();
  FaultyTransport& transport = *owned;
  transport.go_on = true;
  const auto client =
      Client::connect(patient_options(), std::move(owned), std::make_unique<SystemClock>()).value();
  const auto other = connect().value();
  const auto taken = other->lock("freed", {.wait_ns = kNever});
  std::vector<client::Completion> answers(2 * Client::kCallsAtOnce);
  auto asked = std::async(std::launch::async, [&] {
    client::Operation wait;
    wait.op = wire::Op::kAcquire;
    wait.wait_ns = kNever;
    wait.name_lock(0, "freed");
    return client->call_each(std::vector(answers.size(), wait), answers);
  });
  while (other->query("freed")->waiters == 0) std::this_thread::yield();
  transport.cut_off = true;
  client->close();
  ASSERT_TRUE(asked.get().ok());
  for (const client::Completion& each : answers) EXPECT_EQ(each.lock, nullptr);
  client->cancel(1);
}

#ifdef COUNTS_ALLOCATIONS
TEST_P(BlockingCalls, LockAndUnlockDoNotAllocateAfterTheFirst) {
  const auto pair = [this] {
    Lock lock = take("a name that no string has room for in itself");
    EXPECT_EQ(client_->unlock(lock).value(), kOk);
  };
  pair();
  ASSERT_GT(std::exchange(allocations, 0), 0U);
  for (int i = 0; i < 200; ++i) pair();
  EXPECT_EQ(allocations, 0U);
}
#endif

INSTANTIATE_TEST_SUITE_P(Over, BlockingCalls,
                         ::testing::Values("udp", "all_slots", "spinning", "port", "without_watch"),
                         [](const auto& each) { return each.param; });

}  // namespace
}  // namespace driftlock
