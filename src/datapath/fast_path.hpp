// FastPath: one lcore's loop body, run to completion: receive a burst, authenticate, act, stamp,
// answer in place, push what was waiting. A template over Port, Clock and Observer, so that the
// DPDK port, the kernel socket and the simulator run this very code without a virtual call. Nothing
// is allocated after construction. Definitions are in fast_path_impl.hpp, for the few files that
// instantiate it.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <span>

#include "src/base/counter.hpp"
#include "src/base/histogram.hpp"
#include "src/base/spsc_ring.hpp"
#include "src/base/token_bucket.hpp"
#include "src/datapath/port.hpp"
#include "src/lock/activity.hpp"
#include "src/lock/engine.hpp"
#include "src/wire/seal.hpp"

namespace driftlock {

// ticks(): the counter now. view(): the clock as last published, copied out once a burst; its
// at(ticks) is a ClockReading. nanoseconds(ticks): the length of a span of ticks.
template <typename C>
concept Clock = requires(const C clock, std::uint64_t ticks) {
  { clock.ticks() } -> std::same_as<std::uint64_t>;
  { clock.view().at(ticks) } -> std::same_as<ClockReading>;
  { clock.nanoseconds(ticks) } -> std::same_as<Nanoseconds>;
};

// writer: the lcore; readers: metrics.
struct FastPathCounters {
  std::array<Counter, wire::kRejectCount> rejected;  // by wire::Reject
  std::array<std::array<Counter, wire::kStatusCount>, wire::kOpCount>
      operations;  // by op and status
  Counter datagrams_received;
  Counter datagrams_answered;
  Counter errors_sent;
  Counter errors_withheld;  // error replies suppressed by the rate limit
  Counter pushes_sent;
  Counter polls;
  Counter polls_idle;
  std::array<Counter, 5> stamps;  // datagrams by StampSource
  LatencyHistogram residence;     // from receipt to sending
  // Recorded at releases: the client's clock offset from the node, and the error of the predicted
  // hold time.
  LatencyHistogram clock_residual;
  LatencyHistogram held_longer;
  LatencyHistogram held_shorter;
};

// Work that another thread asks the lcore to do between two bursts, such as an admin's scan of the
// lock table. run() is called every turn until it returns true; it must do little at a time. owner:
// the asking thread, which waits for its own signal from run() before it destroys the task.
class EngineTask {
 public:
  virtual ~EngineTask() = default;
  [[nodiscard]] virtual bool run(Engine& engine, const ClockReading& now) = 0;
};

// An observer that wants to see every answer and every refusal itself.
template <typename O>
concept Tracer = requires(O observer, const Session& session, const wire::Reply& reply,
                          std::span<const std::uint8_t> key, const Endpoint& peer) {
  observer.trace(session, key, reply);
  observer.trace_reject(wire::Reject{}, peer);
};

template <Port P, Clock C, Observer O>
class FastPath {
 public:
  FastPath(P& port, const C& clock, Engine& engine, O& observer, FastPathCounters& counters);

  // One turn of the loop; returns how many datagrams arrived. Never blocks.
  std::size_t poll();

  // producer: one other thread; false if too many tasks are waiting.
  [[nodiscard]] bool post(EngineTask* task) { return tasks_.push(task); }

  // The predictor thread produces orders and consumes their outcomes. False if the ring is full, or
  // empty.
  [[nodiscard]] bool order(const SessionOrder& order) { return orders_.push(order); }
  [[nodiscard]] bool next_outcome(OrderOutcome& outcome) { return outcomes_.pop(outcome); }

 private:
  enum class Protection : std::uint8_t { kNone, kSigned, kEncrypted };
  // A datagram between the stages of a burst.
  struct Pending {
    std::uint32_t session = kNil;  // kNil: an open, or not to be served
    wire::Reject reject = wire::Reject::kNone;
    std::uint8_t op_count = 0;  // of a session, and not refused so far
    std::array<std::uint64_t, wire::kOpsMax> key_hashes{};
    std::array<std::uint32_t, wire::kOpsMax> likely_locks{};
  };

  [[nodiscard]] Nanoseconds unread_ns(std::size_t received, std::uint64_t polled_ticks,
                                      std::uint64_t now_ticks) const;
  void parse(std::size_t index);
  void authenticate(std::size_t received);
  // Null for an agent's report. Null, with the reject reason set, if there is no key.
  [[nodiscard]] const SecretKey* find_key(std::size_t index);
  void decrypt(std::size_t index, const SecretKey& key);
  void hash_keys(std::size_t index);
  void prefetch_locks(std::size_t index);
  void prefetch_places(std::size_t index);
  template <typename View>
  [[gnu::always_inline]] inline void serve(std::size_t index, RequestContext& context,
                                           const View& view);
  void serve_open(const Datagram& datagram, const RequestContext& context);
  void serve_witness(std::size_t index, const RequestContext& context);
  [[nodiscard]] bool serve_first_map(const Datagram& datagram);
  void serve_first_acquire(std::uint8_t* record, std::uint64_t session_id,
                           const RequestContext& context);
  [[gnu::always_inline]] inline void serve_operations(const Datagram& datagram,
                                                      const Pending& pending,
                                                      const RequestContext& context);
  void serve_group(std::uint8_t* record, std::uint32_t session, const wire::Request& request,
                   std::size_t more_count, const RequestContext& context);
  void reject(std::size_t index);
  [[nodiscard]] bool may_hint();
  // Writes the node's clock into the header, and queues the datagram for signing and sending.
  [[gnu::always_inline]] inline void finish(const Datagram& datagram, const SecretKey& key,
                                            bool encrypted, const ClockReading& received);
  void push_waiting(const ClockReading& now, std::uint64_t now_ticks);
  void send_outgoing();
  void state_residence();
  void run_task(const ClockReading& now);
  void run_orders(const ClockReading& now);
  [[gnu::always_inline]] inline void observe(const Session& session, std::uint32_t session_index,
                                             std::uint64_t key_hash, const wire::Reply& reply,
                                             const RequestContext& context);

  P& port_;
  const C& clock_;
  Engine& engine_;
  O& observer_;
  FastPathCounters& counters_;
  std::array<Datagram, kBurst> burst_{};
  std::array<Pending, kBurst> pending_{};
  std::array<Datagram, kBurst> outgoing_{};
  std::array<SecretKey, kBurst> outgoing_keys_{};
  std::array<Protection, kBurst> protections_{};  // kNone: an unsigned error
  std::size_t outgoing_count_ = 0;
  Sealer sealer_{256};
  std::uint64_t sealed_ = 0;  // datagrams that have left encrypted
  TokenBucket hints_;
  std::uint64_t received_ticks_ = 0;  // the stamp that the burst's RequestContext was read at
  Nanoseconds polled_latest_ns_ = 0;  // the whole burst had arrived by this time
  SpscRing<EngineTask*> tasks_{64};
  EngineTask* current_task_ = nullptr;
  SpscRing<SessionOrder> orders_{4096};
  SpscRing<OrderOutcome> outcomes_{4096};
};

}  // namespace driftlock
