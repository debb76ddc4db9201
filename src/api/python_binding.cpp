// What the Python package calls in libdriftlock (tools/python/driftlock/binding.py has the other
// side). No call back into Python, and no call that waits for a lock: the interpreter must stay
// free to handle signals. The "1" in the names changes with these structures; a package that does
// not find its own refuses the library.
#include <sys/eventfd.h>

#include <atomic>
#include <cstring>
#include <deque>

#include "hw/client/connect.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/stderr_line.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::python {

constexpr int kNoAnswer = -1;
constexpr int kInvalid = -2;
constexpr int kPending = -3;
constexpr std::uint8_t kInLoop = 2;  // the caller's event loop calls driftlock_python1_receive()

// Packed by Python; the lock's name follows, or mode, length and key of each member of a group.
struct [[gnu::packed]] PythonQuestion {
  wire::Op op;
  wire::Mode mode;
  std::uint8_t blocks;      // or kInLoop
  std::uint8_t hold_index;  // release, convert: which of the holds of `granted_by`
  std::uint16_t permits;
  std::uint16_t permits_max;
  std::int64_t wait_ns;
  std::int64_t hold_ns;  // query: the number of the last change seen
  std::uint16_t name_length;
};

// Follows the name of an acquire whose `hold_index` is 1.
struct [[gnu::packed]] AcquireTerms {
  std::int64_t hold_max_ns;
  std::uint8_t flags;  // 1: it stands by; 2: it resizes; 4: RankTerms follow
};

// It is followed by an ItemList.
struct [[gnu::packed]] RankTerms {
  std::uint8_t priority;
  std::uint8_t asks_to_yield;
  std::uint16_t items_length;
};

// Follows the name of a wire::TextRequest, and is followed by its text.
struct [[gnu::packed]] TextTerms {
  std::uint64_t token;
  std::uint64_t argument;
  std::uint16_t namespace_id;
  std::uint16_t text_length;
};

struct PythonSettings {
  const char* servers;
  const char* key;  // 32 bytes
  const char* key_file;
  const char* description;
  std::uint64_t client_id;
  std::int64_t term_ns;
  std::int64_t patience_ns;
  std::uint32_t lock_delay_ms;
  std::uint16_t namespace_id;
  bool encrypt;
  bool early_grants;  // in what was padding, which ctypes clears
};

struct PythonTerms {
  std::int64_t resume_within_ns;
  std::int64_t connect_ns;
  int bell;  // an eventfd that counts the answers for driftlock_python1_next(), and the end; or -1
};

struct PythonConnection {
  void ring() {
    changed.notify_all();
    if (bell >= 0) eventfd_write(bell, 1);
  }

  std::mutex mutex;  // guards `answered` and `ended`
  std::condition_variable changed;
  std::deque<client::OperationId> answered;
  bool ended = false;
  int bell = -1;
  std::atomic<int> refusal = kNoAnswer;
  Nanoseconds patience_ns = 0;
  std::shared_ptr<Client> client;
};

struct Hold {
  client::LockName name;
  std::shared_ptr<client::LockView> view;
  std::shared_ptr<client::Work> work;  // of a leader; set before the program has the lock
  std::atomic<std::uint64_t> token = 0;
  std::atomic<bool> given_up = false;
};

// One operation, and the locks that it was granted. They are released with it, so that an interrupt
// at any point in Python leaves none behind.
class Call {
 public:
  explicit Call(const std::shared_ptr<Client>& of) : client(of) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() {
    for (Hold& hold : holds) give_up(hold);
  }

  void give_up(Hold& hold) const {
    if (const auto alive = hold.work ? client.lock() : nullptr) alive->end_work(hold.work);
    if (hold.given_up.exchange(true) || hold.view->lost()) return;
    client::Operation release;
    release.op = wire::Op::kRelease;
    release.name = hold.name;
    release.token = hold.token;
    if (const auto alive = client.lock()) alive->start(release, nullptr);
  }

