// driftlock for C++20, over the stable C interface. Link with `pkg-config --libs driftlock`.
//
// Any thread may use a connection, a mutex or a semaphore; a held_lock is used by one at a time.
// Locks are not recursive. Errors are thrown as std::system_error, or stored in a std::error_code
// that is passed last. A lease can end at any time: ask held(), and give token() to the resource.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <coroutine>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "driftlock_options.hpp"

namespace driftlock {

// A granted lock, or none. It keeps its connection open, and is released when destroyed.
class held_lock {
 public:
  held_lock() = default;
  held_lock(api_detail::client_ptr owner, driftlock_lock* lock)
      : owner_(std::move(owner)), lock_(lock) {}
  held_lock(held_lock&& other) noexcept { *this = std::move(other); }
  held_lock& operator=(held_lock&& other) noexcept {
    driftlock_release(std::exchange(lock_, std::exchange(other.lock_, nullptr)));
    owner_ = std::move(other.owner_);
    return *this;
  }
  ~held_lock() { driftlock_release(lock_); }

  explicit operator bool() const noexcept { return lock_ != nullptr; }
  // True until a grace before the node might grant the lock to another. Once false, only a
  // resumption makes it true.
  [[nodiscard]] bool held() const noexcept { return lock_ && driftlock_still_held(lock_) != 0; }
  [[nodiscard]] std::uint64_t token() const noexcept { return lock_ ? driftlock_token(lock_) : 0; }
  // Empty unless the lock is an item of a pool.
  [[nodiscard]] std::string item() const {
    std::array<char, DRIFTLOCK_ITEM_SIZE> name{};
    return {name.data(), lock_ ? driftlock_item(lock_, name.data()) : 0};
  }
  [[nodiscard]] std::chrono::nanoseconds remaining() const noexcept {
    return std::chrono::nanoseconds(lock_ ? driftlock_remaining_ns(lock_) : 0);
  }
  // Waits while the lock is suspended. True if it is held, with the same token.
  [[nodiscard]] bool await_resume(wait_time wait = forever) const noexcept {
    return driftlock_await_resume(lock_, wait.ns) == DRIFTLOCK_OK;
  }
  // Starts the longest hold anew, without a request. False if the lock is lost.
  bool extend() const noexcept { return lock_ && driftlock_extend(lock_) != 0; }
  // Whether a node expects this program to fail soon, and asks it to unlock for a waiter.
  [[nodiscard]] bool should_step_down() const noexcept {
    return lock_ && driftlock_should_step_down(lock_) != 0;
  }

  // Returns an error if the lock was not held until now.
  std::error_code unlock() noexcept {
    const bool was_held = held();
    const int outcome = driftlock_release(std::exchange(lock_, nullptr));
    return was_held || outcome == DRIFTLOCK_OK ? api_detail::code(outcome) : errc::not_held;
  }
  // Returns at once; the library repeats the release until it is answered.
  void unlock_nowait() noexcept { driftlock_release_start(std::exchange(lock_, nullptr)); }
  // Unlocks all of them, batched into shared datagrams.
  friend std::error_code unlock_each(std::vector<held_lock>& locks) {
    std::vector<driftlock_lock*> handles;
    handles.reserve(locks.size());
    for (held_lock& each : locks) handles.push_back(std::exchange(each.lock_, nullptr));
    return api_detail::code(driftlock_release_each(handles.data(), handles.size()));
  }

  // As driftlock_keep(). Returns the handle for connection::extend_kept() and release_kept().
  std::string keep(std::chrono::nanoseconds time, std::error_code& error) const {
    std::array<char, DRIFTLOCK_HANDLE_SIZE> handle{};
    error = api_detail::code(driftlock_keep(lock_, time.count(), handle.data()));
    return handle.data();
  }
  std::string keep(std::chrono::nanoseconds time) const {
    std::error_code error;
    std::string handle = keep(time, error);
    api_detail::check(error, "keep");
    return handle;
  }
  // Sets the lock's value. Queries and watchers get it until this hold ends.
  void set_value(std::string_view value, std::error_code& error) const {
    error = api_detail::code(driftlock_set_value(lock_, value.data(), value.size()));
  }
  void set_value(std::string_view value) const {
    std::error_code error;
    set_value(value, error);
    api_detail::check(error, "set_value");
  }

