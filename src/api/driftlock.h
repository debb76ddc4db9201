/* libdriftlock: distributed locks with leases and fencing tokens. The C interface, stable from
 * version 1.0 of the library on: symbols carry a version, structures begin with their
 * size and only grow at their end. See libdriftlock(3).
 *
 * Threads: a client may be used by any number of threads, which its locks keep apart as they keep
 * other machines apart; a lock is used by one at a time, but for driftlock_still_held() and
 * driftlock_remaining_ns(), and released by any. A client outlives its locks. It belongs to the
 * process that made it: after fork() every call in the child is DRIFTLOCK_INVALID, and the parent's
 * locks stay.
 */
#ifndef DRIFTLOCK_H
#define DRIFTLOCK_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DRIFTLOCK_FOREVER INT64_MAX
#define DRIFTLOCK_VALUE_MAX 1024  /* bytes of a lock's value */
#define DRIFTLOCK_HANDLE_SIZE 256 /* room for the handle of a kept lock, and a zero byte */
#define DRIFTLOCK_ITEM_SIZE 64    /* room for the name of a pool's item, and a zero byte */

/* Outcomes. 0 and above are the node's answers (docs/protocol.md lists them all); negative ones
 * come from the library. */
enum {
  DRIFTLOCK_OK = 0,
  DRIFTLOCK_BUSY = 2,
  DRIFTLOCK_TIMEOUT = 3,
  DRIFTLOCK_NOT_HELD = 4,
  DRIFTLOCK_STALE_TOKEN = 5,
  DRIFTLOCK_NO_SESSION = 6,
  DRIFTLOCK_FULL = 7,
  DRIFTLOCK_BAD_REQUEST = 8,
  DRIFTLOCK_BAD_VERSION = 9, /* the call needs a newer node */
  DRIFTLOCK_CLOCK_LOST = 11,
  DRIFTLOCK_CANCELLED = 15,
  DRIFTLOCK_DENIED = 17,
  DRIFTLOCK_MODE_CONFLICT = 18,
  DRIFTLOCK_NOT_READY = 19,
  DRIFTLOCK_DEADLOCK = 21,
  DRIFTLOCK_QUOTA = 22,
  DRIFTLOCK_WRONG_OWNER = 23,
  DRIFTLOCK_NOT_STORED = 26,
  DRIFTLOCK_TOO_LONG = 27,
  DRIFTLOCK_NO_ANSWER = -1, /* whether the node has acted is not known */
  DRIFTLOCK_INVALID = -2,   /* an argument, a key file */
  DRIFTLOCK_PENDING = -3,   /* driftlock_next(): nothing yet */
  DRIFTLOCK_INTERRUPTED = -4
};

enum { DRIFTLOCK_EXCLUSIVE = 0, DRIFTLOCK_SHARED = 1, DRIFTLOCK_SEMAPHORE = 2 };

/* The state of a lock or a session. */
enum { DRIFTLOCK_SAFE = 0, DRIFTLOCK_JEOPARDY = 1, DRIFTLOCK_LOST = 2, DRIFTLOCK_SUSPENDED = 3 };

/* Events of a session. */
enum {
  DRIFTLOCK_EVENT_OPENED = 0,
  DRIFTLOCK_EVENT_SAFE = 1,
  DRIFTLOCK_EVENT_JEOPARDY = 2, /* comes before a lease ends */
  DRIFTLOCK_EVENT_LOST = 3,
  DRIFTLOCK_EVENT_PAUSED = 4, /* this program did not run for a while */
  DRIFTLOCK_EVENT_RECLAIMED = 5,
  DRIFTLOCK_EVENT_REVOKED = 6,
  DRIFTLOCK_EVENT_DEADLOCK = 7,  /* a wait is in a cycle of clients that wait for each other */
  DRIFTLOCK_EVENT_STEP_DOWN = 8, /* see driftlock_should_step_down() */
  DRIFTLOCK_EVENT_SUSPENDED = 9, /* of one lock; it is then resumed, revoked or released */
  DRIFTLOCK_EVENT_RESUMED = 10
};

typedef struct driftlock_client driftlock_client;
typedef struct driftlock_lock driftlock_lock;
typedef struct driftlock_stop driftlock_stop;

typedef void (*driftlock_event_callback)(void* user, int event);
/* `lock` is null unless `outcome` is DRIFTLOCK_OK; it then belongs to the callee. Runs on the
 * library's thread: see driftlock_in_callback(). */