  void finish(const Result<client::Completion>& answer) {
    if (!answer.ok()) {
      const bool lost = named != nullptr && named->view->lost();
      return fail(lost ? static_cast<int>(wire::Status::kNotHeld) : kNoAnswer, answer.error());
    }
    text.assign(reinterpret_cast<const char*>(&answer->reply), sizeof(wire::Reply));
    text.append(answer->page.begin(), answer->page.end());
    if (answer->reply.status == wire::Status::kOk) take_grants(answer.value());
    outcome = static_cast<int>(answer->reply.status);
  }
  void fail(int how, const Error& error) {
    text = error.message;
    outcome = how;
  }

  const std::weak_ptr<Client> client;
  client::Operation operation;
  std::shared_ptr<Hold> named;          // by a release or a conversion
  std::atomic<int> outcome = kPending;  // published after the fields below are written
  std::string text;                     // the reply and its page, or why there is none
  std::vector<Hold> holds;

 private:
  void take_grants(const client::Completion& answer) {
    if (operation.op == wire::Op::kConvert) named->token = answer.reply.token;
    const bool single = operation.op == wire::Op::kAcquire;
    holds = std::vector<Hold>(single ? 1 : answer.group.size());
    for (std::size_t i = 0; i < holds.size(); ++i) {
      holds[i].name = single ? granted_name(operation, answer) : operation.group[i].name;
      holds[i].view = single ? answer.lock : answer.group[i].lock;
      holds[i].token = single ? answer.reply.token : answer.group[i].token;
    }
  }
};

// In Python's memory.
struct Handle {
  std::shared_ptr<Call>* call;
  client::OperationId id;
};

namespace {

// Set while this thread is in driftlock_python1_receive().
thread_local std::vector<client::OperationId>* answered_in_loop = nullptr;

Call& begin(Handle& handle, const PythonConnection& connection) {
  handle.call = new std::shared_ptr<Call>(std::make_shared<Call>(connection.client));
  return **handle.call;
}

void read_rank(const char* bytes, client::Operation& operation) {
  const auto terms = wire::load<RankTerms>(reinterpret_cast<const std::uint8_t*>(bytes));
  operation.priority = terms.priority;
  operation.asks_to_yield = terms.asks_to_yield != 0;
  operation.text.assign(bytes + sizeof(terms), terms.items_length);
}

void read_question(const PythonQuestion& asked, const PythonConnection& connection,
                   client::Operation& operation) {
  operation.op = asked.op;
  operation.mode = asked.mode;
  operation.permits = asked.permits;
  operation.permits_max = asked.permits_max;
  operation.wait_ns = asked.wait_ns;
  operation.hold_ns = asked.hold_ns;
  operation.patience_ns = connection.patience_ns;
  operation.asks_who = asked.op == wire::Op::kQuery;
  if (operation.asks_who) operation.page_from = static_cast<std::uint64_t>(asked.hold_ns);
  const bool group = asked.op == wire::Op::kAcquireGroup;
  if (group || asked.op == wire::Op::kAcquire)
    operation.patience_ns = client::patience_after(asked.wait_ns, connection.patience_ns);
  operation.passes_release = asked.op == wire::Op::kAcquire && asked.mode != wire::Mode::kSemaphore;
  operation.own_hold = group || operation.passes_release;
  const std::uint16_t space = connection.client->namespace_id();
  std::string_view name(reinterpret_cast<const char*>(&asked + 1), asked.name_length);
  if (asked.op == wire::Op::kAcquire && asked.hold_index == 1) {
    const auto terms =
        wire::load<AcquireTerms>(reinterpret_cast<const std::uint8_t*>(name.data() + name.size()));
    operation.hold_max_ns = terms.hold_max_ns;
    operation.stands_by = (terms.flags & 1) != 0;
    operation.resizes = (terms.flags & 2) != 0;
    if ((terms.flags & 4) != 0) read_rank(name.data() + name.size() + sizeof(terms), operation);
  } else if (client::is_text_request(asked.op)) {
    const char* const end = name.data() + name.size();
    const auto terms = wire::load<TextTerms>(reinterpret_cast<const std::uint8_t*>(end));
    operation.token = terms.token;
    operation.set_argument(terms.argument);
    operation.text.assign(end + sizeof(terms), terms.text_length);
    return operation.name_lock(terms.namespace_id, name);
  }
  if (!group && !name.empty()) operation.name_lock(space, name);
  while (group && !name.empty()) {
    const std::size_t length = static_cast<unsigned char>(name[1]);
    operation.group.push_back({{space, name.substr(2, length)}, static_cast<wire::Mode>(name[0])});
    name.remove_prefix(2 + length);
  }
}

}  // namespace

