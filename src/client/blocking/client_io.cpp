// Client: sending and receiving, by whichever thread is there.
//
// Invariant: some thread is responsible for unsent operations, the socket and the timers: a caller
// that is about to wake, else the receiving caller, else the client's thread. A thread that leaves
// calls pass_on().
#include <array>

#include "src/client/blocking/client.hpp"

namespace driftlock {

namespace {

constexpr std::size_t kSegmentBytes = wire::datagram_bytes(wire::kOpsSentMax);

std::size_t first_length_in(std::span<const std::uint8_t> datagrams) {
  if (datagrams.size() < sizeof(wire::Header)) return datagrams.size();
  return std::clamp<std::size_t>(wire::view<wire::Header>(datagrams.data()).length,
                                 sizeof(wire::Header), datagrams.size());
}

Status send_all(client::Transport& transport, const Endpoint& to,
                std::span<const std::uint8_t> datagrams, std::size_t last_bytes) {
  if (last_bytes == datagrams.size()) return transport.send(to, datagrams);
  if (last_bytes <= kSegmentBytes) return transport.send_segments(to, datagrams, kSegmentBytes);
  const Status full =
      transport.send_segments(to, datagrams.first(datagrams.size() - last_bytes), kSegmentBytes);
  return full.ok() ? transport.send(to, datagrams.last(last_bytes)) : full;
}

}  // namespace

// Sends what is due, without the mutex: the answer may be there before send() returns.
void Client::pump(Held& held, client::LocalTime now) {
  std::array<std::uint8_t, client::PipelineShape::kSegmentsMax * wire::kDatagramBytesMax> bytes;
  std::size_t count = 0;
  for (Endpoint to;; now = clock_->read()) {
    unsent_ = 0;
    std::size_t length = services_ == nullptr ? core_.next_datagram(now, bytes, to)
                                              : next_while_checking(now, bytes, to);
    if (length == 0) break;
    std::size_t last = length;
    while (last == kSegmentBytes && length / kSegmentBytes < pipeline().segments()) {
      const std::size_t more = core_.next_segment(now, std::span(bytes).subspan(length), to);
      if (more == 0) break;
      length += last = more;
    }
    burst_.sent((length - last) / kSegmentBytes + 1);
    held.unlock();
    const Status sent = send_all(*transport_, to, {bytes.data(), length}, last);
    held.lock();
    if (!sent.ok()) transport_error_ = sent.error();
    // Stop here, or this thread would keep sending other threads' new requests one by one.
    if (++count >= core_.sessions() && is_gathering()) {
      ++unsent_;
      break;
    }
  }
  hand_out(held);
}

// Answers go to their callers; callbacks and events are queued.
void Client::collect() {
  leave_will();  // before the program has a lock of a new session
  core_.take_completions([this](Completion& completion) {
    // The program that cancelled holds nothing, whether the node has heard it yet or not.
    if (completion.reply.status == wire::Status::kCancelled)
      completion.verdict = client::Verdict::kAnswered;
    if (completion.reply.status == wire::Status::kCancelled && client::is_acquire(completion.op) &&
        core_.admission() == client::AdmissionState::kShut)
      completion.verdict = client::Verdict::kSessionLost;
    if (completion.verdict == client::Verdict::kUnreachable && options_.short_waits_time_out &&
        client::is_acquire(completion.op) && completion.took_ns < options_.patience_ns &&
        core_.is_open()) {
      completion.verdict = client::Verdict::kAnswered;
      completion.reply.status = wire::Status::kTimeout;
    }
    if (client::Caller* caller = callers_.of(completion.id)) {
      const std::size_t at = completion.id - caller->first;
      if (const std::size_t ahead = at + wire::kOpsSentMax; ahead < caller->answers.size())
        prefetch(&caller->answers[ahead], sizeof(Completion));
      caller->answers[at] = std::move(completion);
      if (--caller->missing != 0) return;
      if (caller->state == client::Caller::State::kReceiving) transport_->wake();
      callers_.wake(*caller);
    } else if (auto callback = callbacks_.take(completion.id)) {
      Result<Completion>& answer =
          to_call_back_.emplace_back(*std::move(callback), std::move(completion)).answer;
      if (answer->verdict != client::Verdict::kAnswered) answer = unanswered(*answer);
    }
  });
  client::Event event;
  while (core_.next_event(event)) {
    if (event.kind == client::EventKind::kNodeHint) hint_ = event.status;
    if (options_.on_event) to_tell_.push_back(event);
  }
}

void Client::hand_out(Held& held) {
  collect();
  if (!to_call_back_.empty() || !to_tell_.empty()) wake_thread();
  changed_.notify_all();
  callers_.notify(held);
}

// Receives once and sets `now`. False if nothing came.
template <typename Receive>
bool Client::receive_by(Held& held, client::LocalTime& now, const Receive& receive_into) {
  client::ReceiveBuffers::Buffer memory = buffers_.take();
  const std::span buffer(memory.get(), buffers_.bytes());
  Endpoint from;
  unwatched_ = 0;
  held.unlock();
  const Result<std::size_t> received = receive_into(buffer, from);
  held.lock();
  buffers_.give_back(std::move(memory));  // nobody can take it before the mutex is unlocked
  now = clock_->read();
  if (!received.ok()) transport_error_ = received.error();
  if (!received.ok() || received.value() == 0) return false;
  transport_error_.reset();
  for (auto rest = buffer.first(received.value()); !rest.empty();) {
    const std::size_t length = first_length_in(rest);
    if (services_ == nullptr || !services_->receive(from, rest.first(length), now.local_ns))
      core_.receive(from, rest.first(length), now);
    burst_.received();
    rest = rest.subspan(length);
  }
  heard_at_ns_ = now.local_ns;
  return true;
}

bool Client::receive(Held& held, Nanoseconds timeout_ns, client::LocalTime& now, int tries) {
  return receive_by(held, now, [&](std::span<std::uint8_t> buffer, Endpoint& from) {
    Result<std::size_t> received = transport_->receive(buffer, timeout_ns, from);
    while (--tries > 0 && received.ok() && received.value() == 0)
      received = transport_->receive(buffer, timeout_ns, from);
    return received;
  });
}

bool Client::receive_yielding(Held& held, client::LocalTime& now) {
  return receive_by(held, now, [this](std::span<std::uint8_t> buffer, Endpoint& from) {
    return transport_->receive_yielding(buffer, from);
  });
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
                          sleeping_until_ns_ <= heard_at_ns_ + unwatched_max_ns();
    if (relies_on_loop()) {
      mute(true);
    } else if (!can_wait) {
      mute(false);
    }
  }
  cover_timers();
}

void Client::leave_will() {
  if (options_.agent == nullptr) return;
  const std::uint64_t version = core_.will_version();
  if (std::exchange(will_version_, version) == version) return;
  if (const std::optional<Will> will = core_.will(); will && !will->nodes.empty())
    options_.agent->leave(*will);
}

void Client::cover_timers() {
  if (sleeping_until_ns_ == kLongAgo) return;
  const bool too_late = wake_at() < std::min(sleeping_until_ns_, receiving_until_ns_) ||
                        core_.search_at() < sleeping_until_ns_;
  if (too_late) wake_thread();
}

void Client::mute(bool muted) {
  if (std::exchange(muted_, muted) != muted) watch_->mute(muted);
}

}  // namespace driftlock