typedef void (*driftlock_lock_callback)(void* user, uint64_t operation, int outcome,
                                        driftlock_lock* lock);

typedef struct driftlock_options {
  size_t size;          /* sizeof(driftlock_options) */
  const char* server;   /* "HOST:PORT", or several nodes of one cluster with commas between */
  const char* key_file; /* this client's key, mode 0600 */
  uint64_t client_id;   /* which key of the file; 0 = the only one */
  int64_t term_ns;      /* lease term wanted; 0 = the node's default */
  int64_t timeout_ns;   /* for an answer; 0 = 5 s */
  uint16_t namespace_id;
  driftlock_event_callback on_event; /* may be null */
  void* user;                        /* for on_event */
  uint32_t lock_delay_ms; /* extra time that locks stay taken after an expiry; 60000 at most */
  /* For people who ask who has a lock, beside host, process and program: up to 200 bytes, or null.
   * Encrypted only if the session is; the environment's DRIFTLOCK_TELL names what may be told at
   * all. */
  const char* description;
  int early_grants;    /* 1: the node may grant a lock before it is asked for */
  int use_environment; /* has no effect */
  size_t slots;        /* the most operations under way at once: 2 to 255; 0 = as needed */
  int64_t lazy;        /* 1: connecting succeeds while no node answers; later calls wait for one */
  int64_t names_namespace; /* 1: a namespace_id of 0 is meant, and not left unset */
  /* If a lease runs out, its locks are suspended for up to this time instead of lost; an hour at
   * most. See driftlock_await_resume(). */
  int64_t resume_within_ns;
} driftlock_options;

typedef struct driftlock_lock_options {
  size_t size; /* sizeof(driftlock_lock_options) */
  int mode;
  int64_t wait_ns;      /* 0 = try; DRIFTLOCK_FOREVER */
  int64_t hold_ns;      /* how long it will be held; 0 = as learnt from earlier holds */
  uint16_t permits;     /* semaphore */
  uint16_t permits_max; /* semaphore */
  uint32_t reserved;    /* 0 */
  int exclude_own;      /* 1: the holding thread waits for itself, too; 0: it may re-enter */
  int interruptible;    /* 1: a signal handler that runs in this thread ends the wait:
                           DRIFTLOCK_INTERRUPTED. For driftlock_acquire() */
  int64_t hold_max_ns;  /* lost after so long without driftlock_extend(); 0 = never */
  int64_t stands_by;    /* 1: as a candidate in an election; a long wait raises no alert */
  int64_t hold_min_ns;  /* least time from the grant until the lock is free; see driftlock_keep() */
  int64_t resizes;      /* 1: a semaphore that is in use with another size gets permits_max */
  int64_t grace_ns;     /* the time that work gets to stop; 0 = 1 s, less with a short term */
  int32_t priority;     /* 0 to 100; a higher one is served first */
  int32_t ask_to_yield; /* 1: holders of a lower priority are asked to step down */
  /* If not null, the key names a pool, and the lock is one of these `any_of_count` items, whichever
   * is free; see driftlock_item(). */
  const char* const* any_of;
  size_t any_of_count;
} driftlock_lock_options;

/* Why the last call in this thread had a negative outcome, for people. Valid until the next call.
 * The node's answers, such as DRIFTLOCK_BUSY, leave it as it was. */
const char* driftlock_last_error(void);
/* Why the node last refused this thread a lock or a conversion, for people: "others use this name
 * as a semaphore of size 4". Valid until the next call. */
const char* driftlock_last_refusal(void);
const char* driftlock_outcome_name(int outcome);
const char* driftlock_version(void);

/* The library warns of lost locks and of ignored settings, by default on the standard error.
 * `write` gets these lines instead, on any thread; it must not block. Null restores the default. */
typedef void (*driftlock_log_callback)(void* user, const char* line);
void driftlock_set_log(driftlock_log_callback write, void* user);

/* Opens a session. `options` may be null. A setting that is null or 0 comes from the environment:
 * DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE, DRIFTLOCK_CLIENT_ID, DRIFTLOCK_NAMESPACE; else from
 * /etc/driftlock/client.toml; else it is 127.0.0.1:4780 or /etc/driftlock/client.key. If the
 * options name a server, that file's namespace does not apply. */
int driftlock_connect(const driftlock_options* options, driftlock_client** client);
/* Closes and frees it: every lock is released, and pending callbacks get DRIFTLOCK_NO_ANSWER or
 * DRIFTLOCK_CANCELLED. Null is allowed. */
