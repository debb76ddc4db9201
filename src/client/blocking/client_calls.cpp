// Client: blocking calls. The caller's own thread sends, receives and verifies.
#include <array>

#include "src/client/blocking/client.hpp"

namespace driftlock {

using client::Caller;
using client::Operation;
using client::Sending;

// At a stop, cancel_calls() runs under the mutex.
template <typename Cancel>
void Client::await(Held& held, Caller& caller, const client::LocalTime& now,
                   const std::stop_token& stop, const Cancel& cancel_calls) {
  if (!stop.stop_possible()) return await(held, caller, now);
  held.unlock();  // the callback takes the mutex, and may run at once
  {
    const std::stop_callback stopped(stop, [&] {
      if (!usable().ok()) return;
      Held cancelling(mutex_);
      cancel_calls();
      ++unsent_;
      pass_on(cancelling);
    });
    Held again(mutex_);
    await(again, caller, clock_->read());
  }
  held.lock();
}

Result<client::Completion> Client::call(const Operation& operation, const std::stop_token& stop) {
  if (!is_ours()) return usable().error();
  Held held(mutex_);
  return call(held, operation, stop);
}

Result<client::Completion> Client::call(Held& held, const Operation& operation,
                                        const std::stop_token& stop) {
  if (stopping_) return Error{"this client is closed"};
  if (operation.op == wire::Op::kAcquire && options_.session.take_advances) {
    if (std::optional<Completion> taken = core_.take_advance(operation, clock_->read())) {
      cover_timers();
      return *std::move(taken);
    }
  }
  Completion answer;
  const client::LocalTime now = clock_->read();
  const bool later = callers_.any_waking() || stop.stop_possible();  // see await()
  const auto caller =
      begin_calls({&operation, 1}, {&answer, 1}, now, later ? Sending::kLater : Sending::kAtOnce);
  await(held, *caller, now, stop, [&] { core_.cancel(caller->first, clock_->read()); });
  leave(held, caller);
  if (answer.verdict != client::Verdict::kAnswered) return unanswered(answer);
  return answer;
}

Status Client::call_each(std::span<const Operation> operations, std::span<Completion> answers,
                         const std::stop_token& stop) {
  if (operations.size() != answers.size())
    return Error{"call_each() needs one answer for each operation"};
  if (Status status = usable(); !status.ok()) return status;
  Held held(mutex_);
  if (stop.stop_requested()) {
    skip_calls(operations, answers, true);
    pass_on(held);
    return done();
  }
  const client::PipelineShape shape = pipeline();
  const std::size_t part = shape.part;
  std::array<client::Callers::Place, kCallsAtOnce / wire::kOpsSentMax> under_way;
  std::size_t parts = (operations.size() + part - 1) / part;
  if (parts > 1 && watch_ != nullptr) mute(true);  // the first answers come while it still sends
  for (std::size_t oldest = 0, next = 0; oldest < parts; ++oldest) {
    for (; next < std::min(parts, oldest + shape.parts); ++next) {
      const std::size_t at = next * part;
      const std::size_t count = std::min(part, operations.size() - at);
      const client::LocalTime now = clock_->read();
      const bool later = count < wire::kOpsSentMax && callers_.any_waking();
      under_way[next % under_way.size()] =
          begin_calls(operations.subspan(at, count), answers.subspan(at, count), now,
                      later ? Sending::kLater : Sending::kAtOnce);
      if (!later) pump(held, now);
    }
    const std::size_t begun = std::min(next * part, operations.size());
    const auto caller = under_way[oldest % under_way.size()];
    await(held, *caller, clock_->read(), stop, [&] {
      for (std::size_t at = oldest * part; at < begun; ++at) {
        if (operations[at].op == wire::Op::kRelease) continue;
        core_.cancel(under_way[at / part % under_way.size()]->first + at % part, clock_->read());
      }
    });
    const bool is_stopped = stop.stop_requested();
    // If this part has timed out, every further one would too.
    if (next < parts &&
        (is_stopped || std::ranges::count(caller->answers, client::Verdict::kUnreachable,
                                          &Completion::verdict) > 0)) {
      parts = next;
      skip_calls(operations.subspan(begun), answers.subspan(begun), is_stopped);
    }
    if (oldest + 1 < parts) {
      callers_.leave(caller);  // this thread goes on sending and receiving
    } else {
      leave(held, caller);
    }
  }
  return done();
}

// Answers the operations of a pipeline that ends before they have begun.
void Client::skip_calls(std::span<const Operation> operations, std::span<Completion> answers,
                        bool is_stopped) {
  for (std::size_t at = 0; at < operations.size(); ++at) {
    Completion& answer = answers[at] = {};
    answer.op = answer.reply.op = operations[at].op;
    answer.verdict = client::Verdict::kUnreachable;
    if (answer.op == wire::Op::kRelease) {
      core_.submit(operations[at], clock_->read());
      ++unsent_;
    } else if (is_stopped) {
      answer.verdict = client::Verdict::kAnswered;
      answer.reply.status = wire::Status::kCancelled;
    }
  }
}

std::optional<Result<client::Completion>> Client::call_briefly(const Operation& operation,
                                                               Nanoseconds within_ns, Callback late,
                                                               client::OperationId& id) {
  if (!is_ours()) return usable().error();
  Held held(mutex_);
  if (stopping_) return Error{"this client is closed"};
  if (within_ns == 0 || watch_ == nullptr || receiving_) {
    id = start(held, operation, std::move(late));
    return std::nullopt;
  }
  const client::LocalTime now = clock_->read();
  if (operation.op == wire::Op::kAcquire && options_.session.take_advances) {
    if (std::optional<Completion> taken = core_.take_advance(operation, now)) {
      cover_timers();
      return *std::move(taken);
    }
  }
  id = core_.submit(operation, now, Sending::kAtOnce);
  ++unsent_;
  Completion answer;
  const auto caller = callers_.enter(id, {&answer, 1});
  receive_for_all(held, *caller, now, saturating_add(now.local_ns, within_ns));
  const bool answered = caller->missing == 0;
  caller->answers = {};
  if (!answered) callbacks_.add(id, std::move(late));
  leave(held, caller);
  if (!answered) return std::nullopt;
  return resolve(std::move(answer));
}

client::Callers::Place Client::begin_calls(std::span<const Operation> operations,
                                           std::span<Completion> answers,
                                           const client::LocalTime& now, Sending sending) {
  client::OperationId end = 0;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    if (i + 2 < operations.size()) {
      prefetch(&operations[i + 2], sizeof(Operation));
      prefetch(&answers[i + 2].verdict);
    }
    end = core_.submit(operations[i], now, sending, client::Keeping::kBorrow) + 1;
    answers[i].verdict = client::Verdict::kSessionLost;  // if the client ends first
  }
  unsent_ += operations.size();
  return callers_.enter(end - operations.size(), answers);
}

