// Client: sending and receiving, by whichever thread is there.
//
// Invariant: some thread is responsible for unsent operations, the socket and the timers: a caller
// that is about to wake, else the receiving caller, else the client's thread. A thread that leaves
// calls pass_on().
#include <array>

#include "src/client/blocking/client.hpp"

namespace driftlock {

// Sends what is due, without the mutex: the answer may be there before send() returns.
void Client::pump(Held& held, client::LocalTime now) {
  std::array<std::uint8_t, wire::kDatagramBytesMax> bytes;
  std::size_t count = 0;
  for (Endpoint to;; now = clock_->read()) {
    unsent_ = 0;
    const std::size_t length = core_.next_datagram(now, bytes, to);
    if (length == 0) break;
    held.unlock();
    const Status sent = transport_->send(to, {bytes.data(), length});
    held.lock();
    if (!sent.ok()) transport_error_ = sent.error().message;
    // Stop here, or this thread would keep sending other threads' new requests one by one.
    if (++count >= core_.sessions() && is_gathering()) {
      ++unsent_;
      break;
    }
  }
  hand_out(held);
}

// Answers go to their callers; callbacks and events are left for the client's thread.
void Client::hand_out(Held& held) {
  leave_will();  // before the program has a lock of a new session
  core_.take_completions([this](Completion& completion) {
    // The program that cancelled holds nothing, whether the node has heard it yet or not.
    if (completion.reply.status == wire::Status::kCancelled)
      completion.verdict = client::Verdict::kAnswered;
    if (client::Caller* caller = callers_.of(completion.id)) {
      caller->answers[completion.id - caller->first] = std::move(completion);
      if (--caller->missing != 0) return;
      if (caller->state == client::Caller::State::kReceiving) transport_->wake();
      callers_.wake(*caller);
    } else if (callbacks_.contains(completion.id)) {
      to_call_back_.push_back(std::move(completion));
    }
  });
  client::Event event;
  while (core_.next_event(event)) {
    if (event.kind == client::EventKind::kNodeHint) hint_ = event.status;
    if (options_.on_event) to_tell_.push_back(event);
  }
  if (!to_call_back_.empty() || !to_tell_.empty()) wake_thread();
  changed_.notify_all();
  callers_.notify(held);
}

// Receives one datagram and sets `now`. False if none came.
bool Client::receive(Held& held, Nanoseconds timeout_ns, client::LocalTime& now, int tries) {
  std::array<std::uint8_t, wire::kDatagramBytesMax + 64> buffer;
  Endpoint from;
  unwatched_ = 0;
  held.unlock();
  Result<std::size_t> received = transport_->receive(buffer, timeout_ns, from);
  while (--tries > 0 && received.ok() && received.value() == 0)
    received = transport_->receive(buffer, timeout_ns, from);
  held.lock();
  now = clock_->read();
  if (!received.ok()) transport_error_ = received.error().message;
  if (!received.ok() || received.value() == 0) return false;
  transport_error_.clear();
  core_.receive(from, {buffer.data(), received.value()}, now);
  heard_at_ns_ = now.local_ns;
  return true;
}

void Client::pass_on(Held& held) {
  if (stopping_) return;
  while (unsent_ != 0 && !callers_.any_waking()) pump(held, clock_->read());
  if (callers_.any_waking()) return;
  if (watch_ != nullptr && !receiving_) {
    if (callers_.wake_newest()) return callers_.notify(held);
    // In a loop of calls, the next caller receives soon. So the answer to a release need not wake
    // the client's thread, if that wakes soon anyway and nothing urgent can arrive.
    constexpr std::size_t kUnwatchedMax = 4;
    const bool can_wait = callbacks_.empty() && !core_.expects_early_pushes() &&
                          unwatched_ <= kUnwatchedMax &&
                          sleeping_until_ns_ <= heard_at_ns_ + options_.session.retry_min_ns / 2;
    if (!can_wait) mute(false);
  }
  keep_timers();
}

void Client::leave_will() {
  if (options_.agent == nullptr) return;
  const std::uint64_t version = core_.will_version();
  if (std::exchange(will_version_, version) == version) return;
  if (const std::optional<Will> will = core_.will(); will && !will->nodes.empty())
    options_.agent->leave(*will);
}

void Client::keep_timers() {
  if (sleeping_until_ns_ == kLongAgo) return;
  const bool too_late = core_.wake_at() < std::min(sleeping_until_ns_, receiving_until_ns_) ||
                        core_.search_at() < sleeping_until_ns_;
  if (too_late) wake_thread();
}

void Client::mute(bool muted) {
  if (std::exchange(muted_, muted) != muted) watch_->mute(muted);
}

}  // namespace driftlock
