// The C interface over driftlock::Client: src/api/driftlock.h says what it promises. No
// exception leaves it.
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <deque>
#include <mutex>

#include "hw/client/connect.hpp"
#include "hw/client/election.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/process_description.hpp"
#include "hw/client/server_names.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/api/c_handles.hpp"
#include "src/client/blocking/client.hpp"

using driftlock::Client;
using driftlock::Error;
using driftlock::Lock;
using driftlock::Result;
using namespace driftlock::c_api;
using Outcome = driftlock_client::Outcome;
namespace client = driftlock::client;
namespace wire = driftlock::wire;

namespace {

int event_number(client::EventKind kind) {
  switch (kind) {
    case client::EventKind::kOpened:
      return DRIFTLOCK_EVENT_OPENED;
    case client::EventKind::kSafe:
      return DRIFTLOCK_EVENT_SAFE;
    case client::EventKind::kJeopardy:
      return DRIFTLOCK_EVENT_JEOPARDY;
    case client::EventKind::kLost:
      return DRIFTLOCK_EVENT_LOST;
    case client::EventKind::kPaused:
      return DRIFTLOCK_EVENT_PAUSED;
    case client::EventKind::kReclaimed:
      return DRIFTLOCK_EVENT_RECLAIMED;
    case client::EventKind::kRevoked:
      return DRIFTLOCK_EVENT_REVOKED;
    case client::EventKind::kDeadlock:
      return DRIFTLOCK_EVENT_DEADLOCK;
    case client::EventKind::kStepDown:
      return DRIFTLOCK_EVENT_STEP_DOWN;
    case client::EventKind::kSuspended:
      return DRIFTLOCK_EVENT_SUSPENDED;
    case client::EventKind::kResumed:
      return DRIFTLOCK_EVENT_RESUMED;
    default:
      return -1;  // of no use to a C program
  }
}

void log_loss(const client::Event& event) {
  if (event.kind == client::EventKind::kRevoked)
    warn("the lock with token " + std::to_string(event.token) + " is lost");
  if (event.kind == client::EventKind::kLost && event.locks != 0)
    warn("the lease has ended; locks lost: " + std::to_string(event.locks));
  if (event.kind == client::EventKind::kCannotResume) warn(client::kCannotResumeText);
  if (event.kind == client::EventKind::kTwoServices) warn(event.text);
}

// A structure whose size was forgotten would be taken for an empty one.
template <typename T>
bool has_size(const T* given, const char* type) {
  constexpr std::size_t kLargest = 4096;
  if (given == nullptr || (given->size > sizeof(std::size_t) && given->size <= kLargest))
    return true;
  fail(DRIFTLOCK_INVALID, std::string(type) + ".size must be set to sizeof(" + type + "), not " +
                              std::to_string(given->size));
  return false;
}

// The caller may have been built with an older, shorter structure, or a newer one.
template <typename T>
T copy_of(const T* given) {
  T copy{};
  if (given != nullptr) std::memcpy(&copy, given, std::min(given->size, sizeof(T)));
  return copy;
}

std::vector<std::string> items_in(const driftlock_lock_options& options) {
  std::vector<std::string> items;
  if (options.any_of == nullptr) return items;
  for (const char* item : std::span(options.any_of, options.any_of_count))
    items.emplace_back(item == nullptr ? "" : item);
  return items;
}

bool make_operation(const driftlock_client& owner, const char* key, std::size_t key_length,
                    const driftlock_lock_options* given, client::Operation& operation) {
  if (!has_size(given, "driftlock_lock_options") || !has_name(key, key_length)) return false;
  const driftlock_lock_options options = copy_of(given);
  if (options.mode < DRIFTLOCK_EXCLUSIVE || options.mode > DRIFTLOCK_SEMAPHORE ||
      options.wait_ns < 0 || options.hold_ns < 0 || options.hold_max_ns < 0 ||
      options.hold_min_ns < 0 || options.grace_ns < 0) {
    fail(DRIFTLOCK_INVALID, "lock options out of range");
    return false;
  }
  if (!is_ours(*owner.client)) return false;
  if (const auto longest_ns = owner.client->prepare_work(options.grace_ns)) {
    fail(DRIFTLOCK_INVALID, driftlock::explain_long_grace(options.grace_ns, *longest_ns));
    return false;
  }
  operation.op = wire::Op::kAcquire;
  operation.name_lock(owner.client->namespace_id(), {key, key_length});
  operation.mode = static_cast<wire::Mode>(options.mode);
  if (operation.mode == wire::Mode::kSemaphore) {
    operation.permits = options.permits;
    operation.permits_max = options.permits_max;
  }
  operation.wait_ns = options.wait_ns;
  operation.hold_ns = options.hold_ns;
  operation.hold_max_ns = options.hold_max_ns;
  operation.stands_by = options.stands_by != 0;
  operation.hold_min_ns = options.hold_min_ns;
  operation.resizes = options.resizes != 0;
  operation.patience_ns = client::patience_after(options.wait_ns, owner.timeout_ns);
  const driftlock::Status ranked =
      options.any_of != nullptr && options.any_of_count == 0
          ? Error{"a pool needs at least one item"}
          : set_rank(operation, options.priority, options.ask_to_yield != 0, items_in(options));
  if (!ranked.ok()) fail(DRIFTLOCK_INVALID, ranked.error().message);
  return ranked.ok();
}

bool is_reentrant(const driftlock_lock_options* given) {
  return copy_of(given).exclude_own == 0;
}

// Null unless the lock was granted.
driftlock_lock* lock_of(driftlock_client& owner, const client::Operation& operation, bool reentrant,
                        const Client::Completion& completion) {
  if (completion.reply.status != wire::Status::kOk) return nullptr;
  return new driftlock_lock{&owner, owner.client->adopt(operation, completion), nullptr, reentrant};
}

Outcome outcome_of(driftlock_client& owner, const client::Operation& operation, bool reentrant,
                   const Result<Client::Completion>& answer) {
  Outcome outcome;
  if (!answer.ok()) {
    outcome.outcome = fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
    outcome.error = last_error;
    return outcome;
  }
  const Client::Completion& completion = answer.value();
  outcome.operation = completion.id;
  outcome.reply = completion.reply;
  outcome.outcome = outcome_in(completion.reply);
  outcome.lock = lock_of(owner, operation, reentrant, completion);
  return outcome;
}

// An answer that its thread waits for by poll(2), which a signal handler ends.
struct PolledAnswer {
  PolledAnswer() : descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}
  ~PolledAnswer() {
    if (descriptor >= 0) close(descriptor);
  }
  PolledAnswer(const PolledAnswer&) = delete;
  PolledAnswer& operator=(const PolledAnswer&) = delete;

