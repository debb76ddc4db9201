// driftlock.hpp as an installed program sees it, against the node that the environment names.
#include <gtest/gtest.h>
#include <poll.h>

#include <driftlock.hpp>
#include <future>
#include <optional>
#include <set>
#include <shared_mutex>
#include <thread>

namespace {

using namespace std::chrono_literals;
using driftlock::errc;
using driftlock::held_lock;
using driftlock::lock_mode;
using driftlock::no_wait;

struct Api : testing::Test {
  std::error_code try_lock(std::string_view name, lock_mode mode = lock_mode::exclusive) const {
    std::error_code outcome;
    const held_lock lock = other.lock(name, {mode, no_wait}, outcome);
    return outcome;
  }
  driftlock::connection service = driftlock::connect();
  driftlock::connection other = driftlock::connect();
  std::error_code error;
};

bool throws(std::string_view cause, const std::function<void()>& call) {
  try {
    call();
  } catch (const std::system_error& error) {
    return std::string_view(error.what()).find(cause) != std::string_view::npos;
  }
  return false;
}

template <class Result>
concept CanLead = requires(driftlock::connection service, Result (*work)(const held_lock&)) {
  service.lead("", {}, work);
};
static_assert(CanLead<void> && !CanLead<std::future<void>>, "a future would outlive its lock");

TEST_F(Api, ScopedLocksInEitherOrderExcludeThreads) {
  driftlock::mutex a(service, "a");
  driftlock::mutex b(other, "b");
  std::vector<std::uint64_t> tokens;
  const auto work = [&](driftlock::mutex* first, driftlock::mutex* second) {
    for (int i = 0; i < 50; ++i) {
      const std::scoped_lock both(*first, *second);
      tokens.push_back(a.token());
      EXPECT_EQ(try_lock("a"), errc::busy);
    }
  };
  std::thread thread(work, &a, &b);
  work(&b, &a);
  thread.join();
  ASSERT_EQ(tokens.size(), 100U);
  for (std::size_t i = 1; i < tokens.size(); ++i) EXPECT_LT(tokens[i - 1], tokens[i]);
}

TEST_F(Api, AHigherPriorityGetsTheItemOfALowerOne) {
  std::optional<held_lock> low = service.lock("gpus", {.any_of = {"gpu9", "gpu10"}});
  const held_lock high = service.lock("gpus", {.priority = 9, .any_of = {"gpu9", "gpu10"}});
  const std::string item = low->item();
  EXPECT_EQ((std::set{item, high.item()}), (std::set<std::string>{"gpu9", "gpu10"}));
  std::jthread waiter([&] {
    EXPECT_EQ(other.lock("gpus", {.priority = 5, .ask_to_yield = true, .any_of = {"gpu9", "gpu10"}})
                  .item(),
              item);
  });
  while (!low->should_step_down()) std::this_thread::sleep_for(10ms);
  EXPECT_FALSE(high.should_step_down());
  low.reset();
  EXPECT_TRUE(
      throws("comma", [&] { static_cast<void>(service.lock("gpus", {.any_of = {"a,b"}})); }));
}

TEST_F(Api, AKeptLockOutlivesItsConnection) {
  std::string handle;
  {
    const held_lock lock = driftlock::connect().lock("kept/a", {.hold_min = 1h});
    lock.set_value("why");
    EXPECT_TRUE(throws("1024", [&] { lock.set_value(std::string(1025, 'x')); }));
    handle = lock.keep(1s);
  }
  EXPECT_EQ(try_lock("kept/a"), errc::busy);
  EXPECT_EQ(other.query("kept/a").value, "why");
  EXPECT_TRUE(other.list("kept/").at(0).is_kept);
  EXPECT_TRUE(other.extend_kept(handle, 2h));
  EXPECT_TRUE(other.release_kept(handle));
  EXPECT_FALSE(other.release_kept(handle));
  EXPECT_FALSE(try_lock("kept/a"));
}

TEST_F(Api, ALeastHoldIsStoredBeforeTheCallback) {
  std::atomic<bool> is_done = false;
  service.async_lock("least", {.hold_min = 1h}, [&](std::error_code outcome, held_lock) {
    EXPECT_FALSE(outcome);
    is_done = true;
  });
  while (!is_done) std::this_thread::yield();
  EXPECT_TRUE(other.query("least").is_kept);
}

TEST_F(Api, AStopEndsAnElectionAfterItsLeader) {
  std::stop_source resign;
  const auto work = [&](const held_lock& lock) {
    resign.request_stop();
    EXPECT_FALSE(lock.held());
    lock.set_value("still mine");
    EXPECT_EQ(try_lock("office"), errc::busy);
  };
  EXPECT_EQ(service.lead("office", {.stop = resign.get_token()}, work), errc::cancelled);
  EXPECT_FALSE(service.lead("office", {}, [](const held_lock& lock) { EXPECT_TRUE(lock.held()); }));
}

TEST_F(Api, AClosedConnectionCallsBackOnce) {
  int errors = 0;
  service.close();
  service.async_lock("late", {},
                     [&](std::error_code outcome, held_lock) { errors += outcome ? 1 : 0; });
  EXPECT_EQ(errors, 1);
}

// The C library gives a new thread the stack, and so the id, of the one that was just joined.
TEST_F(Api, ALaterThreadHasNoneOfAFinishedThreadsGrants) {
  driftlock::mutex table(service, "table");
  std::thread([&] { table.lock(); }).join();
  std::thread([&] {
    EXPECT_FALSE(table.held());
    EXPECT_EQ(table.token(), 0U);
  }).join();
  table.unlock();
  EXPECT_FALSE(try_lock("table"));
}

TEST_F(Api, InCOnlyTheHoldingThreadTakesItsLockAgain) {
  const auto take = [&](driftlock_lock** lock) {
    return driftlock_acquire(service.native_handle(), "table", 5, nullptr, lock);
  };
  driftlock_lock* first = nullptr;
  driftlock_lock* again = nullptr;
  driftlock_lock* later = nullptr;
  std::thread([&] {
    EXPECT_EQ(take(&first), DRIFTLOCK_OK);
    EXPECT_EQ(take(&again), DRIFTLOCK_OK);
  }).join();
  std::thread([&] { EXPECT_EQ(take(&later), DRIFTLOCK_BUSY); }).join();
  for (driftlock_lock* each : {first, again, later}) driftlock_release(each);
  EXPECT_FALSE(try_lock("table"));
}

TEST_F(Api, DeadlinesAndReaders) {
  static_assert(driftlock::wait_time(std::chrono::hours::max()).ns == DRIFTLOCK_FOREVER);
  static_assert(driftlock::wait_time(-1s).ns == 0 && driftlock::wait_time(0.5s).ns == 500'000'000);
  driftlock::mutex table(service, "table");
  std::shared_lock reader(table);
  EXPECT_TRUE(table.held());
  EXPECT_FALSE(try_lock("table", lock_mode::shared));
  EXPECT_FALSE(std::unique_lock(table, 10ms));
  EXPECT_FALSE(std::unique_lock(table, std::chrono::system_clock::now() + 10ms));
  reader.unlock();
  EXPECT_FALSE(table.held());
  EXPECT_TRUE(std::unique_lock(table, std::chrono::steady_clock::time_point::max()));
}

TEST_F(Api, ASemaphoreCountsEachPermit) {
  driftlock::counting_semaphore pool(service, "pool", 2);
  pool.acquire();
  EXPECT_TRUE(pool.try_acquire());
  EXPECT_FALSE(pool.try_acquire_for(10ms));
  pool.release();
  EXPECT_TRUE(pool.held());
  EXPECT_TRUE(pool.try_acquire());
}

TEST_F(Api, AGroupIsAllOrNothingAndItsLocksConvert) {
  held_lock reader = other.lock("y", {lock_mode::shared});
  EXPECT_TRUE(service.lock_all({{"x"}, {"y"}}, no_wait, error).empty());
  EXPECT_EQ(error, errc::busy);
  EXPECT_FALSE(try_lock("x"));
  auto locks = service.lock_all({{"x"}, {"y", lock_mode::shared}});
  const std::uint64_t token = locks[1].token();
  locks[1].convert(lock_mode::exclusive, 10ms, error);
  EXPECT_EQ(error, errc::timeout);
  EXPECT_FALSE(reader.unlock());
  locks[1].convert(lock_mode::exclusive);
  EXPECT_GT(locks[1].token(), token);
  EXPECT_EQ(try_lock("y", lock_mode::shared), errc::busy);
  locks[0].convert(lock_mode::shared);
  EXPECT_FALSE(try_lock("x", lock_mode::shared));
  locks.clear();
  EXPECT_FALSE(try_lock("x") || try_lock("y"));
}

TEST_F(Api, PipelinedLocksHaveOutcomesOfTheirOwn) {
  service = driftlock::connect({.slots = 64});
  held_lock theirs = other.lock("each/77");
  std::vector<std::string> names(200);
  std::vector<driftlock::group_member> wanted(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    names[i] = "each/" + std::to_string(i) + std::string(i == 3 ? 100 : 0, 'x');
    wanted[i].name = names[i];
  }
  std::vector<std::error_code> errors;
  std::vector<held_lock> locks = service.try_lock_each(wanted, errors);
  for (std::size_t i = 0; i < names.size(); ++i) {
    EXPECT_EQ(errors[i], i == 77 ? errc::busy : std::error_code());
    EXPECT_EQ(locks[i].held(), i != 77);
    EXPECT_EQ(try_lock(names[i]), errc::busy);
  }
  locks.push_back(std::move(theirs));  // of another connection
  EXPECT_FALSE(driftlock::unlock_each(locks));
  for (const std::string& name : names) EXPECT_FALSE(try_lock(name));
}

TEST_F(Api, OneBadNameKeepsAllPipelinedLocksFromBeingAskedFor) {
  std::vector<std::error_code> errors;
  const auto locks = service.try_lock_each({{"good"}, {""}}, errors);
  EXPECT_EQ(errors, std::vector<std::error_code>(2, errc::invalid));
  EXPECT_TRUE(std::string_view(driftlock_last_error()).starts_with("members[1]: "));
  EXPECT_FALSE(try_lock("good"));
  EXPECT_TRUE(service.try_lock_each({}, errors).empty());
  EXPECT_TRUE(throws("2 to 255", [&] { service = driftlock::connect({.slots = 256}); }));
}

TEST_F(Api, AReleaseNeedNotWait) {
  held_lock lock = service.lock("quick");
  const std::uint64_t token = lock.token();
  lock.unlock_nowait();
  EXPECT_FALSE(lock);
  EXPECT_GT(other.lock("quick", {.wait = 60s}).token(), token);
}

TEST_F(Api, AStopTokenEndsAWait) {
  const held_lock held = other.lock("stop");
  std::jthread([&](std::stop_token stop) {
    EXPECT_FALSE(service.lock("stop", {.stop = std::move(stop)}, error));
  }).request_stop();
  EXPECT_EQ(error, errc::cancelled);
}

struct CApi : Api {
  CApi() { EXPECT_EQ(driftlock_connect(nullptr, &client), DRIFTLOCK_OK); }
  ~CApi() override { driftlock_disconnect(client); }
  int acquire(std::string_view name, driftlock_lock** lock, int exclude_own = 1) const {
    driftlock_lock_options options{};
    options.size = sizeof(options);
    options.wait_ns = DRIFTLOCK_FOREVER;
    options.exclude_own = exclude_own;
    return driftlock_acquire(client, name.data(), name.size(), &options, lock);
  }
  int watch(std::string_view name) const {
    return driftlock_watch(
        client, name.data(), name.size(), [](void*, const driftlock_holder*) { return 1; },
        nullptr);
  }
  static int release(driftlock_lock* lock) {
    auto* const outcome = new std::promise<int>;
    std::future<int> told = outcome->get_future();
    const auto tell = [](void* user, int answer) {
      std::unique_ptr<std::promise<int>>(static_cast<std::promise<int>*>(user))->set_value(answer);
    };
    driftlock_release_then(lock, tell, outcome);
    return told.get();
  }
  void await_waiter(std::string_view name) const {
    while (other.query(name).waiters == 0) std::this_thread::sleep_for(1ms);
  }
  driftlock_client* client = nullptr;
};

TEST_F(CApi, AStopEndsTheWaitsOfItsThread) {
  const held_lock held = other.lock("stopped");
  driftlock_stop* const stop = driftlock_stop_new();
  std::thread waiter([&] {
    driftlock_stop_use(stop);
    driftlock_lock* lock = nullptr;
    EXPECT_EQ(acquire("stopped", &lock), DRIFTLOCK_CANCELLED);
    const driftlock_group_member member{"stopped", 7, DRIFTLOCK_EXCLUSIVE};
    EXPECT_EQ(driftlock_acquire_group(client, &member, 1, DRIFTLOCK_FOREVER, &lock),
              DRIFTLOCK_CANCELLED);
    EXPECT_EQ(watch("stopped"), DRIFTLOCK_OK);
  });
  await_waiter("stopped");
  driftlock_stop_request(stop);
  waiter.join();
  driftlock_stop_free(stop);
}

TEST_F(CApi, AReleaseTellsItsOutcome) {
  driftlock_lock* lock = nullptr;
  ASSERT_EQ(acquire("told", &lock), DRIFTLOCK_OK);
  EXPECT_EQ(release(lock), DRIFTLOCK_OK);
  EXPECT_FALSE(try_lock("told"));
  EXPECT_EQ(release(nullptr), DRIFTLOCK_NOT_HELD);
  ASSERT_EQ(acquire("told", &lock, 0), DRIFTLOCK_OK);
  EXPECT_EQ(release(lock), DRIFTLOCK_INVALID);
  EXPECT_EQ(driftlock_release(lock), DRIFTLOCK_OK);
}

TEST_F(CApi, ACloseEndsTheCallsOfOtherThreadsAndLeavesTheirLocks) {
  driftlock_lock* lock = nullptr;
  ASSERT_EQ(acquire("closed", &lock), DRIFTLOCK_OK);
  const std::jthread watcher([&] { watch("closed"); });
  const std::jthread waiter([&] {
    driftlock_lock* second = nullptr;
    EXPECT_NE(acquire("closed", &second), DRIFTLOCK_OK);
  });
  await_waiter("closed");
  EXPECT_EQ(driftlock_close(client), DRIFTLOCK_OK);
  EXPECT_EQ(driftlock_close(client), DRIFTLOCK_OK);
  EXPECT_EQ(driftlock_still_held(lock), 0);
  EXPECT_EQ(try_lock("closed"), errc::busy);
  EXPECT_EQ(release(lock), DRIFTLOCK_OK);
  EXPECT_TRUE(other.lock("closed", {.wait = 60s}));
}

TEST_F(Api, ACallbackCannotBlockAndMayOwnItsConnection) {
  held_lock held = other.lock("callback");
  const auto called = std::make_shared<std::promise<std::error_code>>();
  service.async_lock("callback", {},
                     [called, own = service](std::error_code outcome, held_lock lock) {
                       EXPECT_TRUE(lock.held());
                       EXPECT_FALSE(own.lock("inner", {}, outcome));
                       called->set_value(outcome);
                     });
  service = {};
  EXPECT_FALSE(held.unlock());
  EXPECT_EQ(called->get_future().get(), errc::invalid);
  EXPECT_TRUE(other.lock("callback").held());
}

struct Task {
  struct promise_type {
    Task get_return_object() { return {ended.get_future()}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() { ended.set_value(); }
    void unhandled_exception() { ended.set_exception(std::current_exception()); }
    std::promise<void> ended{};
  };
  std::future<void> ended;
};

Task take_in_turn(const driftlock::connection& service, const driftlock::executor& post) {
  const held_lock first = co_await service.async_lock("first");
  EXPECT_TRUE(first.held());
  std::error_code error;
  const driftlock::lock_options only_try{.wait = no_wait};
  const held_lock again =
      co_await service.async_lock("first", only_try).error_to(error).resume_on(post);
  EXPECT_EQ(error, errc::busy);
  EXPECT_EQ(driftlock_in_callback(service.native_handle()), 0);
  co_await service.async_lock("");
}

TEST_F(Api, ACoroutineResumesWhereItAsksTo) {
  const auto posted = std::make_shared<std::promise<std::function<void()>>>();
  const driftlock::executor post = [posted](const auto& resume) { posted->set_value(resume); };
  Task task = take_in_turn(service, post);
  posted->get_future().get()();
  EXPECT_TRUE(throws("needs a name", [&] { task.ended.get(); }));
  EXPECT_FALSE(try_lock("first"));
}

TEST_F(Api, ErrorsNameTheirCause) {
  EXPECT_TRUE(
      throws("absent.key", [&] { service = driftlock::connect("127.0.0.1:4780", "absent.key"); }));
  EXPECT_TRUE(throws("twice", [&] { std::ignore = service.lock_all({{"x"}, {"x"}}); }));
  EXPECT_TRUE(throws("1 to 16", [&] { std::ignore = service.lock_all({}); }));
  EXPECT_TRUE(throws("permits",
                     [&] { std::ignore = service.lock("s", {.permits = 3, .permits_max = 2}); }));
  service = driftlock::connect({.server = "127.0.0.1:1", .timeout = 10ms}, error);
  EXPECT_EQ(error, errc::no_answer);
  EXPECT_TRUE(throws("not connected", [&] { std::ignore = service.lock("x"); }));
}

struct LoopGrant {
  std::promise<std::thread::id> thread;
  std::future<std::thread::id> called = thread.get_future();

