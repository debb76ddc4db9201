// libdriftlock for Node.js; ../lib/addon.d.ts declares these functions. None of them blocks. An
// acquire and a release use the library's callbacks, and each other call gets a thread.
#include <array>
#include <system_error>
#include <thread>
#include <vector>

#include "event_loop.hpp"

namespace driftlock::addon {
namespace {

using Stop = std::shared_ptr<driftlock_stop>;

// A call that is to be answered. Its number is the first argument.
struct Call {
  explicit Call(Arguments& given) : loop(EventLoop::of(given)), number(given.take_number()) {}
  bool answer(int outcome, std::function<napi_value(const Values&)> result = nullptr) const {
    return loop->post(number, outcome, std::move(result));
  }

  std::shared_ptr<EventLoop> loop;
  double number;
};

// For the library's callbacks.
struct SessionCall {
  Call call;
  Session session;
};

// Not in libuv's pool, whose four threads would wait for a silent node while files want them.
napi_value in_thread(const Values& values, std::function<void()> work) {
  try {
    std::thread(std::move(work)).detach();
  } catch (const std::system_error& error) {
    napi_throw_error(values.env(), "no_thread", error.what());
  }
  return nullptr;
}

// The same for a call that waits. Returns the stop that ends the wait.
napi_value in_stoppable_thread(const Values& values, const std::function<void()>& work) {
  const Stop stop(driftlock_stop_new(), driftlock_stop_free);
  in_thread(values, [stop, work] {
    driftlock_stop_use(stop.get());
    work();
  });
  return values.external(stop);
}

const char* null_if_empty(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

// A hold without a lock if the number is no longer valid.
std::shared_ptr<Hold> take_hold(Arguments& given) {
  return EventLoop::of(given)->hold(given.take_number());
}

std::shared_ptr<Hold> take_last_use(Arguments& given) {
  return EventLoop::of(given)->forget_hold(given.take_number());
}

napi_value start(Arguments& given) {
  EventLoop::start(given, given.take());
  return nullptr;
}

napi_value keep_alive(Arguments& given) {
  EventLoop::of(given)->keep_alive(given.env(), given.take_number() != 0);
  return nullptr;
}

napi_value connect(Arguments& given) {
  const Call call(given);
  const std::string server = given.take_string();
  const std::string key_file = given.take_string();
  const std::string description = given.take_string();
  driftlock_options options{};
  options.size = sizeof(options);
  options.client_id = given.take_bigint();
  const int namespace_id = given.take_integer<int>();  // negative: the program names none
  options.names_namespace = namespace_id >= 0 ? 1 : 0;
  options.namespace_id = static_cast<std::uint16_t>(std::max(namespace_id, 0));
  options.term_ns = given.take_duration_ns();
  options.timeout_ns = given.take_duration_ns();
  options.lock_delay_ms = given.take_integer<std::uint32_t>();
  options.resume_within_ns = given.take_duration_ns();
  options.early_grants = given.take_integer<int>();
  return in_thread(given, [=]() mutable {
    options.server = null_if_empty(server);
    options.key_file = null_if_empty(key_file);
    options.description = null_if_empty(description);
    driftlock_client* client = nullptr;
    const int outcome = driftlock_connect(&options, &client);
    const Session session(client, driftlock_disconnect);
    if (session) call.loop->add(session);
    call.answer(outcome, [session](const Values& values) {
      EventLoop::of(values)->watch(values.env(), session);
      return values.external(session);
    });
  });
}

napi_value close(Arguments& given) {
  const Call call(given);
  const Session session = given.take_external<driftlock_client>();
  return in_thread(given, [call, session, releases_all = given.take_integer<int>() != 0] {
    if (releases_all) driftlock_work_abandon(session.get());
    const int outcome = driftlock_close(session.get());
    if (releases_all) call.loop->remove(session);
    call.answer(outcome, [session, releases_all](const Values& values) {
      if (releases_all) EventLoop::of(values)->unwatch(session);
      return values.undefined();
    });
  });
}

void on_grant(void* user, std::uint64_t /*operation*/, int outcome, driftlock_lock* lock) {
  const std::unique_ptr<SessionCall> asked(static_cast<SessionCall*>(user));
  asked->call.answer(outcome,
                     [hold = std::make_shared<Hold>(asked->session, lock)](const Values& values) {
                       return EventLoop::of(values)->number_hold(values, hold);
                     });
}

napi_value acquire(Arguments& given) {
  const Call call(given);
  const Session& session = given.take_external<driftlock_client>();
  const std::string name = given.take_string();
  driftlock_lock_options options{};
  options.size = sizeof(options);
  options.exclude_own = 1;
  options.mode = given.take_integer<int>();
  options.permits = given.take_integer<std::uint16_t>();
  options.permits_max = given.take_integer<std::uint16_t>();
  options.wait_ns = given.take_duration_ns();
  options.hold_min_ns = given.take_duration_ns();
  options.hold_max_ns = given.take_duration_ns();
  options.stands_by = given.take_integer<int>();
  options.resizes = given.take_integer<int>();
  options.grace_ns = given.take_duration_ns();
  options.priority = given.take_integer<int>();
  options.ask_to_yield = given.take_integer<int>();
  const std::string listed = given.take_string();  // each item ends with a zero byte
  std::vector<const char*> items;
  for (std::size_t at = 0; at < listed.size(); at = listed.find('\0', at) + 1)
    items.push_back(&listed[at]);
  options.any_of = items.empty() ? nullptr : items.data();
  options.any_of_count = items.size();
  auto* const asked = new SessionCall{call, session};  // on_grant() owns it
  const std::uint64_t operation =
      driftlock_acquire_start(session.get(), name.data(), name.size(), &options, on_grant, asked);
  if (operation == 0) on_grant(asked, 0, DRIFTLOCK_INVALID, nullptr);
  return given.bigint(operation);
}

napi_value acquire_group(Arguments& given) {
  const Call call(given);
  const Session session = given.take_external<driftlock_client>();
  const int mode = given.take_integer<int>();
  const std::int64_t wait_ns = given.take_duration_ns();
  std::vector<std::string> names(given.take_integer<std::size_t>());
  for (std::string& name : names) name = given.take_string();
  return in_stoppable_thread(given, [=] {
    std::vector<driftlock_group_member> members;
    members.reserve(names.size());
    for (const std::string& name : names) members.push_back({name.data(), name.size(), mode});
    std::vector<driftlock_lock*> locks(names.size());
    const int outcome = driftlock_acquire_group(session.get(), members.data(), members.size(),
                                                wait_ns, locks.data());
    std::vector<std::shared_ptr<Hold>> holds;
    holds.reserve(locks.size());
    for (driftlock_lock* lock : locks) holds.push_back(std::make_shared<Hold>(session, lock));
    call.answer(outcome, [holds](const Values& values) {
      return values.array(holds, [&](const auto& hold) {
        return EventLoop::of(values)->number_hold(values, hold);
      });
    });
  });
}

napi_value convert(Arguments& given) {
  const Call call(given);
  const std::shared_ptr<Hold> hold = take_hold(given);
  const int mode = given.take_integer<int>();
  return in_stoppable_thread(given, [=] {
    call.answer(
        driftlock_convert(hold->lock, mode, mode == DRIFTLOCK_SHARED ? 0 : DRIFTLOCK_FOREVER));
  });
}

napi_value cancel(Arguments& given) {
  const Session& session = given.take_external<driftlock_client>();
  driftlock_acquire_cancel(session.get(), given.take_bigint());
  return nullptr;
}

void on_release(void* user, int outcome) {
  const std::unique_ptr<SessionCall> asked(static_cast<SessionCall*>(user));
  asked->call.answer(outcome);
}

napi_value release(Arguments& given) {
  const Call call(given);
  const std::shared_ptr<Hold> hold = take_last_use(given);
  auto asked = std::make_unique<SessionCall>(SessionCall{call, hold->session});
  driftlock_release_then(std::exchange(hold->lock, nullptr), on_release, asked.release());
  return nullptr;
}

napi_value decline(Arguments& given) {
  const std::shared_ptr<Hold> hold = take_last_use(given);
  driftlock_decline(std::exchange(hold->lock, nullptr));
  return nullptr;
}

napi_value drop(Arguments& given) {
  take_last_use(given);
  return nullptr;
}

driftlock_lock* take_lock(Arguments& given) {
  return take_hold(given)->lock;
}

napi_value begin_work(Arguments& given) {
  driftlock_lock* const lock = take_lock(given);
  const std::int64_t grace_ns = given.take_duration_ns();
  return given.boolean(driftlock_work_begin(lock, grace_ns, given.take_integer<int>()) != 0);
}

napi_value token(Arguments& given) {
  return given.bigint(driftlock_token(take_lock(given)));
}

napi_value is_held(Arguments& given) {
  return given.boolean(driftlock_still_held(take_lock(given)) != 0);
}

napi_value is_lost(Arguments& given) {
  return given.boolean(driftlock_state(take_lock(given)) == DRIFTLOCK_LOST);
}

napi_value try_resume(Arguments& given) {
  return given.boolean(driftlock_await_resume(take_lock(given), 0) == DRIFTLOCK_OK);
}

napi_value remaining_ms(Arguments& given) {
  return given.number(static_cast<double>(driftlock_remaining_ns(take_lock(given))) / 1e6);
}

napi_value item(Arguments& given) {
  std::array<char, DRIFTLOCK_ITEM_SIZE> name{};
  return given.string({name.data(), driftlock_item(take_lock(given), name.data())});
}

napi_value should_step_down(Arguments& given) {
  return given.boolean(driftlock_should_step_down(take_lock(given)) != 0);
}

napi_value extend(Arguments& given) {
  return given.boolean(driftlock_extend(take_lock(given)) != 0);
}

napi_value keep(Arguments& given) {
  const Call call(given);
  const std::shared_ptr<Hold> hold = take_hold(given);
  return in_thread(given, [call, hold, for_ns = given.take_duration_ns()] {
    std::array<char, DRIFTLOCK_HANDLE_SIZE> handle{};
    const int outcome = driftlock_keep(hold->lock, for_ns, handle.data());
    call.answer(outcome, [handle](const Values& values) { return values.string(handle.data()); });
  });
}

napi_value set_value(Arguments& given) {
  const Call call(given);
  const std::shared_ptr<Hold> hold = take_hold(given);
  return in_thread(given, [call, hold, value = given.take_buffer()] {
    call.answer(driftlock_set_value(hold->lock, value.data(), value.size()));
  });
}

napi_value extend_kept(Arguments& given) {
  const Call call(given);
  const Session session = given.take_external<driftlock_client>();
  const std::string handle = given.take_string();
  return in_thread(given, [call, session, handle, for_ns = given.take_duration_ns()] {
    call.answer(driftlock_extend_kept(session.get(), handle.c_str(), for_ns));
  });
}

napi_value release_kept(Arguments& given) {
  const Call call(given);
  const Session session = given.take_external<driftlock_client>();
  return in_thread(given, [call, session, handle = given.take_string()] {
    call.answer(driftlock_release_kept(session.get(), handle.c_str()));
  });
}

int tell_holder(void* user, const driftlock_holder* holder) {
  auto state = [numbers = *holder, who = std::string(holder->who),
                address = std::string(holder->address),
                value = std::string(holder->value, holder->value_length)](const Values& values) {
    if (numbers.known == 0) return values.undefined();
    return values.object({{"holders", values.number(numbers.holders)},
                          {"waiters", values.number(numbers.waiters)},
                          {"token", values.bigint(numbers.token)},
                          {"clientId", values.bigint(numbers.client_id)},
                          {"who", values.string(who)},
                          {"address", values.string(address)},
                          {"value", values.buffer(value)},
                          {"kept", values.boolean(numbers.kept_until_ns != 0)},
                          {"followsGap", values.boolean(numbers.follows_gap != 0)}});
  };
  return static_cast<const Call*>(user)->answer(DRIFTLOCK_OK, std::move(state)) ? 1 : 0;
}

napi_value query(Arguments& given) {
  Call call(given);
  const Session session = given.take_external<driftlock_client>();
  return in_thread(given, [call, session, name = given.take_string()]() mutable {
    const int outcome = driftlock_query(
        session.get(), name.data(), name.size(),
        [](void* user, const driftlock_holder* holder) { tell_holder(user, holder); }, &call);
    if (outcome != DRIFTLOCK_OK) call.answer(outcome);
  });
}

using Listed = std::pair<std::string, driftlock_listed_lock>;

napi_value listed_value(const Values& values, const Listed& listed) {
  const auto& [name, lock] = listed;
  return values.object({{"name", values.string(name)},
                        {"holders", values.number(lock.holders)},
                        {"waiters", values.number(lock.waiters)},
                        {"token", values.bigint(lock.token)},
                        {"kept", values.boolean(lock.is_kept != 0)}});
}

napi_value list(Arguments& given) {
  const Call call(given);
  const Session session = given.take_external<driftlock_client>();
  return in_thread(given, [call, session, prefix = given.take_string()] {
    std::vector<Listed> locks;
    const auto visit = [](void* user, const driftlock_listed_lock* lock) {
      static_cast<std::vector<Listed>*>(user)->emplace_back(
          std::string(lock->key, lock->key_length), *lock);
    };
    const int outcome = driftlock_list(session.get(), prefix.data(), prefix.size(), visit, &locks);
    call.answer(outcome, [locks = std::move(locks)](const Values& values) {
      return values.array(locks, [&](const Listed& each) { return listed_value(values, each); });
    });
  });
}

// Its last answer is DRIFTLOCK_CANCELLED, or an error.
napi_value watch(Arguments& given) {
  Call call(given);
  const Session session = given.take_external<driftlock_client>();
  return in_stoppable_thread(given, [call, session, name = given.take_string()]() mutable {
    const int outcome =
        driftlock_watch(session.get(), name.data(), name.size(), tell_holder, &call);
    call.answer(outcome == DRIFTLOCK_OK ? DRIFTLOCK_CANCELLED : outcome);
  });
}

napi_value stop(Arguments& given) {
  driftlock_stop_request(given.take_external<driftlock_stop>().get());
  return nullptr;
}

napi_value throw_unless_ok(const Values& values, int outcome) {
  if (outcome != DRIFTLOCK_OK)
    napi_throw_error(values.env(), driftlock_outcome_name(outcome), driftlock_last_error());
  return nullptr;
}

napi_value report_usage(Arguments& given) {
  const std::string name = given.take_string();
  const double used = given.take_number();
  return throw_unless_ok(given, driftlock_report_usage(name.c_str(), used, given.take_number()));
}

napi_value report_progress(Arguments& given) {
  return throw_unless_ok(given, driftlock_report_progress(given.take_duration_ns()));
}

template <napi_value (*kFunction)(Arguments&)>
void add(napi_env env, napi_value exports, const std::string& name) {
  const napi_callback callback = [](napi_env of_call, napi_callback_info info) {
    Arguments given(of_call, info);
    return kFunction(given);
  };
  napi_value function = nullptr;
  napi_create_function(env, name.data(), name.size(), callback, nullptr, &function);
  napi_set_named_property(env, exports, name.c_str(), function);
}

}  // namespace

extern "C" __attribute__((visibility("default"))) napi_value napi_register_module_v1(
    napi_env env, napi_value exports) {
  add<start>(env, exports, "start");
  add<keep_alive>(env, exports, "keepAlive");
  add<connect>(env, exports, "connect");
  add<close>(env, exports, "close");
  add<acquire>(env, exports, "acquire");
  add<acquire_group>(env, exports, "acquireGroup");
  add<convert>(env, exports, "convert");
  add<decline>(env, exports, "decline");
  add<drop>(env, exports, "drop");
  add<begin_work>(env, exports, "beginWork");
  add<list>(env, exports, "list");
  add<cancel>(env, exports, "cancel");
  add<release>(env, exports, "release");
  add<token>(env, exports, "token");
  add<is_held>(env, exports, "isHeld");
  add<is_lost>(env, exports, "isLost");
  add<try_resume>(env, exports, "tryResume");
  add<remaining_ms>(env, exports, "remainingMs");
  add<item>(env, exports, "item");
  add<should_step_down>(env, exports, "shouldStepDown");
  add<extend>(env, exports, "extend");
  add<keep>(env, exports, "keep");
  add<set_value>(env, exports, "setValue");
  add<extend_kept>(env, exports, "extendKept");
  add<release_kept>(env, exports, "releaseKept");
  add<query>(env, exports, "query");
  add<watch>(env, exports, "watch");
  add<stop>(env, exports, "stop");
  add<report_usage>(env, exports, "reportUsage");
  add<report_progress>(env, exports, "reportProgress");
  return exports;
}

}  // namespace driftlock::addon