  const int descriptor;
  std::optional<Result<Client::Completion>> answer;
  std::atomic<bool> answered{false};  // writer: the client's thread; reader: the caller
};

// None where no descriptor is free.
std::optional<Result<Client::Completion>> acquire_interruptibly(Client& client,
                                                                const client::Operation& operation,
                                                                bool reentrant, bool& interrupted) {
  const auto polled = std::make_shared<PolledAnswer>();
  if (polled->descriptor < 0) return std::nullopt;
  const client::OperationId id = client.start_acquire(
      operation, reentrant, [polled](client::OperationId, Result<Client::Completion> answer) {
        polled->answer.emplace(std::move(answer));
        polled->answered.store(true, std::memory_order_release);
        const std::uint64_t one = 1;
        static_cast<void>(!write(polled->descriptor, &one, sizeof(one)));
      });
  while (!polled->answered.load(std::memory_order_acquire)) {
    pollfd waiting{polled->descriptor, POLLIN, 0};
    if (poll(&waiting, 1, -1) >= 0 || errno != EINTR || interrupted) continue;
    interrupted = true;
    client.cancel(id);
  }
  return std::move(polled->answer);
}

void signal_outcome(driftlock_client& owner, const Outcome& outcome) {
  const std::lock_guard held(owner.mutex);
  owner.outcomes.push_back(outcome);
  const std::uint64_t one = 1;
  static_cast<void>(!write(owner.descriptor, &one, sizeof(one)));
}

