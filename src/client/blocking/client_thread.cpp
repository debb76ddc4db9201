// The client's own thread: it calls back, and sends and receives while no caller does.
#include <utility>
#include <vector>

#include "src/client/blocking/client.hpp"

namespace driftlock {
namespace {

constexpr Nanoseconds kSleepMax = kSecond;
// For this time after an answer, the I/O thread wakes more often than a request is repeated. So a
// caller that starts an operation need not wake it.
constexpr Nanoseconds kBusyNs = 100 * kMillisecond;
// If the program has had no operation for this time, answers to renewals do not count for that.
constexpr Nanoseconds kUnusedNs = kSecond;

}  // namespace

void Client::stop() {
  {
    Held held(mutex_);
    stopping_ = true;
    wake_thread();
    transport_->wake();
    callers_.wake_all();
    callers_.notify(held);
    changed_.wait(held, [this] { return !callers_.any_of_another_thread(); });
  }
  const std::lock_guard alone(joining_);
  if (thread_.joinable()) thread_.join();
  if (options_.agent != nullptr) options_.agent->withdraw();
}

void Client::wake_thread() {
  if (std::exchange(sleeping_until_ns_, kLongAgo) == kLongAgo) return;
  if (watch_ != nullptr) return watch_->wake();
  transport_->wake();
}

void Client::run() {
  Held held(mutex_);
  while (!stopping_) {
    client::LocalTime now = clock_->read();
    // Even if a caller is receiving, since it may be stuck in a signal handler.
    const bool is_drained = drain(held, now);
    if (now.local_ns >= core_.search_at()) {
      transport_->resolve_again();
      const std::vector<Endpoint> servers = transport_->servers();
      core_.search(servers, now);
      check_services(servers, now);
    }
    if (options_.agent != nullptr) options_.agent->check();
    serve_work(now);
    event_loop_.gathers = false;  // the loop may be blocked
    pump(held, now);
    call_back(held);
    if (is_drained && !stopping_ && to_call_back_.empty() && to_tell_.empty() &&
        !core_.has_completion())
      sleep(held);
  }
  hand_out(held);
  call_back(held);
}

// Receives several answers, so that the operations that follow them share datagrams. If operations
// wait for request slots, it stops at about one part of a pipeline: the node then works on the next
// part while this thread reads the other answers. Returns whether the socket is empty.
bool Client::drain(Held& held, client::LocalTime& now) {
  constexpr int kReceivesMax = 64;
  for (int count = 0; count < kReceivesMax; ++count) {
    if (!receive(held, 0, now)) return true;
    if (core_.has_deferred() && 2 * core_.completions_collected() > pipeline().part) break;
  }
  return false;
}

// For how long after a call a push may wait in the socket. Waking this thread costs as much as a
// call.
Nanoseconds Client::unwatched_max_ns() const {
  constexpr Nanoseconds kInLoopNs = 25 * kMillisecond;
  const Nanoseconds usual_ns = options_.session.retry_min_ns / 2;
  if (!loop_.is_running() || callers_.count() > 1) return usual_ns;
  return std::max(usual_ns, std::min(kInLoopNs, core_.primary().term_ns() / 100));
}

void Client::sleep(Held& held) {
  client::LocalTime now = clock_->read();
  const std::optional<client::OperationId> finished = core_.finished_through();
  if (std::exchange(finished_through_, finished) != finished || !finished)
    used_at_ns_ = now.local_ns;
  const bool busy = now.local_ns - heard_at_ns_ < kBusyNs && now.local_ns - used_at_ns_ < kUnusedNs;
  const Nanoseconds longest = busy ? options_.session.retry_min_ns / 2 : kSleepMax;
  Nanoseconds due_ns = std::min(wake_at(), now.local_ns + longest);
  // The caller of a loop runs the timers, and wakes this thread if it leaves one behind.
  if (receiving_ && busy && loop_.is_running()) due_ns = now.local_ns + unwatched_max_ns();
  sleeping_until_ns_ = std::min({due_ns, core_.search_at(), work_.wake_at()});
  const Nanoseconds timeout_ns = std::max(sleeping_until_ns_, now.local_ns) - now.local_ns;
  if (watch_ == nullptr) {
    receive(held, timeout_ns, now);
  } else {
    // Between two parts, a pipeline is about to receive again.
    if (!receiving_ && !callers_.is_one_pipeline()) mute(false);
    held.unlock();
    watch_->wait(timeout_ns);
    held.lock();
  }
  sleeping_until_ns_ = kLongAgo;
}

// Callbacks run without the mutex, so that they may start further operations.
void Client::call_back(Held& held) {
  if (to_call_back_.empty() && to_tell_.empty()) return;
  calling_back_.swap(to_call_back_);
  const std::vector<client::Event> events = std::exchange(to_tell_, {});
  held.unlock();
  for (const client::Event& each : events) options_.on_event(each);
  for (Completed& each : calling_back_) {
    if (each.callback) each.callback(each.id, std::move(each.answer));
  }
  calling_back_.clear();  // a callback may own a Lock
  held.lock();
  if (!stopping_) pump(held, clock_->read());
}

}  // namespace driftlock