extern "C" {

// Null if it fails; `failure` says why.
PythonConnection* driftlock_python1_open(const PythonSettings* settings, const PythonTerms* terms,
                                         Handle* failure) {
  auto connection = std::make_unique<PythonConnection>();
  connection->bell = terms->bell;
  ClientKey key;
  key.id = settings->client_id;
  std::memcpy(key.key.words.data(), settings->key, sizeof(key.key.words));
  ClientOptions options;
  use_key(key, settings->key_file, options.session);
  options.session.encrypt = settings->encrypt;
  options.session.take_advances = settings->early_grants;
  options.session.term_ns = settings->term_ns;
  options.session.lock_delay_ms = settings->lock_delay_ms;
  options.session.resume_within_ns = terms->resume_within_ns;
  options.connect_ns = terms->connect_ns;
  options.session.description = settings->description;
  options.namespace_id = settings->namespace_id;
  options.patience_ns = connection->patience_ns = settings->patience_ns;
  options.short_waits_time_out = true;
  options.on_event = [&refusal = connection->refusal](const client::Event& event) {
    if (event.kind == client::EventKind::kOpenRefused) refusal = static_cast<int>(event.status);
    if (event.kind == client::EventKind::kCannotResume) warn_if_room(client::kCannotResumeText);
    if (event.kind == client::EventKind::kTwoServices) {
      refusal = kInvalid;
      warn_if_room(event.text.c_str());
    }
  };
  Result<std::unique_ptr<Client>> client = connect_udp(settings->servers, std::move(options));
  if (!client.ok()) {
    begin(*failure, *connection).fail(connection->refusal, client.error());
    return nullptr;
  }
  connection->client = std::move(client).value();
  return connection.release();
}

// The Python package of release 0.2.0 calls this.
PythonConnection* driftlock_python1_connect_resuming(const PythonSettings* settings,
                                                     std::int64_t resume_within_ns,
                                                     Handle* failure) {
  const PythonTerms terms{.resume_within_ns = resume_within_ns, .connect_ns = 0, .bell = -1};
  return driftlock_python1_open(settings, &terms, failure);
}

// Blocks until a pending call has its answer; 0 after driftlock_python1_end().
std::uint64_t driftlock_python1_next(PythonConnection* connection) {
  std::unique_lock held(connection->mutex);
  connection->changed.wait(
      held, [connection] { return connection->ended || !connection->answered.empty(); });
  if (connection->ended) return 0;
  const client::OperationId id = connection->answered.front();
  connection->answered.pop_front();
  return id;
}

int driftlock_python1_descriptor(PythonConnection* connection) {
  return connection->client->descriptor();
}

// Returns the number of calls that have got their answers, or -1 if the client has ended. `ids`
// lasts until this thread's next call. After more than one answer, call driftlock_python1_send().
int driftlock_python1_receive(PythonConnection* connection, const std::uint64_t** ids) {
  thread_local std::vector<client::OperationId> answered;
  answered.clear();
  answered_in_loop = &answered;
  const bool goes_on = connection->client->receive_in_loop();
  answered_in_loop = nullptr;
  if (answered.size() <= 1) connection->client->send_in_loop();
  *ids = answered.data();
  return goes_on ? static_cast<int>(answered.size()) : -1;
}

void driftlock_python1_send(PythonConnection* connection) {
  connection->client->send_in_loop();
}

void driftlock_python1_end(PythonConnection* connection) {
  if (!connection->client->is_ours()) return;
  const std::lock_guard held(connection->mutex);
  if (!std::exchange(connection->ended, true)) connection->ring();
}

void driftlock_python1_end_waits(PythonConnection* connection) {
  connection->client->begin_close();
}

void driftlock_python1_close(PythonConnection* connection) {
  connection->client->close_all();
}

void driftlock_python1_disconnect(PythonConnection* connection) {
  if (!connection->client->is_ours()) return;
  driftlock_python1_close(connection);
  delete connection;
}

// The node's status, kNoAnswer or kPending.
int driftlock_python1_ask(PythonConnection* connection, Handle* handle, const PythonQuestion* asked,
                          const Handle* granted_by) {
  constexpr Nanoseconds kBlocksNs = 5 * kMillisecond;
  Call& call = begin(*handle, *connection);
  read_question(*asked, *connection, call.operation);
  if (granted_by != nullptr) {
    const std::shared_ptr<Call>& grant = *granted_by->call;
    call.named = {grant, &grant->holds[asked->hold_index]};
    call.operation.name = call.named->name;
    call.operation.token = call.named->token;
    if (asked->op == wire::Op::kRelease) call.named->given_up = true;
  }
  const auto late = [connection, kept = *handle->call](client::OperationId id, const auto& answer) {
    kept->finish(answer);
    if (answered_in_loop != nullptr) return answered_in_loop->push_back(id);
    const std::lock_guard held(connection->mutex);
    connection->answered.push_back(id);
    if (!connection->ended) connection->ring();
  };
  if (asked->blocks == kInLoop) connection->client->enter_loop();
  const auto answer = connection->client->call_briefly(
      call.operation, asked->blocks == 1 ? kBlocksNs : 0, late, handle->id);
  if (answer) call.finish(*answer);
  return call.outcome;
}

// Its text has, for each lock, seven numbers of 64 bits and the key.
int driftlock_python1_held(PythonConnection* connection, Handle* handle) {
  Call& call = begin(*handle, *connection);
  const Result<std::vector<OwnLock>> locks = connection->client->held();
  if (!locks.ok()) {
    call.fail(kNoAnswer, locks.error());
    return kNoAnswer;
  }
  for (const OwnLock& each : locks.value()) {
    constexpr std::uint16_t kAll = 0xFFFF;  // the permits of a reader-writer lock
    const std::array<std::uint64_t, 7> numbers{
        each.token,
        each.session_id,
        static_cast<std::uint64_t>(each.lease_end_ns),
        each.mode == wire::Mode::kExclusive ? kAll : each.permits,
        each.mode == wire::Mode::kSemaphore ? each.permits_max : kAll,
        each.namespace_id,
        each.key.size()};
    call.text.append(reinterpret_cast<const char*>(numbers.data()), sizeof(numbers))
        .append(each.key);
  }
  return call.outcome = 0;
}

// Its text has a wire::ListedLock and the name for each lock.
int driftlock_python1_list(PythonConnection* connection, Handle* handle, const char* prefix,
                           std::size_t prefix_length) {
  Call& call = begin(*handle, *connection);
  const Result<std::vector<LockInUse>> locks = connection->client->list({prefix, prefix_length});
  if (!locks.ok()) {
    call.fail(kNoAnswer, locks.error());
    return kNoAnswer;
  }
  for (const LockInUse& each : locks.value()) {
    const wire::ListedLock entry{static_cast<std::uint16_t>(each.name.size()),
                                 each.mode,
                                 each.is_kept,
                                 each.holders,
                                 each.waiters,
                                 each.token};
    call.text.append(reinterpret_cast<const char*>(&entry), sizeof(entry)).append(each.name);
  }
  return call.outcome = 0;
}

int driftlock_python1_outcome(const Handle* handle) {
  return (*handle->call)->outcome;
}

const char* driftlock_python1_text(const Handle* handle, std::size_t* length) {
  *length = (*handle->call)->text.size();
  return (*handle->call)->text.data();
}

std::uint64_t driftlock_python1_token(const Handle* handle, int index) {
  return (*handle->call)->holds[index].token;
}

std::int64_t driftlock_python1_left_ns(const Handle* handle, int index) {
  const Hold& hold = (*handle->call)->holds[index];
  const Nanoseconds now_ns = SystemClock().local_ns();
  if (hold.given_up || hold.view->state(now_ns) == client::HolderState::kLost) return 0;
  if (hold.work != nullptr) return hold.work->left_ns(now_ns);
  const auto alive = (*handle->call)->client.lock();
  const bool is_held = alive && alive->standing_of(*hold.view, now_ns) == client::Standing::kHeld;
  return is_held ? hold.view->steps_left_ns(now_ns) : 0;
}

// Also true during the grace, and while the client closes.
bool driftlock_python1_is_granted(const Handle* handle, int index) {
  const Hold& hold = (*handle->call)->holds[index];
  return !hold.given_up && !hold.view->is_overlong() &&
         hold.view->standing(SystemClock().local_ns()) == client::Standing::kHeld;
}

// The package itself remembers that work was suspended.
bool driftlock_python1_may_resume(const Handle* handle, int index) {
  const Hold& hold = (*handle->call)->holds[index];
  if (hold.given_up || !hold.view->may_resume()) return false;
  const Nanoseconds now_ns = SystemClock().local_ns();
  return (hold.work != nullptr ? hold.work->resume(now_ns) : hold.view->standing(now_ns)) !=
         client::Standing::kLost;
}

// The longest grace that fits, if this one does not; else -1.
std::int64_t driftlock_python1_prepare_work(PythonConnection* connection, std::int64_t grace_ns) {
  return connection->client->prepare_work(grace_ns).value_or(-1);
}

bool driftlock_python1_begin_work(const Handle* handle, int index, std::int64_t grace_ns) {
  Hold& hold = (*handle->call)->holds[index];
  if (const auto alive = (*handle->call)->client.lock())
    hold.work = alive->begin_work(hold.view, {grace_ns});
  return hold.work != nullptr;
}

bool driftlock_python1_extend(const Handle* handle, int index) {
  return (*handle->call)->holds[index].view->extend(SystemClock().local_ns());
}

void driftlock_python1_limit(const Handle* handle, int index, std::int64_t hold_max_ns) {
  const Hold& hold = (*handle->call)->holds[index];
  if (const auto alive = (*handle->call)->client.lock())
    alive->limit_hold(hold.name, hold.token, hold.view, hold_max_ns);
}

bool driftlock_python1_should_step_down(const Handle* handle, int index) {
  return (*handle->call)->holds[index].view->should_step_down();
}

void driftlock_python1_give_up(const Handle* handle, int index) {
  (*handle->call)->give_up((*handle->call)->holds[index]);
}

// Cancels a wait, and releases what was or will be granted.
void driftlock_python1_free(Handle* handle) {
  const std::unique_ptr<std::shared_ptr<Call>> owned(std::exchange(handle->call, nullptr));
  if (owned == nullptr || (*owned)->outcome != kPending || !wire::may_wait((*owned)->operation.op))
    return;
  if (const auto alive = (*owned)->client.lock()) alive->cancel(handle->id);
}

}  // extern "C"

}  // namespace driftlock::python