  explicit LoopGrant(driftlock_client* client) {
    driftlock_lock_options options{};
    options.size = sizeof(options);
    options.wait_ns = DRIFTLOCK_FOREVER;
    options.exclude_own = 1;
    const auto on_grant = [](void* user, std::uint64_t, int outcome, driftlock_lock* lock) {
      EXPECT_EQ(outcome, DRIFTLOCK_OK);
      driftlock_release_start(lock);
      auto own = std::move(static_cast<LoopGrant*>(user)->thread);
      own.set_value(std::this_thread::get_id());
    };
    driftlock_acquire_start(client, "loop", 4, &options, on_grant, this);
  }
};

TEST_F(Api, ALoopGetsItsCallbacksAndTheLibraryStepsInIfItStops) {
  driftlock_client* const client = service.native_handle();
  pollfd watched{driftlock_loop_enter(client), POLLIN, 0};
  for (std::thread::id caller; caller != std::this_thread::get_id();) {
    LoopGrant grant(client);
    while (grant.called.wait_for(0s) != std::future_status::ready) {
      if (poll(&watched, 1, 1) != 1) continue;
      ASSERT_EQ(driftlock_loop_receive(client), 1);
      driftlock_loop_send(client);
    }
    caller = grant.called.get();
  }
  ASSERT_EQ(driftlock_loop_receive(client), 1);  // and it never sends
  EXPECT_NE(LoopGrant(client).called.get(), std::this_thread::get_id());
  driftlock_work_abandon(client);  // the last release may be under way
  driftlock_close(client);
  EXPECT_EQ(driftlock_loop_receive(client), 0);
}

// Until api_test.py, which reads the node's counters, takes the lock "enough".
TEST_F(Api, EarlyGrants) {
  std::promise<driftlock::session_event> first;
  std::once_flag once;
  const auto early = driftlock::connect({.early_grants = true, .on_event = [&](auto event) {
                                           std::call_once(once, [&] { first.set_value(event); });
                                         }});
  EXPECT_EQ(first.get_future().get(), driftlock::session_event::opened);
  for (std::uint64_t last = 0; !try_lock("enough"); std::this_thread::sleep_for(5ms)) {
    const held_lock lock = early.lock("steady");
    EXPECT_LT(std::exchange(last, lock.token()), lock.token());
  }
}

}  // namespace