void driftlock_disconnect(driftlock_client* client);
/* Blocking. Closes it while other threads may still use it. Their waits end, later acquires fail,
 * and driftlock_still_held() is 0. Each lock stays taken until it is released, or its leader has
 * returned; call driftlock_disconnect() afterwards. This call waits for leaders, for their grace or
 * timeout_ns, whichever is longer. If a leader calls it, it returns at once. */
int driftlock_close(driftlock_client* client);

/* A stop lets one thread end the waits of another. */
driftlock_stop* driftlock_stop_new(void);
/* From now on the stop applies to this thread; null ends that. Once it is requested,
 * driftlock_acquire() without `interruptible`, driftlock_acquire_group() and driftlock_convert()
 * are DRIFTLOCK_CANCELLED unless the grant came first, and driftlock_watch() returns. */
void driftlock_stop_use(const driftlock_stop* stop);
/* From any thread. A request cannot be taken back. */
void driftlock_stop_request(driftlock_stop* stop);
/* No thread may use it any more. Null is allowed. */
void driftlock_stop_free(driftlock_stop* stop);

/* Blocking. A key has 1 to 1,024 bytes. `options` may be null: exclusive, without waiting. */
int driftlock_acquire(driftlock_client* client, const char* key, size_t key_length,
                      const driftlock_lock_options* options, driftlock_lock** lock);
/* Releases and frees. DRIFTLOCK_OK if it was held until now. Null is allowed. */
int driftlock_release(driftlock_lock* lock);
/* The same without waiting for the node's answer. */
void driftlock_release_start(driftlock_lock* lock);
/* Likewise, and done() gets the outcome of driftlock_release(): on the library's thread, or before
 * this call returns if no node has to be asked. For locks taken with exclude_own or in a group; for
 * others the outcome is DRIFTLOCK_INVALID, and the lock stays held. */
void driftlock_release_then(driftlock_lock* lock, void (*done)(void* user, int outcome),
                            void* user);

typedef struct driftlock_group_member {
  const char* key;
  size_t key_length;
  int mode; /* exclusive or shared */
} driftlock_group_member;
/* Blocking. Takes 1 to 16 locks, all or none; `locks` has room for `count`. Each is released by
 * itself. Groups do not deadlock with each other, whichever nodes serve their locks. */
int driftlock_acquire_group(driftlock_client* client, const driftlock_group_member* members,
                            size_t count, int64_t wait_ns, driftlock_lock** locks);
/* Blocking, pipelined. Tries any number of independent locks in shared datagrams, each as with
 * exclude_own; it waits for none. `locks` and `outcomes` (may be null) have room for `count`.
 * DRIFTLOCK_OK if all were granted, else the first other outcome; granted locks are held in any
 * case. Once a node has not answered, the rest is DRIFTLOCK_NO_ANSWER without being asked.
 * A repeated name is DRIFTLOCK_BUSY unless both are shared. If a member is invalid, none is tried,
 * and driftlock_last_error() has its index. */
int driftlock_try_each(driftlock_client* client, const driftlock_group_member* members,
                       size_t count, int* outcomes, driftlock_lock** locks);
/* Blocking. Releases and frees the locks that are not null, and sets them to null. Pipelined if
 * they were taken by driftlock_try_each(), with exclude_own or in a group, and belong to the first
 * lock's client. DRIFTLOCK_OK if all were held until now, else the outcome of one that was not. */
int driftlock_release_each(driftlock_lock** locks, size_t count);
/* Blocking. Makes a lock shared or exclusive; an upgrade issues a new token. For locks taken with
 * exclude_own or in a group. Other threads may only ask whether it is held meanwhile. After a
 * refusal it is held as before; after DRIFTLOCK_NO_ANSWER it is given up, and still to be freed. */
int driftlock_convert(driftlock_lock* lock, int mode, int64_t wait_ns);

/* A lock that some program with this client's key holds. Later versions of the library only add to
 * the end. */
typedef struct driftlock_held_lock {
  const char* key; /* key_length bytes, and a zero byte behind them */
  size_t key_length;
  uint16_t namespace_id;
  uint16_t permits;     /* semaphore */
  uint16_t permits_max; /* semaphore */
  int mode;
  uint64_t token;
  uint64_t session_id;
  int64_t lease_end_ns; /* TAI */
} driftlock_held_lock;
/* Blocking. Calls visit() for each such lock; the argument is valid until it returns. */
int driftlock_held(driftlock_client* client,
                   void (*visit)(void* user, const driftlock_held_lock* lock), void* user);