driftlock::ChosenSettings chosen_in(const driftlock_options& options) {
  driftlock::ChosenSettings chosen{.client_id = options.client_id};
  if (options.server != nullptr) chosen.server = options.server;
  if (options.key_file != nullptr) chosen.key_file = options.key_file;
  if (options.namespace_id != 0 || options.names_namespace != 0)
    chosen.namespace_id = options.namespace_id;
  return chosen;
}

Result<driftlock::ClientOptions> client_options_of(const driftlock_options& options,
                                                   driftlock::ClientEnvironment told) {
  for (const driftlock::Status& status :
       {driftlock::check_servers(told.server),
        driftlock::check_resume_within(options.resume_within_ns)}) {
    if (!status.ok()) return status.error();
  }
  if (options.slots == 1 || options.slots > wire::kSlotsMax)
    return Error{"slots is 2 to 255, not " + std::to_string(options.slots)};
  std::optional<std::uint64_t> id;
  if (told.client_id != 0) id = told.client_id;
  const Result<driftlock::ClientKey> key = driftlock::load_client_key(told.key_file, id);
  if (!key.ok()) return key.error();
  driftlock::ClientOptions made;
  driftlock::use_key(key.value(), told.key_file, made.session);
  made.session.slots = static_cast<std::uint8_t>(options.slots);
  made.session.term_ns = options.term_ns;
  made.session.lock_delay_ms = options.lock_delay_ms;
  made.session.resume_within_ns = options.resume_within_ns;
  made.session.take_advances = options.early_grants != 0;
  made.namespace_id = told.namespace_id;
  if (options.description != nullptr) told.telling.text = options.description;
  const driftlock::ClientDescription description = driftlock::describe_process(told.telling);
  if (const driftlock::Status fits = driftlock::check_description(description); !fits.ok())
    return fits.error();
  made.session.description = description.lines();
  made.is_described = true;
  made.short_waits_time_out = true;
  made.is_lazy = options.lazy != 0;
  made.patience_ns = options.timeout_ns > 0 ? options.timeout_ns : 5 * driftlock::kSecond;
  return made;
}

int connect_as(const driftlock_options& options, driftlock_client** out) {
  const auto told = driftlock::client_environment(chosen_in(options));
  if (!told.ok()) return fail(DRIFTLOCK_INVALID, told.error().message);
  if (!told->warning.empty()) warn(told->warning);
  Result<driftlock::ClientOptions> wanted = client_options_of(options, told.value());
  if (!wanted.ok()) return fail(DRIFTLOCK_INVALID, wanted.error().message);
  auto made = std::make_unique<driftlock_client>();
  made->descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (made->descriptor < 0) return fail(DRIFTLOCK_INVALID, "no descriptor is free");
  made->timeout_ns = wanted->patience_ns;
  wanted->on_event = [owner = made.get(), callback = options.on_event,
                      user = options.user](const client::Event& event) {
    const int number = event_number(event.kind);
    const InCallback marked(owner);
    if (event.kind == client::EventKind::kTwoServices) owner->has_two_services = true;
    log_loss(event);
    if (callback != nullptr && number >= 0 && !owner->disconnected) callback(user, number);
  };
  Result<std::unique_ptr<Client>> connected =
      driftlock::connect_udp(told->server, std::move(wanted).value());
  if (!connected.ok()) {
    return fail(made->has_two_services ? DRIFTLOCK_INVALID : DRIFTLOCK_NO_ANSWER,
                connected.error().message);
  }
  made->client = std::move(connected).value();
  *out = made.release();
  return DRIFTLOCK_OK;
}

}  // namespace