  // An upgrade issues a new token. After a refusal the lock is held as before.
  void convert(lock_mode mode, wait_time wait, std::error_code& error) {
    error = api_detail::code(driftlock_convert(lock_, static_cast<int>(mode), wait.ns));
  }
  void convert(lock_mode mode, wait_time wait = forever) {
    std::error_code error;
    convert(mode, wait, error);
    api_detail::check(error, "convert");
  }

 private:
  friend class connection;
  api_detail::client_ptr owner_;
  driftlock_lock* lock_ = nullptr;
};

std::error_code unlock_each(std::vector<held_lock>& locks);

using lock_handler = std::function<void(std::error_code, held_lock)>;
// Runs a function elsewhere, such as in the program's event loop.
using executor = std::function<void(std::function<void()>)>;

namespace api_detail {

struct pending {
  client_ptr owner;
  lock_handler done;
  std::optional<std::stop_callback<std::function<void()>>> on_stop;

  static void finish(void* user, std::uint64_t, int outcome, driftlock_lock* lock) noexcept {
    const std::unique_ptr<std::shared_ptr<pending>> self(
        static_cast<std::shared_ptr<pending>*>(user));
    (*self)->done(code(outcome), held_lock((*self)->owner, lock));
  }
};

// `done` may destroy the caller before this returns, so the caller's data is not used after the
// start.
inline void start(client_ptr owner, std::string_view name, const lock_options& given,
                  lock_handler done) {
  driftlock_client* const handle = owner.get();
  const auto state = std::make_shared<pending>();
  state->owner = std::move(owner);
  state->done = std::move(done);
  std::stop_token stop = given.stop;
  const c_options options(given);
  void* const user = new std::shared_ptr<pending>(state);
  const auto id =
      driftlock_acquire_start(handle, name.data(), name.size(), &options, pending::finish, user);
  if (id == 0) return pending::finish(user, 0, DRIFTLOCK_INVALID, nullptr);
  state->on_stop.emplace(std::move(stop), [handle, id] { driftlock_acquire_cancel(handle, id); });
}

}  // namespace api_detail

// `co_await` gives a held_lock. Do not destroy a coroutine that waits: stop it by its stop token.
class [[nodiscard]] lock_awaiter {
 public:
  lock_awaiter(api_detail::client_ptr owner, std::string_view name, lock_options options)
      : owner_(std::move(owner)), name_(name), options_(std::move(options)) {}
  // Without this the coroutine goes on in the library's thread, which must not be held up.
  lock_awaiter resume_on(executor post) && {
    post_ = std::move(post);
    return std::move(*this);
  }
  lock_awaiter error_to(std::error_code& error) && {
    told_ = &error;
    return std::move(*this);
  }

  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> waiter) {
    api_detail::start(owner_, name_, options_,
                      [this, waiter, post = post_](std::error_code error, held_lock lock) {
                        (told_ ? *told_ : error_) = error;
                        if (error) cause_ = api_detail::cause_of(error);
                        lock_ = std::move(lock);
                        post ? post(waiter) : waiter.resume();
                      });
  }
  held_lock await_resume() {
    api_detail::check(error_, name_, cause_.c_str());
    return std::move(lock_);
  }

 private:
  api_detail::client_ptr owner_;
  std::string name_, cause_;
  lock_options options_;
  executor post_;
  std::error_code error_;
  std::error_code* told_ = nullptr;
  held_lock lock_;
};

// Copies share one session, which is closed when the last of them and of their locks is gone.
class connection {
 public:
  connection() = default;
  explicit connection(api_detail::client_ptr owner) : owner_(std::move(owner)) {}
  explicit operator bool() const noexcept { return owner_ != nullptr; }
  [[nodiscard]] driftlock_client* native_handle() const noexcept { return owner_.get(); }