/* A lock that somebody holds or waits for. Later versions of the library only add to the end. */
typedef struct driftlock_listed_lock {
  const char* key; /* the full name: key_length bytes, and a zero byte behind them */
  size_t key_length;
  int mode;
  int is_kept;
  uint32_t holders;
  uint32_t waiters;
  uint64_t token; /* of the newest holder */
} driftlock_listed_lock;
/* Blocking. Calls visit() for each such lock in the client's namespace whose name begins with
 * `prefix`, in the order of their names. The argument is valid until visit() returns. */
int driftlock_list(driftlock_client* client, const char* prefix, size_t prefix_length,
                   void (*visit)(void* user, const driftlock_listed_lock* lock), void* user);

/* Blocking. Keeps the lock taken for at least `for_ns` from now, up to 30 days, even if it is
 * released, this program dies, or all nodes restart. DRIFTLOCK_OK means that this is stored. The
 * lock is still to be released. `handle` may be null, or has room for DRIFTLOCK_HANDLE_SIZE bytes:
 * with that text, any client of the namespace can call the next two functions. */
int driftlock_keep(const driftlock_lock* lock, int64_t for_ns, char* handle);
/* Blocking. Keeps it for at least `for_ns` from now. DRIFTLOCK_NOT_HELD if it has ended. */
int driftlock_extend_kept(driftlock_client* client, const char* handle, int64_t for_ns);
/* Blocking. Ends the keeping. If the program that took the lock still holds it, it goes on. */
int driftlock_release_kept(driftlock_client* client, const char* handle);
/* Blocking. Sets what queries and watchers get as the lock's value, for as long as this hold lasts:
 * a leader's address, for example. It has up to DRIFTLOCK_VALUE_MAX bytes. */
int driftlock_set_value(const driftlock_lock* lock, const char* value, size_t value_length);

/* Leader election: the lock's holder leads. Waits until this client does, then calls lead(), which
 * must return when driftlock_still_held(lock) is 0 or its work is done. In the first case the
 * client competes again; in the second, the result is DRIFTLOCK_OK. The library owns the lock. */
int driftlock_lead(driftlock_client* client, const char* key, size_t key_length,
                   void (*lead)(void* user, const driftlock_lock* lock), void* user);
/* The same with options, such as hold_max_ns and grace_ns. Unless they are null, this thread's stop
 * tells the leader to stop, and ends the election with DRIFTLOCK_CANCELLED. */
int driftlock_lead_with(driftlock_client* client, const char* key, size_t key_length,
                        const driftlock_lock_options* options,
                        void (*lead)(void* user, const driftlock_lock* lock), void* user);

/* For a binding that calls work under a lock by itself. Returns 0 if the work must not begin.
 * Otherwise the lock is like a leader's until its release: driftlock_still_held() becomes 0 a grace
 * before another client can get the lock, at a close, and, if `steps_down`, at a node's request.
 * State the grace in the acquire's options too, so that the term is long enough by now. */
int driftlock_work_begin(driftlock_lock* lock, int64_t grace_ns, int steps_down);
/* Begins a close that releases all locks at once, even if work still runs under them. */
void driftlock_work_abandon(driftlock_client* client);
/* Like driftlock_release_start(), for a grant that is not used: its least hold ends too. */
void driftlock_decline(driftlock_lock* lock);

/* Who has a lock. Later versions of the library only add to the end. */
typedef struct driftlock_holder {
  int known;        /* 0: no node can say it now, and the rest is 0 */
  uint32_t holders; /* 0: nobody has it */
  uint32_t waiters; /* length of the queue */
  uint64_t token;   /* of the newest holder, as are those below */
  uint64_t client_id;
  const char* who;     /* as it describes itself; "" if it does not */
  const char* address; /* "192.0.2.7:40000" */
  int follows_gap;     /* 1: changes before this one may have been missed */
  const char* value;   /* value_length bytes, and a zero byte behind them */
  size_t value_length;
  int64_t kept_until_ns; /* TAI; 0: the lock is not kept */
} driftlock_holder;
/* Calls told() at once, and for every change of holder or value in order, until it returns 0. The
 * argument is valid until told() returns. Needs the right to read in the namespace. */
int driftlock_watch(driftlock_client* client, const char* key, size_t key_length,
                    int (*told)(void* user, const driftlock_holder* holder), void* user);