extern "C" {

const char* driftlock_last_error(void) {
  return last_error.c_str();
}

const char* driftlock_last_refusal(void) {
  thread_local std::string text;
  text = last_refusal.status == wire::Status::kOk ? "" : client::explain_refusal(last_refusal);
  return text.c_str();
}

const char* driftlock_outcome_name(int outcome) {
  if (outcome == DRIFTLOCK_NO_ANSWER) return "no_answer";
  if (outcome == DRIFTLOCK_INVALID) return "invalid";
  if (outcome == DRIFTLOCK_PENDING) return "pending";
  if (outcome == DRIFTLOCK_INTERRUPTED) return "interrupted";
  return wire::to_string(static_cast<wire::Status>(outcome));
}

const char* driftlock_version(void) {
  return DRIFTLOCK_VERSION;
}

int driftlock_connect(const driftlock_options* given, driftlock_client** out) {
  if (out == nullptr) return fail(DRIFTLOCK_INVALID, "no place for the client");
  *out = nullptr;
  if (!has_size(given, "driftlock_options")) return DRIFTLOCK_INVALID;
  return connect_as(copy_of(given), out);
}

void driftlock_disconnect(driftlock_client* owner) {
  // What a fork has copied is left as it is: its thread, and whoever held its mutexes, are the
  // parent's.
  if (owner == nullptr || !owner->client->is_ours()) return;
  if (calling_back != owner) {
    delete owner;
    return;
  }
  owner->disconnected = true;
  std::thread([owner] { delete owner; }).detach();  // a thread cannot wait for its own end
}

int driftlock_acquire(driftlock_client* owner, const char* key, size_t key_length,
                      const driftlock_lock_options* given, driftlock_lock** lock) {
  *lock = nullptr;
  client::Operation operation;
  if (!is_connected(owner) || !make_operation(*owner, key, key_length, given, operation))
    return DRIFTLOCK_INVALID;
  if (!may_block(*owner)) return DRIFTLOCK_INVALID;
  const bool reentrant = is_reentrant(given);
  const auto take = [&](const Result<Client::Completion>& answer) {
    if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
    *lock = lock_of(*owner, operation, reentrant, answer.value());
    return outcome_in(answer->reply);
  };
  if (copy_of(given).interruptible == 0)
    return take(owner->client->acquire(operation, reentrant, stop_of_thread()));
  bool interrupted = false;
  const auto answer = acquire_interruptibly(*owner->client, operation, reentrant, interrupted);
  if (!answer) return fail(DRIFTLOCK_INVALID, "no descriptor is free");
  const int outcome = take(*answer);
  const bool given_up = interrupted && outcome == DRIFTLOCK_CANCELLED;
  return given_up ? fail(DRIFTLOCK_INTERRUPTED, "a signal came") : outcome;
}

int driftlock_lead(driftlock_client* owner, const char* key, size_t key_length,
                   void (*lead)(void* user, const driftlock_lock* lock), void* user) {
  return driftlock_lead_with(owner, key, key_length, nullptr, lead, user);
}

int driftlock_lead_with(driftlock_client* owner, const char* key, size_t key_length,
                        const driftlock_lock_options* given,
                        void (*lead)(void* user, const driftlock_lock* lock), void* user) {
  if (lead == nullptr) return fail(DRIFTLOCK_INVALID, "lead is null");
  client::Operation asked;
  if (!is_connected(owner) || !make_operation(*owner, key, key_length, given, asked) ||
      !may_block(*owner))
    return DRIFTLOCK_INVALID;
  const driftlock::LockOptions options{
      .mode = asked.mode,
      .permits = asked.permits,
      .permits_max = asked.permits_max,
      .stop = given != nullptr ? stop_of_thread() : std::stop_token(),
      .hold_max_ns = asked.hold_max_ns,
      .hold_min_ns = asked.hold_min_ns,
      .resizes = asked.resizes,
      .priority = asked.priority,
      .asks_to_yield = asked.asks_to_yield,
      .any_of = items_in(copy_of(given))};
  const auto work = [&](const Lock& lock) {
    const driftlock_lock shown{owner, {}, &lock};
    if (given == nullptr) return lead(user, &shown);
    // The election's stop must not cancel the calls of the leader's last step.
    const driftlock_stop* const stop = std::exchange(stop_in_use, nullptr);
    lead(user, &shown);
    stop_in_use = stop;
  };
  const std::int64_t grace_ns = copy_of(given).grace_ns;
  const driftlock::Status led =
      driftlock::lead(*owner->client, {key, key_length}, work, options,
                      grace_ns != 0 ? grace_ns : client::kElectionGraceNs);
  if (!led.ok()) return fail(DRIFTLOCK_INVALID, led.error().message);
  return options.stop.stop_requested() ? DRIFTLOCK_CANCELLED : DRIFTLOCK_OK;
}

int driftlock_release(driftlock_lock* lock) {
  if (lock == nullptr) return DRIFTLOCK_NOT_HELD;
  if (!is_ours(*lock->owner->client)) return DRIFTLOCK_INVALID;
  const std::unique_ptr<driftlock_lock> owned(lock);
  if (calling_back == lock->owner)
    return lock->lock.is_granted() ? DRIFTLOCK_OK : DRIFTLOCK_NOT_HELD;
  const Result<wire::Status> answer = owned->owner->client->unlock(owned->lock);
  if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
  return static_cast<int>(answer.value());
}

void driftlock_release_start(driftlock_lock* lock) {
  delete lock;
}

int driftlock_in_callback(const driftlock_client* owner) {
  return calling_back == owner ? 1 : 0;
}

uint64_t driftlock_acquire_start(driftlock_client* owner, const char* key, size_t key_length,
                                 const driftlock_lock_options* given, driftlock_lock_callback done,
                                 void* user) {
  client::Operation operation;
  if (!is_connected(owner) || !make_operation(*owner, key, key_length, given, operation)) return 0;
  return owner->client->start_acquire(
      operation, is_reentrant(given),
      [owner, operation, done, user, reentrant = is_reentrant(given)](
          const client::OperationId id, const Result<Client::Completion>& answer) {
        Outcome outcome = outcome_of(*owner, operation, reentrant, answer);
        if (id == 0) return;  // the client is closed: the caller gets 0, and no callback
        outcome.operation = id;
        if (done != nullptr) {
          const InCallback marked(owner);
          done(user, id, outcome.outcome, outcome.lock);
        } else {
          signal_outcome(*owner, outcome);
        }
      });
}

void driftlock_acquire_cancel(driftlock_client* owner, uint64_t operation) {
  owner->client->cancel(operation);
}

int driftlock_descriptor(driftlock_client* owner) {
  return owner->descriptor;
}

int driftlock_next(driftlock_client* owner, uint64_t* operation, driftlock_lock** lock) {
  const std::lock_guard held(owner->mutex);
  if (owner->outcomes.empty()) return DRIFTLOCK_PENDING;
  const Outcome outcome = owner->outcomes.front();
  owner->outcomes.pop_front();
  if (owner->outcomes.empty()) {
    std::uint64_t count = 0;
    static_cast<void>(!read(owner->descriptor, &count, sizeof(count)));
  }
  *operation = outcome.operation;
  *lock = outcome.lock;
  return outcome.outcome < 0 ? fail(outcome.outcome, outcome.error) : outcome_in(outcome.reply);
}

int driftlock_still_held(const driftlock_lock* lock) {
  return lock->get().still_held() ? 1 : 0;
}

int driftlock_state(const driftlock_lock* lock) {
  const client::HolderState state = lock->get().state();
  const bool is_suspended =
      state == client::HolderState::kLost && lock->get().standing() != client::Standing::kLost;
  return is_suspended ? DRIFTLOCK_SUSPENDED : static_cast<int>(state);
}

int driftlock_await_resume(const driftlock_lock* lock, int64_t wait_ns) {
  if (lock == nullptr) return DRIFTLOCK_NOT_HELD;
  if (wait_ns > 0 && !may_block(*lock->owner)) return DRIFTLOCK_INVALID;
  const client::Standing standing = driftlock::await_resume(lock->get(), wait_ns, stop_of_thread());
  if (standing == client::Standing::kSuspended) return DRIFTLOCK_TIMEOUT;
  return standing == client::Standing::kHeld ? DRIFTLOCK_OK : DRIFTLOCK_NOT_HELD;
}

int64_t driftlock_remaining_ns(const driftlock_lock* lock) {
  return lock->get().remaining_ns();
}

int driftlock_extend(const driftlock_lock* lock) {
  return lock->get().extend() ? 1 : 0;
}

int driftlock_should_step_down(const driftlock_lock* lock) {
  return lock->get().should_step_down() ? 1 : 0;
}

size_t driftlock_item(const driftlock_lock* lock, char* item) {
  const std::size_t length = lock->get().item().copy(item, DRIFTLOCK_ITEM_SIZE - 1);
  item[length] = 0;
  return length;
}

uint64_t driftlock_token(const driftlock_lock* lock) {
  return lock->get().token();
}

}  // extern "C"