  [[nodiscard]] held_lock lock(std::string_view name, const lock_options& given,
                               std::error_code& error) const {
    if (given.stop.stop_possible() && driftlock_in_callback(owner_.get()) == 0) {
      const auto answer = std::make_shared<std::promise<held_lock>>();
      std::future<held_lock> granted = answer->get_future();
      async_lock(name, given, [answer, &error](std::error_code outcome, held_lock taken) {
        error = outcome;
        answer->set_value(std::move(taken));
      });
      return granted.get();
    }
    const api_detail::c_options options(given);
    driftlock_lock* taken = nullptr;
    error = api_detail::code(
        driftlock_acquire(owner_.get(), name.data(), name.size(), &options, &taken));
    return {owner_, taken};
  }
  [[nodiscard]] held_lock lock(std::string_view name, const lock_options& options = {}) const {
    std::error_code error;
    held_lock taken = lock(name, options, error);
    api_detail::check(error, name);
    return taken;
  }

  // 1 to 16 locks, all or none.
  [[nodiscard]] std::vector<held_lock> lock_all(const std::vector<group_member>& group,
                                                wait_time wait, std::error_code& error) const {
    const std::vector<driftlock_group_member> members = api_detail::to_c(group);
    std::vector<driftlock_lock*> taken(group.size());
    std::vector<held_lock> locks;
    locks.reserve(group.size());
    error = api_detail::code(driftlock_acquire_group(owner_.get(), members.data(), members.size(),
                                                     wait.ns, taken.data()));
    for (std::size_t i = 0; !error && i < taken.size(); ++i) locks.emplace_back(owner_, taken[i]);
    return locks;
  }
  [[nodiscard]] std::vector<held_lock> lock_all(const std::vector<group_member>& group,
                                                wait_time wait = forever) const {
    std::error_code error;
    std::vector<held_lock> locks = lock_all(group, wait, error);
    api_detail::check(error, "group");
    return locks;
  }

  // Tries any number of independent locks, batched into shared datagrams. If one is not granted,
  // its result is empty and `errors` has the reason at the same index.
  [[nodiscard]] std::vector<held_lock> try_lock_each(const std::vector<group_member>& wanted,
                                                     std::vector<std::error_code>& errors) const {
    std::vector<int> outcomes(wanted.size());
    std::vector<driftlock_lock*> taken(wanted.size());
    std::vector<held_lock> locks(wanted.size());
    errors.resize(wanted.size());
    driftlock_try_each(owner_.get(), api_detail::to_c(wanted).data(), wanted.size(),
                       outcomes.data(), taken.data());
    for (std::size_t i = 0; i < taken.size(); ++i) {
      errors[i] = api_detail::code(outcomes[i]);
      if (taken[i] != nullptr) locks[i] = held_lock(owner_, taken[i]);
    }
    return locks;
  }

  // As driftlock_lead_with(). `work` must return once held() is false, and must not throw. The
  // result says why the election has ended, unless the work has ended by itself.
  std::error_code lead(std::string_view name, const lock_options& given,
                       std::function<void(const held_lock&)> work) const {
    const auto call = [](void* user, const driftlock_lock* lock) noexcept {
      held_lock borrowed(nullptr, const_cast<driftlock_lock*>(lock));
      (*static_cast<decltype(work)*>(user))(borrowed);
      borrowed.lock_ = nullptr;
    };
    const std::shared_ptr<driftlock_stop> stop(driftlock_stop_new(), driftlock_stop_free);
    const std::stop_callback resign(given.stop, [&stop] { driftlock_stop_request(stop.get()); });
    const api_detail::c_options options(given);
    driftlock_stop_use(stop.get());
    return api_detail::code(
        driftlock_lead_with(owner_.get(), name.data(), name.size(), &options, call, &work));
  }
  // A future, a coroutine or a generator would run after the release. Finish it within `work`.
  template <api_detail::defers_work<const held_lock&> Work>
  std::error_code lead(std::string_view, const lock_options&, Work) const = delete;
  // As driftlock_close(), for all copies. Each lock stays taken until it is unlocked or destroyed.
  void close() const {
    api_detail::check(api_detail::code(driftlock_close(owner_.get())), "close");
  }
  // Closes, and releases all locks at once, even if work still runs under them.
  void abandon() const {
    driftlock_work_abandon(owner_.get());
    close();
  }

