// ShardThread: the loop that both kinds of shard run, and the thread it runs in. A template over
// the port, as the fast path is; included where it is instantiated. The thread allocates, locks and
// logs nothing once it has begun.
#pragma once

#include <pthread.h>
#include <semaphore.h>

#include <atomic>
#include <chrono>
#include <future>
#include <mutex>
#include <thread>

#include "hw/clock/node_clock.hpp"
#include "hw/os/cpu_binding.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/datapath/backlog.hpp"
#include "src/datapath/fast_path_impl.hpp"
#include "src/node/lcore/shard.hpp"
#include "src/node/lcore/shard_observer.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {

template <Port P>
class ShardThread {
 public:
  // buffers: how many the port has.
  ShardThread(P& port, std::size_t buffers, const ShardParts& parts, std::int64_t cpu)
      : port_(port),
        engine_(parts.engine),
        news_(parts.news),
        clock_(parts.clock),
        observer_(parts.profiles, parts.speculator, parts.refused),
        backlog_(port, backlog_options(buffers)),
        path_(backlog_, clock_, parts.engine, observer_, parts.counters),
        cpu_(cpu) {}
  ~ShardThread() { stop(); }
  ShardThread(const ShardThread&) = delete;
  ShardThread& operator=(const ShardThread&) = delete;

  // `enter` and `leave` run in the thread, before and after the loop; returns what `enter` did.
  // `idle` runs after a poll that found nothing, unless a question is being worked on.
  template <typename Enter, typename Idle, typename Leave>
  [[nodiscard]] Status start(Enter enter, Idle idle, Leave leave) {
    std::promise<Status> entered;
    std::future<Status> result = entered.get_future();
    thread_ = std::thread([=, this, entered = std::move(entered)]() mutable {
      pthread_setname_np(pthread_self(), "shard");
      bind();
      const Status status = enter();
      const bool ok = status.ok();
      entered.set_value(status);
      if (!ok) return;
      while (!stopping_.load(std::memory_order_relaxed)) {
        // The poll after a task sends the pushes that the task has caused.
        const bool was_asked = errand_.is_open();
        const std::size_t received = path_.poll();
        if constexpr (kMakesSystemCalls) tell_news();
        if (received == 0 && !was_asked && !errand_.is_open()) idle();
      }
      leave();
    });
    return result.get();
  }
  void stop() {
    stopping_.store(true, std::memory_order_relaxed);
    if (thread_.joinable()) thread_.join();
  }
  void ask(EngineTask& task) {
    const std::scoped_lock one_at_a_time(ask_mutex_);
    errand_.open(task);
    const bool posted = path_.post(&errand_);
    DRIFTLOCK_ASSERT(posted);  // one asker at a time, with one question
    if constexpr (kMakesSystemCalls) port_.wake();
    errand_.wait();
  }
  [[nodiscard]] bool order(const SessionOrder& order) { return path_.order(order); }
  [[nodiscard]] bool next_outcome(OrderOutcome& outcome) { return path_.next_outcome(outcome); }
  [[nodiscard]] const BacklogCounters& backlog() const { return backlog_.counters(); }
  [[nodiscard]] bool serves_anyone() const { return engine_.gauges().sessions_active.read() != 0; }

 private:
  static constexpr bool kMakesSystemCalls = requires(P & port) { port.wake(); };

  // A full queue is about a millisecond of work over DPDK, and several over a kernel socket. The
  // patience is the time to serve a spike that fills the kernel's buffer; clients have retried by
  // then.
  static BacklogOptions backlog_options(std::size_t buffers) {
    constexpr std::size_t kPlacesMax = 1024;
    constexpr double kPatienceNs = 30 * kMillisecond;
    return {std::min(buffers / 8, kPlacesMax),
            static_cast<std::uint64_t>(kPatienceNs / nominal_ns_per_tick())};
  }

  // A task that says when it is done.
  class Errand final : public EngineTask {
   public:
    Errand() { sem_init(&done_, 0, 0); }
    void open(EngineTask& task) { task_.store(&task, std::memory_order_relaxed); }
    [[nodiscard]] bool is_open() const { return task_.load(std::memory_order_relaxed) != nullptr; }
    [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
      if (!task_.load(std::memory_order_relaxed)->run(engine, now)) return false;
      task_.store(nullptr, std::memory_order_relaxed);
      sem_post(&done_);  // a system call only if the asker sleeps in sem_wait()
      return true;
    }
    void wait() {
      while ((kMakesSystemCalls ? sem_wait(&done_) : sem_trywait(&done_)) != 0)
        std::this_thread::sleep_for(std::chrono::microseconds(200));
    }

   private:
    std::atomic<EngineTask*> task_{nullptr};
    sem_t done_{};
  };

  void tell_news() {
    const std::uint64_t news = news_of(engine_);
    if (news == news_told_ || news_ == nullptr) return;
    const Nanoseconds now_ns = monotonic_ns();
    if (now_ns - rung_at_ns_ < kNewsIntervalNs) return;
    news_told_ = news;
    rung_at_ns_ = now_ns;
    news_->ring();
  }

  void bind() const {
    if (cpu_ < 0 || bind_to_cpu(cpu_)) return;
    log_line(LogLevel::kWarning, "port.cpu is not available; running unbound",
             {{"cpu", std::to_string(cpu_)}});
  }

  P& port_;
  Engine& engine_;
  const Bell* const news_;
  std::uint64_t news_told_ = 0;
  Nanoseconds rung_at_ns_ = 0;
  const NodeClock clock_;
  ShardObserver observer_;
  Backlog<P> backlog_;
  FastPath<Backlog<P>, NodeClock, ShardObserver> path_;
  const std::int64_t cpu_;
  std::atomic<bool> stopping_{false};  // writer: main thread; reader: lcore
  std::mutex ask_mutex_;
  Errand errand_;
  std::thread thread_;
};

}  // namespace driftlock
