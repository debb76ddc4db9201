// Client: an event loop that receives its own answers, which saves two thread wake-ups for each.
//
// Invariant: the client relies on the loop only while its own thread is about to wake anyway. So a
// loop that is blocked or has ended delays nothing by more than half the shortest retry time.
#include "src/client/blocking/client.hpp"

namespace driftlock {

bool Client::relies_on_loop() const {
  return event_loop_.thread == std::this_thread::get_id() && !core_.expects_early_pushes() &&
         sleeping_until_ns_ <= clock_->local_ns() + options_.session.retry_min_ns / 2;
}

// A full datagram leaves at once, so that the node works while the loop does.
bool Client::loop_sends_later() const {
  return event_loop_.gathers && unsent_ < wire::kOpsSentMax && relies_on_loop();
}

void Client::enter_loop() {
  if (!is_ours()) return;
  const Held held(mutex_);
  event_loop_.thread = std::this_thread::get_id();
}

bool Client::receive_in_loop() {
  if (!is_ours()) return false;
  Held held(mutex_);
  if (stopping_) return false;
  client::LocalTime now;
  static_cast<void>(drain(held, now));
  ++unsent_;  // operations that these answers unblock
  collect();
  std::vector<Completed> due;
  due.swap(to_call_back_);
  event_loop_ = {.thread = std::this_thread::get_id(), .gathers = true};
  if (!to_tell_.empty()) wake_thread();
  changed_.notify_all();
  callers_.notify(held);
  held.unlock();
  for (Completed& each : due) {
    if (each.callback) each.callback(each.id, std::move(each.answer));
  }
  return true;
}

void Client::send_in_loop() {
  if (!is_ours()) return;
  Held held(mutex_);
  event_loop_.gathers = false;
  pass_on(held);
}

}  // namespace driftlock
