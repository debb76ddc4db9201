// Acquire and release by the C API, beside hiredis. ../interfaces.py has the protocol.
// usage: bench_interface blocking|async
#include <hiredis/hiredis.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "src/api/driftlock.h"

namespace {

using Clock = std::chrono::steady_clock;

constexpr driftlock_lock_options kExclusive = [] {
  driftlock_lock_options options{};
  options.size = sizeof(options);
  options.wait_ns = DRIFTLOCK_FOREVER;
  options.exclude_own = 1;
  return options;
}();

void expect(bool is_met) {
  if (is_met) return;
  std::cerr << "a request has failed: " << driftlock_last_error() << '\n';
  std::abort();
}

struct PairsWorker {
  // False if the round is over.
  bool next_name() {
    static std::atomic<std::uint64_t> number = 0;
    static const std::string prefix = std::to_string(getpid()) + "/";
    if (Clock::now() >= end) {
      ended.count_down();
      return false;
    }
    if (has_new_names) name = prefix + std::to_string(++number);
    ++pairs;
    return true;
  }

  void in_redis() {
    const std::unique_ptr<redisContext, void (*)(redisContext*)> redis(
        redisConnect("127.0.0.1", 6379), redisFree);
    const auto expect_reply = [](void* reply, int type) {
      expect(reply != nullptr && static_cast<redisReply*>(reply)->type == type);
      freeReplyObject(reply);
    };
    const char* const unlock = std::getenv("UNLOCK_SCRIPT");
    while (next_name()) {
      expect_reply(redisCommand(redis.get(), "SET %s %d NX PX 30000", name.c_str(), pairs),
                   REDIS_REPLY_STATUS);
      expect_reply(redisCommand(redis.get(), "EVALSHA %s 1 %s %d", unlock, name.c_str(), pairs),
                   REDIS_REPLY_INTEGER);
    }
  }

  void blocking() {
    for (driftlock_lock* lock = nullptr; next_name();) {
      expect(driftlock_acquire(client, name.data(), name.size(), &kExclusive, &lock) == 0);
      expect(driftlock_release(lock) == 0);
    }
  }

  static void on_release(void* user, int outcome) {
    PairsWorker& self = *static_cast<PairsWorker*>(user);
    expect(outcome == DRIFTLOCK_OK);
    if (!self.next_name()) return;
    driftlock_acquire_start(self.client, self.name.data(), self.name.size(), &kExclusive, on_grant,
                            user);
  }

  static void on_grant(void* user, std::uint64_t /*operation*/, int outcome, driftlock_lock* lock) {
    expect(outcome == DRIFTLOCK_OK);
    driftlock_release_then(lock, on_release, user);
  }

  driftlock_client* client;
  std::string name;
  bool has_new_names;
  Clock::time_point end;
  std::latch& ended;
  int pairs = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const bool is_async = argc > 1 && std::string(argv[1]) == "async";
  driftlock_client* client = nullptr;
  expect(driftlock_connect(nullptr, &client) == DRIFTLOCK_OK);
  std::string service;
  std::string names;
  int count = 0;
  for (double seconds = 0; std::cin >> service >> count >> names >> seconds;) {
    const Clock::time_point began = Clock::now();
    const auto end = began + std::chrono::microseconds(static_cast<std::int64_t>(1e6 * seconds));
    std::latch ended(count);
    std::deque<PairsWorker> workers;
    std::vector<std::jthread> threads;
    for (int i = 0; i < count; ++i) {
      PairsWorker* const worker =
          &workers.emplace_back(client, "worker/" + std::to_string(i), names == "new", end, ended);
      if (service == "redis") {
        threads.emplace_back([worker] { worker->in_redis(); });
      } else if (is_async) {
        PairsWorker::on_release(worker, DRIFTLOCK_OK);
      } else {
        threads.emplace_back([worker] { worker->blocking(); });
      }
    }
    ended.wait();
    double pairs = 0;
    for (const PairsWorker& worker : workers) pairs += worker.pairs;
    std::cout << pairs / std::chrono::duration<double>(Clock::now() - began).count() << '\n'
              << std::flush;
  }
  driftlock_disconnect(client);
}