/* Blocking. If the outcome is DRIFTLOCK_OK, it has called told() once, with the present holder. */
int driftlock_query(driftlock_client* client, const char* key, size_t key_length,
                    void (*told)(void* user, const driftlock_holder* holder), void* user);

/* Blocking. The node's forecast of this client's wait for the lock, or of a new one; 0 if the lock
 * is free, or has not had waiters before. Needs the right to read in the namespace. */
int driftlock_expected_wait(driftlock_client* client, const char* key, size_t key_length,
                            int64_t* wait_ns);

/* Without blocking. Returns the operation's number, or 0 without a callback if an argument is wrong
 * or the client is closed. With a null callback the outcome waits for driftlock_next(). */
uint64_t driftlock_acquire_start(driftlock_client* client, const char* key, size_t key_length,
                                 const driftlock_lock_options* options,
                                 driftlock_lock_callback done, void* user);
void driftlock_acquire_cancel(driftlock_client* client, uint64_t operation);
/* For an event loop that receives its own answers, which is faster than callbacks on the library's
 * thread. The loop's thread calls driftlock_loop_enter(), and watches the result with poll(2).
 * Whenever that is readable, it calls driftlock_loop_receive(), which runs callbacks, and then
 * driftlock_loop_send(): calls between the two share datagrams. If the first returns 0, the client
 * has ended; stop watching. The library's thread still renews, and calls back if the loop is late.
 */
int driftlock_loop_enter(driftlock_client* client);
int driftlock_loop_receive(driftlock_client* client);
void driftlock_loop_send(driftlock_client* client);
/* 1 within a callback of this client. There, calls that block are DRIFTLOCK_INVALID, and
 * releases and driftlock_disconnect() finish in the background. */
int driftlock_in_callback(const driftlock_client* client);
/* Readable while driftlock_next() has something. For poll(2); do not read it. */
int driftlock_descriptor(driftlock_client* client);
/* The next outcome, or DRIFTLOCK_PENDING. */
int driftlock_next(driftlock_client* client, uint64_t* operation, driftlock_lock** lock);

/* 1 until a grace before the node might grant the lock to another, whatever this program was doing.
 * One clock read, no system call. Once 0, it is 1 again only if the lock is resumed. */
int driftlock_still_held(const driftlock_lock* lock);
int driftlock_state(const driftlock_lock* lock);
/* Blocks while the lock is suspended. DRIFTLOCK_OK: it is held, with the same token, and no other
 * client has had it meanwhile. DRIFTLOCK_NOT_HELD: it is lost. DRIFTLOCK_TIMEOUT: the wait or a
 * stop came first. Work that was suspended goes on only after this call. If a leader returns
 * instead, its election makes the call, and then calls the leader again. */
int driftlock_await_resume(const driftlock_lock* lock, int64_t wait_ns);
/* How long driftlock_still_held() is sure to be 1 without another renewal. */
int64_t driftlock_remaining_ns(const driftlock_lock* lock);
/* Starts the lock's longest hold anew, without a request. 0 if the lock is lost. */
int driftlock_extend(const driftlock_lock* lock);
/* 1 if a waiter of a higher priority asks for the lock, or if a node expects this program to fail
 * soon and another waits: finish, and release the lock. It stays held until then. Under
 * driftlock_lead(), driftlock_still_held() becomes 0. */
int driftlock_should_step_down(const driftlock_lock* lock);
/* The fencing token: rises with every grant. Pass it to what the lock guards. */
uint64_t driftlock_token(const driftlock_lock* lock);
/* Copies the name of the lock's item, and a zero byte, to `item`, which has room for
 * DRIFTLOCK_ITEM_SIZE bytes. Returns its length, which is 0 unless the lock is an item of a pool.
 */
size_t driftlock_item(const driftlock_lock* lock, char* item);

/* These two tell the host's agent what the kernel cannot see. A report counts for the clients of
 * this process, else for its nearest parent that has one, such as the command of `driftlock lead`.
 * They never block, and do nothing without an agent. DRIFTLOCK_INVALID if an argument is wrong.
 *
 * The use and limit of a resource of the program's own, in any unit: a heap after a collection, a
 * pool. A process may report 4 resources, with names of up to 15 bytes. */
int driftlock_report_usage(const char* name, double used, double limit);
/* The program makes progress, and will say so again within that time: 1 s to 7 days. With 0, the
 * agent learns the usual time. Call it also while there is no work. */
int driftlock_report_progress(int64_t within_ns);

#ifdef __cplusplus
}
#endif
#endif
