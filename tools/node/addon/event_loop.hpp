// The way from any thread to one event loop, of the main thread or of a worker. No sender ever
// waits for the loop, so a blocked loop delays no renewal. When the loop ends, its sessions are
// closed.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "socket_watch.hpp"
#include "values.hpp"

namespace driftlock::addon {

// Whatever uses the client shares it: locks, calls under way, and JavaScript.
using Session = std::shared_ptr<driftlock_client>;

// JavaScript releases it only while no thread uses it.
struct Hold {
  Hold(Session its_session, driftlock_lock* granted)
      : session(std::move(its_session)), lock(granted) {}
  ~Hold() { driftlock_release_start(lock); }
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

  Session session;
  driftlock_lock* lock;
};

// The outcome of call number `call`, or one report of a watch.
struct Answer {
  double call = 0;
  int outcome = DRIFTLOCK_OK;
  std::function<napi_value(const Values&)> result;  // runs on the loop; may be empty
  std::string cause;                                // of an outcome other than DRIFTLOCK_OK
};

class EventLoop {
 public:
  // `deliver` gets each answer as (call, name of a failure, result or cause).
  static void start(const Values& values, napi_value deliver) {
    auto loop = std::make_shared<EventLoop>();
    napi_create_threadsafe_function(values.env(), deliver, nullptr, values.string("driftlock"), 0,
                                    1, nullptr, nullptr, nullptr, call_back, &loop->deliver_);
    napi_create_reference(values.env(), deliver, 1, &loop->deliver_here_);
    loop->keep_alive(values.env(), false);
    auto* const share = new Share(loop);
    napi_set_instance_data(
        values.env(), share, [](napi_env, void* data, void*) { delete static_cast<Share*>(data); },
        nullptr);
    // Hooks run in reverse order, so this one runs while `deliver_` still exists.
    napi_add_env_cleanup_hook(
        values.env(), [](void* data) { (*static_cast<Share*>(data))->end(); }, share);
  }

  static const std::shared_ptr<EventLoop>& of(const Values& values) {
    void* data = nullptr;
    napi_get_instance_data(values.env(), &data);
    return *static_cast<Share*>(data);
  }

  void keep_alive(napi_env env, bool is_needed) const {
    (is_needed ? napi_ref_threadsafe_function : napi_unref_threadsafe_function)(env, deliver_);
  }

  // Call it on the thread that got the outcome: the library keeps the cause there.
  bool post(double call, int outcome, std::function<napi_value(const Values&)> result = nullptr) {
    const char* cause = outcome == DRIFTLOCK_OK ? ""
                        : outcome < 0           ? driftlock_last_error()
                                                : driftlock_last_refusal();
    if (received_here != nullptr) {
      received_here->push_back({call, outcome, std::move(result), cause});
      return true;
    }
    auto answer = std::make_unique<Answer>(Answer{call, outcome, std::move(result), cause});
    const std::lock_guard held(mutex_);
    if (has_ended_ || napi_call_threadsafe_function(deliver_, answer.get(), 0) != 0) return false;
    std::ignore = answer.release();  // call_back() owns it
    return true;
  }

  void add(const Session& session) {
    const std::lock_guard held(mutex_);
    if (!has_ended_) sessions_.insert(session);
  }

  void remove(const Session& session) {
    const std::lock_guard held(mutex_);
    sessions_.erase(session);
  }

  // On the loop's thread. From now on, the loop receives the session's answers if it is not
  // blocked.
  void watch(napi_env env, const Session& session) {
    watches_[session.get()] = new SocketWatch(env, driftlock_loop_enter(session.get()),
                                              [this, env, session] { receive(env, session); });
  }

  void unwatch(const Session& session) {
    if (const auto watch = watches_.extract(session.get())) watch.mapped()->close();
  }

  // On the loop's thread. JavaScript knows a hold by a number: an external value with a finalizer
  // would cost the collector more than the whole request costs.
  napi_value number_hold(const Values& values, const std::shared_ptr<Hold>& hold) {
    holds_.emplace(++last_hold_, hold);
    return values.number(static_cast<double>(last_hold_));
  }
  [[nodiscard]] std::shared_ptr<Hold> hold(double number) const {
    const auto found = holds_.find(static_cast<std::uint64_t>(number));
    return found != holds_.end() ? found->second : std::make_shared<Hold>(nullptr, nullptr);
  }
  std::shared_ptr<Hold> forget_hold(double number) {
    std::shared_ptr<Hold> last = hold(number);
    holds_.erase(static_cast<std::uint64_t>(number));
    return last;
  }

 private:
  using Share = std::shared_ptr<EventLoop>;

  static std::array<napi_value, 3> arguments_of(const Values& values, const Answer& answer) {
    const bool is_ok = answer.outcome == DRIFTLOCK_OK;
    return {values.number(answer.call),
            is_ok ? values.undefined() : values.string(driftlock_outcome_name(answer.outcome)),
            !is_ok          ? values.string(answer.cause)
            : answer.result ? answer.result(values)
                            : values.undefined()};
  }

  static void call_back(napi_env env, napi_value deliver, void* /*context*/, void* data) {
    const std::unique_ptr<Answer> answer(static_cast<Answer*>(data));
    if (env == nullptr) return;  // the loop has ended
    const Values values(env);
    const auto arguments = arguments_of(values, *answer);
    napi_call_function(env, values.undefined(), deliver, arguments.size(), arguments.data(),
                       nullptr);
  }

  // The promises that an answer settles run before its delivery returns. So the requests that they
  // make share datagrams.
  void receive(napi_env env, const Session& session) {
    std::vector<Answer> answers;
    received_here = &answers;
    if (driftlock_loop_receive(session.get()) == 0) unwatch(session);
    received_here = nullptr;
    napi_handle_scope scope = nullptr;
    napi_open_handle_scope(env, &scope);
    napi_value deliver = nullptr;
    napi_get_reference_value(env, deliver_here_, &deliver);
    for (const Answer& answer : answers) {
      const auto arguments = arguments_of(Values(env), answer);
      napi_make_callback(env, nullptr, deliver, deliver, arguments.size(), arguments.data(),
                         nullptr);
    }
    napi_close_handle_scope(env, scope);
    driftlock_loop_send(session.get());
  }

  void end() {
    std::set<Session> open;
    {
      const std::lock_guard held(mutex_);
      has_ended_ = true;
      open.swap(sessions_);
    }
    for (const Session& session : open) {
      driftlock_work_abandon(session.get());
      driftlock_close(session.get());
    }
    holds_.clear();
  }

  static inline thread_local std::vector<Answer>* received_here = nullptr;  // set by receive()

  napi_threadsafe_function deliver_ = nullptr;
  napi_ref deliver_here_ = nullptr;
  // Only the loop's thread uses these three.
  std::map<driftlock_client*, SocketWatch*> watches_;
  std::unordered_map<std::uint64_t, std::shared_ptr<Hold>> holds_;
  std::uint64_t last_hold_ = 0;
  std::mutex mutex_;  // guards what follows
  std::set<Session> sessions_;
  bool has_ended_ = false;
};

}  // namespace driftlock::addon
