// The way from any thread to one event loop, of the main thread or of a worker. No sender ever
// waits for the loop, so a blocked loop delays no renewal. When the loop ends, its sessions are
// closed.
#pragma once

#include <functional>
#include <mutex>
#include <set>
#include <tuple>

#include "values.hpp"

namespace driftlock::addon {

// Whatever uses the client shares it: locks, calls under way, and JavaScript.
using Session = std::shared_ptr<driftlock_client>;

// The outcome of call number `call`, or one report of a watch.
struct Answer {
  double call = 0;
  int outcome = DRIFTLOCK_OK;
  std::function<napi_value(const Values&)> result;  // runs on the loop; may be empty
  std::string cause;                                // of an outcome other than DRIFTLOCK_OK
};

class EventLoop {
 public:
  // `deliver` gets each answer as (call, name of the outcome, result or cause).
  static void start(const Values& values, napi_value deliver) {
    auto loop = std::make_shared<EventLoop>();
    napi_create_threadsafe_function(values.env(), deliver, nullptr, values.string("driftlock"), 0,
                                    1, nullptr, nullptr, nullptr, call_back, &loop->deliver_);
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

 private:
  using Share = std::shared_ptr<EventLoop>;

  static void call_back(napi_env env, napi_value deliver, void* /*context*/, void* data) {
    const std::unique_ptr<Answer> answer(static_cast<Answer*>(data));
    if (env == nullptr) return;  // the loop has ended
    const Values values(env);
    const std::array arguments{
        values.number(answer->call), values.string(driftlock_outcome_name(answer->outcome)),
        answer->outcome == DRIFTLOCK_OK && answer->result ? answer->result(values)
                                                          : values.string(answer->cause)};
    napi_call_function(env, values.undefined(), deliver, arguments.size(), arguments.data(),
                       nullptr);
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
  }

  napi_threadsafe_function deliver_ = nullptr;
  std::mutex mutex_;  // guards what follows
  std::set<Session> sessions_;
  bool has_ended_ = false;
};

}  // namespace driftlock::addon