  // Both return false if the kept lock has ended already.
  bool extend_kept(const std::string& handle, std::chrono::nanoseconds time) const {
    return was_kept(driftlock_extend_kept(owner_.get(), handle.c_str(), time.count()));
  }
  bool release_kept(const std::string& handle) const {
    return was_kept(driftlock_release_kept(owner_.get(), handle.c_str()));
  }

  [[nodiscard]] lock_state query(std::string_view name) const {
    lock_state state;
    const auto told = [](void* user, const driftlock_holder* holder) noexcept {
      *static_cast<lock_state*>(user) = {holder->holders, holder->waiters,
                                         holder->token,   holder->kept_until_ns != 0,
                                         holder->who,     {holder->value, holder->value_length}};
    };
    api_detail::check(
        api_detail::code(driftlock_query(owner_.get(), name.data(), name.size(), told, &state)),
        name);
    return state;
  }
  // The locks in use whose names begin with `prefix`, sorted by name.
  [[nodiscard]] std::vector<listed_lock> list(std::string_view prefix = {}) const {
    std::vector<listed_lock> locks;
    const auto visit = [](void* user, const driftlock_listed_lock* lock) noexcept {
      static_cast<std::vector<listed_lock>*>(user)->push_back({{lock->key, lock->key_length},
                                                               lock->holders,
                                                               lock->waiters,
                                                               lock->token,
                                                               lock->is_kept != 0});
    };
    api_detail::check(
        api_detail::code(driftlock_list(owner_.get(), prefix.data(), prefix.size(), visit, &locks)),
        "list");
    return locks;
  }

  // The node's forecast of this connection's wait for the lock, or of a new one; 0 if it has none.
  [[nodiscard]] std::chrono::nanoseconds expected_wait(std::string_view name) const {
    std::int64_t wait_ns = 0;
    api_detail::check(
        api_detail::code(driftlock_expected_wait(owner_.get(), name.data(), name.size(), &wait_ns)),
        name);
    return std::chrono::nanoseconds(wait_ns);
  }

  // `done` is called once: on the library's thread, or at once for a bad argument. It must not
  // throw.
  void async_lock(std::string_view name, const lock_options& options, lock_handler done) const {
    api_detail::start(owner_, name, options, std::move(done));
  }
  lock_awaiter async_lock(std::string_view name, const lock_options& options) const {
    return {owner_, name, options};
  }
  lock_awaiter async_lock(std::string_view name) const { return {owner_, name, {}}; }

 private:
  static bool was_kept(int outcome) {
    if (outcome != DRIFTLOCK_NOT_HELD) api_detail::check(api_detail::code(outcome), "kept lock");
    return outcome == DRIFTLOCK_OK;
  }

  api_detail::client_ptr owner_;
};

[[nodiscard]] inline connection connect(const connect_options& given, std::error_code& error) {
  using handler = std::function<void(session_event)>;
  const auto on_event = std::make_shared<handler>(given.on_event);
  driftlock_options options{};
  options.size = sizeof(options);
  options.server = given.server.empty() ? nullptr : given.server.c_str();
  options.key_file = given.key_file.empty() ? nullptr : given.key_file.c_str();
  options.client_id = given.client_id;
  options.namespace_id = given.namespace_id.value_or(0);
  options.names_namespace = given.namespace_id.has_value();
  options.term_ns = given.term.count();
  options.timeout_ns = given.timeout.count();
  options.lock_delay_ms = given.lock_delay.count();
  options.description = given.description.c_str();
  options.early_grants = given.early_grants;
  options.slots = given.slots;
  options.lazy = given.lazy;
  options.resume_within_ns = given.resume_within.count();
  options.user = on_event.get();
  options.on_event = [](void* user, int event) noexcept {
    if (const handler& tell = *static_cast<handler*>(user)) tell(static_cast<session_event>(event));
  };
  driftlock_client* handle = nullptr;
  error = api_detail::code(driftlock_connect(&options, &handle));
  if (error) return {};
  return connection(
      api_detail::client_ptr(handle, [on_event](auto* last) { driftlock_disconnect(last); }));
}
[[nodiscard]] inline connection connect(const connect_options& options = {}) {
  std::error_code error;
  connection made = connect(options, error);
  api_detail::check(error, "connect");
  return made;
}
[[nodiscard]] inline connection connect(std::string server, std::string key_file) {
  return connect({.server = std::move(server), .key_file = std::move(key_file)});
}

