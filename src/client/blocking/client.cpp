#include "src/client/blocking/client.hpp"

#include <tuple>
#include <utility>
#include <vector>

#include "src/base/printable.hpp"
#include "src/client/blocking/answer_pages.hpp"
#include "src/client/refusal.hpp"

namespace driftlock {
namespace {

constexpr const char* kTooOld = " is too old: this client needs driftlock 0.2.0 or later there";

using client::Completion;
using client::Operation;
using client::Verdict;

std::string seconds(Nanoseconds duration_ns) {
  const Nanoseconds tenths = duration_ns / (100 * kMillisecond);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

// A lock excludes the other threads of its client, too.
void set_apart(Operation& acquire) {
  acquire.own_hold = acquire.passes_release = acquire.mode != wire::Mode::kSemaphore;
}

}  // namespace

Status check_lock_name(std::string_view name) {
  if (!name.empty() && name.size() <= kNameBytesMax) return done();
  if (name.empty()) return Error{"a lock needs a name: this one is empty"};
  return Error{"a lock's name has 1 to " + std::to_string(kNameBytesMax) + " bytes, this one " +
               std::to_string(name.size())};
}

Status check_resume_within(Nanoseconds within_ns) {
  if (within_ns >= 0 && within_ns <= wire::kResumeMaxNs) return done();
  return Error{"the time to resume is one hour at most, and is not negative"};
}

Client::Client(ClientOptions options, std::unique_ptr<client::Transport> transport,
               std::unique_ptr<client::LocalClock> clock)
    : options_(std::move(options)),
      transport_(std::move(transport)),
      clock_(std::move(clock)),
      core_(options_.session, options_.seed, transport_->servers()) {}

Result<std::unique_ptr<Client>> Client::connect(ClientOptions options,
                                                std::unique_ptr<client::Transport> transport,
                                                std::unique_ptr<client::LocalClock> clock) {
  options.session.namespace_id = options.namespace_id;
  options.session.has_grace = options.has_grace;
  if (const Status fits = check_resume_within(options.session.resume_within_ns); !fits.ok())
    return fits.error();
  std::unique_ptr<Client> client(
      new Client(std::move(options), std::move(transport), std::move(clock)));
  client->core_.open(client->clock_->read());
  client->check_services(client->transport_->servers(), client->clock_->read());
  client->thread_ = std::thread([raw = client.get()] { raw->run(); });
  if (client->options_.is_lazy) return client;
  Status opened = client->wait_until_open();
  if (!opened.ok()) return opened.error();
  return client;
}

Result<std::unique_ptr<Client>> Client::resume(ClientOptions options,
                                               const client::SavedSession& saved,
                                               std::unique_ptr<client::Transport> transport,
                                               std::unique_ptr<client::LocalClock> clock) {
  options.session.reopen = false;
  std::unique_ptr<Client> client(
      new Client(std::move(options), std::move(transport), std::move(clock)));
  client->core_.resume(saved, client->clock_->read());
  client->thread_ = std::thread([raw = client.get()] { raw->run(); });
  return client;
}

Client::~Client() {
  if (is_ours()) {
    close_all();
    return;
  }
  // Its thread is the parent's: what stands for it here can neither be joined nor ended.
  std::ignore = std::make_unique<std::thread>(std::move(thread_)).release();
}

Status Client::usable() const {
  if (!is_ours()) {
    return Error{
        "this client belongs to the process that made it, before it forked this one: make "
        "another here"};
  }
  const std::lock_guard held(mutex_);
  return stopping_ ? Status(Error{"this client is closed"}) : done();
}

// An open is refused or unanswered for as long as the caller is patient: both may pass.
Status Client::wait_until_open() {
  std::unique_lock held(mutex_);
  const Nanoseconds limit_ns =
      options_.connect_ns != 0 ? options_.connect_ns : options_.patience_ns;
  const Nanoseconds deadline = saturating_add(clock_->local_ns(), limit_ns);
  const auto is_interrupted = [this] {
    return options_.is_interrupted && options_.is_interrupted();
  };
  // The I/O thread wakes at least every kSleepMax and tells of it.
  changed_.wait(held, [&] {
    return (core_.is_open() && core_.admission() == client::AdmissionState::kOpen) ||
           core_.admission() == client::AdmissionState::kShut || clock_->local_ns() >= deadline ||
           stopping_ || is_interrupted();
  });
  leave_will();
  if (core_.admission() == client::AdmissionState::kShut) return Error{why_shut()};
  if (core_.is_open()) return done();
  const std::string who = options_.node_name;
  if (const auto refusal = core_.open_refusal()) {
    if (refusal == wire::Status::kNotReady) {
      return Error{who + " refuses a session: not_ready; `driftlock doctor` at that node says why"};
    }
    if (refusal == wire::Status::kBadRequest) {
      return Error{who +
                   " refuses a session: bad_request; is its limits.slots_per_session below 2?"};
    }
    if (refusal == wire::Status::kBadVersion) return Error{who + kTooOld};
    return Error{who + " refuses a session: " + wire::to_string(*refusal)};
  }
  if (hint_ == wire::Status::kBadVersion) {
    return Error{who + " speaks another version of the protocol"};
  }
  if (transport_error_ && transport_error_->code == ErrorCode::kNobodyListens) {
    return Error{who + ": " + transport_error_->message +
                 ". No node listens there: start it, correct the address (by default from "
                 "DRIFTLOCK_SERVER), or run `driftlock dev` to try driftlock without a service"};
  }
  if (transport_error_) return Error{who + ": " + transport_error_->message};
  return Error{"no answer from " + who + " within " + seconds(limit_ns) +
               ": UDP does not reach the node, or the node does not know this key. `driftlock "
               "status` at the node names the keys that it has refused"};
}

Error Client::unanswered(const Completion& completion) const {
  if (completion.verdict == Verdict::kSessionLost) {
    if (core_.admission() == client::AdmissionState::kShut && client::is_acquire(completion.op))
      return Error{why_shut()};
    return Error{"the session with " + options_.node_name +
                 " was lost; all its locks are to be taken as gone"};
  }
  if (core_.is_refused_with(wire::Status::kBadVersion))
    return Error{std::string("a node") + kTooOld};
  if (core_.is_refused_with(wire::Status::kFull))
    return Error{"a node has no room for another session: raise its limits.sessions_max"};
  const std::string reason = transport_error_ ? transport_error_->message : "no answer";
  return Error{reason + " from " + options_.node_name + " for " + seconds(completion.took_ns) +
               "; whether it has acted on the " + wire::to_string(completion.op) + " is not known" +
               (core_.map_version() != 0
                    ? ". The lock's node may be down, or may lack this client's key"
                    : "")};
}

Result<Completion> Client::resolve(Completion&& completion) const {
  if (completion.verdict == Verdict::kAnswered) return std::move(completion);
  return unanswered(completion);
}

Result<Completion> Client::acquire(Operation operation, bool reentrant,
                                   const std::stop_token& stop) {
  if (!is_ours()) return usable().error();
  Held held(mutex_);
  return acquire(held, operation, reentrant, stop);
}

Result<Completion> Client::acquire(Held& held, Operation& operation, bool reentrant,
                                   const std::stop_token& stop) {
  if (operation.hold_min_ns != 0) return acquire_and_keep(held, operation, reentrant, stop);
  const client::ThreadNumber thread = client::this_thread_number();
  if (reentrant && !stopping_) {
    if (auto again = holds_.take_again(thread, *clock_, operation)) return *std::move(again);
  }
  set_apart(operation);
  Result<Completion> granted = call(held, operation, stop);
  if (reentrant && granted.ok() && granted->reply.status == wire::Status::kOk) {
    holds_.add(thread, operation, *granted);
  }
  return granted;
}

client::OperationId Client::start_acquire(Operation operation, bool reentrant, Callback done) {
  if (operation.hold_min_ns != 0)
    return start_acquire_and_keep(std::move(operation), reentrant, std::move(done));
  if (!reentrant) {
    set_apart(operation);
    return start(operation, std::move(done));
  }
  const client::ThreadNumber thread = client::this_thread_number();
  if (is_ours()) {
    const std::lock_guard held(mutex_);
    if (auto again = stopping_ ? std::nullopt : holds_.take_again(thread, *clock_, operation)) {
      const client::OperationId id = core_.answer(*std::move(again));
      callbacks_.add(id, std::move(done));
      wake_thread();
      return id;
    }
  }
  set_apart(operation);
  return start(operation, [this, thread, operation, done = std::move(done)](
                              client::OperationId id, Result<Completion> answer) {
    if (answer.ok() && answer->reply.status == wire::Status::kOk) {
      const std::lock_guard held(mutex_);
      holds_.add(thread, operation, *answer);
    }
    if (done) done(id, std::move(answer));
  });
}

client::OperationId Client::start(const Operation& operation, Callback done) {
  if (is_ours()) {
    Held held(mutex_);
    if (!stopping_) return start(held, operation, std::move(done));
  }
  if (done) done(0, usable().error());
  return 0;
}

client::OperationId Client::start(Held& held, const Operation& operation, Callback done) {
  const Nanoseconds now_ns = clock_->local_ns();
  // call_back() and send_in_loop() send the operations that callbacks begin, in shared datagrams.
  const bool is_callback = std::this_thread::get_id() == thread_.get_id() || loop_sends_later();
  const bool may_gather = done && !is_callback && watch_ != nullptr && !event_loop_.gathers;
  const bool gathers =
      may_gather && (core_.has_deferred() ||
                     burst_.goes_on(now_ns, core_.primary().node_clock().round_trip_min_ns()));
  const auto deferred = is_callback || gathers ? core_.defer(operation, now_ns) : std::nullopt;
  const client::OperationId id = deferred ? *deferred : core_.submit(operation, clock_->read());
  if (done) callbacks_.add(id, std::move(done));
  ++unsent_;
  ++unwatched_;
  loop_.end();  // the client's thread must look after this operation
  if (!is_callback && !deferred) pass_on(held);
  if (may_gather) burst_.started(deferred ? now_ns : clock_->local_ns());
  return id;
}

void Client::cancel(client::OperationId id) {
  if (!usable().ok()) return;
  Held held(mutex_);
  if (const auto attempt = keeping_.extract(id)) id = attempt.mapped();
  core_.cancel(id, clock_->read());
  ++unsent_;
  pass_on(held);
}

Operation Client::named(wire::Op op, std::string_view key) const {
  Operation operation;
  operation.op = op;
  operation.name_lock(options_.namespace_id, key);
  operation.patience_ns = options_.patience_ns;
  return operation;
}

Result<LockAnswer> Client::lock(std::string_view key, const LockOptions& options) {
  if (const Status name = check_lock_name(key); !name.ok()) return name.error();
  if (!is_ours()) return usable().error();
  Operation operation = named(wire::Op::kAcquire, key);
  operation.mode = options.mode;
  if (options.mode == wire::Mode::kSemaphore) {
    operation.permits = options.permits;
    operation.permits_max = options.permits_max;
  }
  operation.wait_ns = options.wait_ns;
  if (options_.short_waits_time_out)
    operation.patience_ns = client::patience_after(options.wait_ns, options_.patience_ns);
  operation.hold_ns = options.hold_ns;
  operation.hold_max_ns = options.hold_max_ns;
  operation.stands_by = options.stands_by;
  operation.hold_min_ns = options.hold_min_ns;
  operation.resizes = options.resizes;
  const Status ranked =
      set_rank(operation, options.priority, options.asks_to_yield, options.any_of);
  if (!ranked.ok()) return ranked.error();
  Held held(mutex_);
  const Result<Completion> completion = acquire(held, operation, options.reentrant, options.stop);
  if (!completion.ok()) return completion.error();
  if (completion->reply.status != wire::Status::kOk)
    return LockAnswer{completion->reply.status, {}};
  return LockAnswer{wire::Status::kOk, adopt(held, operation, completion.value())};
}

Lock Client::adopt(const Operation& operation, const Completion& granted) {
  Held held(mutex_);
  return adopt(held, operation, granted);
}

Lock Client::adopt(Held& /*held*/, const Operation& operation, const Completion& granted) {
  Lock lock;
  if (granted.lock == nullptr) return lock;
  granted.lock->set_name(operation.full_name.empty() ? operation.name.text() : operation.full_name);
  lock.client_ = this;
  lock.namespace_id_ = operation.name.namespace_id;
  lock.token_ = granted.reply.token;
  lock.lease_end_ns_ = granted.reply.lease_end_ns;
  lock.view_ = granted.lock;
  lock.kept_secret_ = granted.kept_secret;
  return lock;
}

Result<wire::Status> Client::unlock(Lock& lock) {
  if (lock.client_ == nullptr) return wire::Status::kNotHeld;
  if (options_.session.may_resume() &&
      lock.view_->standing(local_ns()) != client::Standing::kHeld) {
    unlock_nowait(lock);  // its node may be out of reach
    return wire::Status::kNoSession;
  }
  lock.leave_held();
  if (lock.view_->lost()) return wire::Status::kNoSession;
  return unlock(lock.key(), lock.token_);
}

Result<wire::Status> Client::unlock(std::string_view key, std::uint64_t token) {
  if (const Status name = check_lock_name(key); !name.ok()) return name.error();
  Operation operation = named(wire::Op::kRelease, key);
  operation.token = token;
  if (!is_ours()) return usable().error();
  Held held(mutex_);
  if (!stopping_ && !holds_.release(token)) return wire::Status::kOk;
  Result<Completion> completion = call(held, operation, {});
  if (!completion.ok()) return completion.error();
  return completion->reply.status;
}

void Client::unlock_nowait(Lock& lock) {
  if (std::exchange(lock.client_, nullptr) != nullptr) release_later(lock);
}

void Client::release_later(const Lock& lock) {
  end_work(lock.work_);
  if (lock.view_->lost() || !is_ours()) return;
  Held held(mutex_);
  if (stopping_ || !holds_.release(lock.token_)) return;
  Operation operation = named(wire::Op::kRelease, lock.key());
  operation.token = lock.token_;
  start(held, operation, nullptr);
}

Result<wire::Reply> Client::convert(Lock& lock, wire::Mode mode, Nanoseconds wait_ns,
                                    const std::stop_token& stop) {
  Operation operation = named(wire::Op::kConvert, lock.key());
  operation.mode = mode;
  operation.token = lock.token_;
  operation.wait_ns = wait_ns;
  Result<Completion> answer = call(operation, stop);
  if (!answer.ok()) {  // its mode is unknown
    release_later(lock);
    lock.view_->lose();
    return answer.error();
  }
  wire::Reply& reply = answer->reply;
  if (reply.status == wire::Status::kOk && answer->lock == nullptr)
    reply.status = wire::Status::kNotHeld;
  if (reply.status != wire::Status::kOk) return reply;
  lock.token_ = reply.token;
  lock.lease_end_ns_ = reply.lease_end_ns;
  return reply;
}

Result<wire::Reply> Client::query(std::string_view key) {
  if (const Status name = check_lock_name(key); !name.ok()) return name.error();
  Operation operation = named(wire::Op::kQuery, key);
  Result<Completion> completion = call(operation);
  if (!completion.ok()) return completion.error();
  return completion->reply;
}

Result<LockClaims> Client::who(std::string_view key) {
  if (const Status name = check_lock_name(key); !name.ok()) return name.error();
  Operation operation = named(wire::Op::kQuery, key);
  operation.asks_who = true;
  Result<Completion> completion = call(operation);
  if (!completion.ok()) return completion.error();
  if (completion->reply.status != wire::Status::kOk) {
    return Error{options_.node_name + " does not say who has " + printable(key) + ": " +
                     client::explain_refusal(completion->reply),
                 client::code_of(completion->reply)};
  }
  return claims_with_value(key, *completion);
}

Result<LockClaims> Client::claims_with_value(std::string_view key, const Completion& query) {
  LockClaims claims = claims_in(query);
  if (wire::as<wire::QueryReply>(query.reply).value_serial == 0) return claims;
  Operation operation = named(wire::Op::kGetValue, key);
  operation.token = claims.token;
  const Result<Completion> answer = call(operation);
  if (!answer.ok()) return answer.error();
  if (answer->reply.status != wire::Status::kOk) {
    return Error{options_.node_name + " does not tell the value of " + printable(key) + ": " +
                     wire::to_string(answer->reply.status),
                 client::code_of(answer->reply)};
  }
  claims.value = value_in(answer.value());
  return claims;
}

Result<Completion> Client::next_change(std::string_view key, std::uint64_t after,
                                       const std::stop_token& stop) {
  if (const Status name = check_lock_name(key); !name.ok()) return name.error();
  Operation operation = named(wire::Op::kQuery, key);
  operation.asks_who = true;
  operation.page_from = after;
  operation.wait_ns = kSecond;  // then the caller asks again, in case a push was lost
  return call(operation, stop);
}

Result<wire::Reply> Client::time() {
  Operation operation;
  operation.op = wire::Op::kTime;
  operation.patience_ns = options_.patience_ns;
  Result<Completion> completion = call(operation);
  if (!completion.ok()) return completion.error();
  return completion->reply;
}

Result<PingAnswer> Client::ping() {
  Operation operation;
  operation.op = wire::Op::kTime;
  operation.patience_ns = options_.patience_ns;
  Result<Completion> completion = call(operation);
  if (!completion.ok()) return completion.error();
  const std::lock_guard held(mutex_);
  const wire::Header& header = core_.primary().last_header();
  PingAnswer answer;
  answer.round_trip_ns = completion->took_ns;
  answer.residence_ns = header.residence_ns;
  answer.offset_ns = core_.primary().node_clock().offset_ns();
  answer.offset_error_ns = core_.primary().node_clock().offset_error_ns();
  answer.stamp_source = static_cast<StampSource>(header.stamp_source % wire::kStepUnit);
  answer.clock_state = static_cast<ClockState>(header.clock_state);
  return answer;
}

bool Client::renew_for_whole_term(const Lock& lock, Nanoseconds from_ns) {
  Held held(mutex_);
  const double term_ns =
      static_cast<double>(core_.save().term_ns) / (1.0 + options_.session.drift_bound);
  if (lock.view_->granted_until_ns() >= from_ns + static_cast<Nanoseconds>(term_ns)) return true;
  core_.renew_now(clock_->read());
  ++unsent_;
  pass_on(held);
  return false;
}

client::SavedSession Client::detach() {
  {
    // How long its locks are held is certain once the map is known under which that was answered.
    std::unique_lock held(mutex_);
    const Nanoseconds deadline = clock_->local_ns() + options_.patience_ns;
    changed_.wait(
        held, [&] { return !core_.lacks_map() || clock_->local_ns() >= deadline || stopping_; });
  }
  stop();
  const std::lock_guard held(mutex_);
  return core_.save();
}

std::uint64_t Client::session_id() const {
  const std::lock_guard held(mutex_);
  return core_.primary().session_id();
}

std::uint32_t Client::epoch() const {
  const std::lock_guard held(mutex_);
  return core_.primary().epoch();
}

Nanoseconds Client::term_ns() const {
  const std::lock_guard held(mutex_);
  return core_.primary().term_ns();
}

Nanoseconds Client::lease_end_ns() const {
  const std::lock_guard held(mutex_);
  return core_.primary().lease_end_ns();
}

client::HolderState Client::session_state() const {
  const std::lock_guard held(mutex_);
  return core_.primary().lease()->state(clock_->local_ns());
}

client::SessionCounters Client::counters() const {
  const std::lock_guard held(mutex_);
  return core_.counters();
}

}  // namespace driftlock