void Client::leave(Held& held, client::Callers::Place caller) {
  pass_on(held);
  callers_.leave(caller);
  if (stopping_) changed_.notify_all();
}

void Client::await(Held& held, Caller& caller, client::LocalTime now) {
  for (bool first = true; caller.missing != 0 && !stopping_; first = false) {
    if (!first) now = clock_->read();
    const bool gathers = is_gathering();
    if (!gathers && watch_ != nullptr && !receiving_) {
      receive_for_all(held, caller, now);
    } else if (!gathers && unsent_ != 0) {
      pump(held, now);
    } else {
      if (!gathers) cover_timers();
      callers_.sleep(caller, held);
    }
  }
  if (caller.missing != 0) core_.copy_borrowed();
}

void Client::poll_within_budget(Held& held, client::LocalTime& now) {
  if (loop_.goes_on(now.local_ns, heard_at_ns_)) {
    if (receive_yielding(held, now)) pump(held, now);
    return;
  }
  if (!polling_.allows(now.local_ns)) return;
  const Nanoseconds from_ns = clock_->local_ns();  // with cold caches, sending takes long
  while (heard_at_ns_ < from_ns && now.local_ns - from_ns < client::AnswerPolling::kPollNs)
    receive(held, 0, now);
  polling_.spend(from_ns, now.local_ns, heard_at_ns_ >= from_ns);
  pump(held, now);
}

// Receives until the caller's answers have come, or until it has woken other callers; the last of
// those takes over.
void Client::receive_for_all(Held& held, Caller& caller, client::LocalTime now,
                             Nanoseconds until_ns) {
  constexpr int kPolls = 8;  // between two readings of the clock
  receiving_ = true;
  if (event_loop_.thread == caller.thread) event_loop_ = {};  // no loop runs on a blocked thread
  const Nanoseconds spins_until_ns = saturating_add(now.local_ns, options_.spin_ns);
  const bool sends = unsent_ != 0;
  if (sends) pump(held, now);
  mute(true);  // after sending, so that this system call overlaps with the round trip
  if (sends && options_.polls_within_budget && callers_.count() == 1 && caller.missing != 0)
    poll_within_budget(held, now);
  while (caller.missing != 0 && !stopping_ && now.local_ns < until_ns) {
    receiving_until_ns_ = std::min({wake_at(), now.local_ns + kSecond, until_ns});
    caller.state = Caller::State::kReceiving;
    bool heard = false;
    const auto spins = [&] {
      return now.local_ns < std::min(spins_until_ns, receiving_until_ns_) && !callers_.any_waking();
    };
    while (!heard && caller.missing != 0 && spins()) heard = receive(held, 0, now, kPolls);
    if (!heard)
      heard = receive(held, std::max<Nanoseconds>(receiving_until_ns_ - now.local_ns, 0), now);
    // Drain the socket, so that callers who wake together send their next requests in one datagram.
    for (std::size_t more = heard ? callers_.asleep() : 0; more > 0 && receive(held, 0, now);)
      --more;
    caller.state = Caller::State::kRunning;
    if (callers_.count() > 1) {
      ++unsent_;  // operations that these answers unblock leave with the next send
      hand_out(held);
      if (caller.missing == 0 || (heard && is_gathering())) break;
      now = clock_->read();
    }
    pump(held, now);
    if (!heard) cover_timers();
  }
  receiving_until_ns_ = kNever;
  receiving_ = false;
}

void Client::limit_hold(const client::LockName& name, std::uint64_t token,
                        const std::shared_ptr<client::LockView>& view, Nanoseconds hold_max_ns) {
  if (!usable().ok()) return;
  const Held held(mutex_);
  core_.limits().add(view, name, token, hold_max_ns, clock_->local_ns());
  wake_thread();
}

}  // namespace driftlock