namespace api_detail {

// Unlike a std::thread::id, the number is never given to a later thread. It must be the same in all
// shared objects of a program, also in those built with -fvisibility=hidden.
[[gnu::visibility("default")]] inline std::uint64_t thread_number() noexcept {
  static std::atomic<std::uint64_t> last{0};
  thread_local const std::uint64_t kNumber = ++last;
  return kNumber;
}

// Keeps each thread's grant: after a lost lease two threads may both believe that they have one.
class lockable {
 public:
  lockable(connection service, std::string name)
      : service_(std::move(service)), name_(std::move(name)) {}
  // These describe the calling thread's grant; false and 0 if it has none.
  [[nodiscard]] bool held() const { return of_own(&held_lock::held); }
  [[nodiscard]] std::uint64_t token() const { return of_own(&held_lock::token); }

 protected:
  bool take(const lock_options& options) {
    std::error_code error;
    held_lock taken = service_.lock(name_, options, error);
    const bool in_use = error == errc::busy || error == errc::timeout || error == errc::not_ready;
    if (in_use && options.wait.ns != forever.ns) return false;
    check(error, name_);
    const std::lock_guard guard(guard_);
    grants_.emplace(thread_number(), std::move(taken));
    return true;
  }
  void give_back() noexcept {
    held_lock last;  // released after the guard
    const std::lock_guard guard(guard_);
    if (grants_.empty()) return;
    const auto own = grants_.find(thread_number());
    last = std::move(grants_.extract(own != grants_.end() ? own : grants_.begin()).mapped());
  }

 private:
  template <class T>
  T of_own(T (held_lock::*ask)() const noexcept) const {
    const std::lock_guard guard(guard_);
    const auto own = grants_.find(thread_number());
    return own != grants_.end() ? (own->second.*ask)() : T{};
  }

  connection service_;
  std::string name_;
  mutable std::mutex guard_;
  std::multimap<std::uint64_t, held_lock> grants_;
};

}  // namespace api_detail

// As std::shared_timed_mutex, across machines: for std::unique_lock, scoped_lock and shared_lock.
class mutex : public api_detail::lockable {
 public:
  using lockable::lockable;
  void lock() { take({}); }
  bool try_lock() { return try_lock_for(no_wait); }
  bool try_lock_for(wait_time wait) { return take({.wait = wait}); }
  bool try_lock_until(wait_time end) { return try_lock_for(end); }
  void unlock() noexcept { give_back(); }
  void lock_shared() { try_lock_shared_for(forever); }
  bool try_lock_shared() { return try_lock_shared_for(no_wait); }
  bool try_lock_shared_for(wait_time wait) { return take({lock_mode::shared, wait}); }
  bool try_lock_shared_until(wait_time end) { return try_lock_shared_for(end); }
  void unlock_shared() noexcept { give_back(); }
};

// As std::counting_semaphore, but it releases only permits that it has acquired.
class counting_semaphore : public api_detail::lockable {
 public:
  counting_semaphore(connection service, std::string name, std::uint16_t size)
      : lockable(std::move(service), std::move(name)), size_(size) {
    if (size == 0) api_detail::check(errc::invalid, "semaphore", "its size is 0");
  }
  void acquire() { try_acquire_for(forever); }
  bool try_acquire() { return try_acquire_for(no_wait); }
  bool try_acquire_for(wait_time wait) { return take({.wait = wait, .permits_max = size_}); }
  bool try_acquire_until(wait_time end) { return try_acquire_for(end); }
  void release() noexcept { give_back(); }

 private:
  std::uint16_t size_;
};

// As driftlock_report_usage() and driftlock_report_progress(). They throw for a wrong argument.
inline void report_usage(const std::string& name, double used, double limit) {
  api_detail::check(api_detail::code(driftlock_report_usage(name.c_str(), used, limit)), name);
}
inline void report_progress(std::chrono::nanoseconds within = {}) {
  api_detail::check(api_detail::code(driftlock_report_progress(within.count())), "progress");
}

}  // namespace driftlock
