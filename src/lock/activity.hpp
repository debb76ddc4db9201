// Activity: what the fast path tells an observer about each operation it has served. The observer
// is a template parameter of the fast path (predict's profile recorder, or NoObserver), called on
// the lcore: it must not allocate, lock, or make a system call.
#pragma once

#include <concepts>
#include <cstdint>

#include "src/base/time.hpp"
#include "src/wire/requests.hpp"
#include "src/wire/slots.hpp"
#include "src/wire/usage.hpp"
#include "src/wire/wire.hpp"
#include "src/wire/witness.hpp"

namespace driftlock {

class Engine;

struct Activity {
  std::uint32_t session_index =
      0;  // dense, below the node's session limit; reused after a session ends
  std::uint64_t session_id = 0;  // never reused
  std::uint64_t client_id = 0;
  std::uint64_t key_hash = 0;  // 0 if the operation names no lock
  wire::Op op = wire::Op::kNone;
  wire::Status status = wire::Status::kOk;
  Nanoseconds received_tai_ns = 0;  // middle of the node's interval at receipt
  Nanoseconds waited_ns = 0;        // in the node, from receipt to being served
  Nanoseconds transit_ns = 0;    // received - the client's clock at sending: path and clock offset
  Nanoseconds lease_end_ns = 0;  // of the session, if the answer states it
  Nanoseconds term_ns = 0;       // likewise, if the answer states it
  Nanoseconds clock_residual_ns = 0;      // release: see wire::Reply
  Nanoseconds behaviour_residual_ns = 0;  // release with a stated prediction: see wire::Reply
  Nanoseconds held_ns = 0;                // release: since the grant
  std::uint32_t sequence = 0;             // identifies a repeat, together with the request slot
  std::uint8_t slot = wire::kNoSlot;
};

// What a client host's probe or agent told of a session.
struct PathReport {
  std::uint32_t session_index = 0;
  std::uint64_t session_id = 0;
  std::uint32_t requests = 0;
  std::uint32_t replies = 0;
  Nanoseconds p50_ns = 0;  // of the replies, if there are any
  Nanoseconds p99_ns = 0;
  HostSigns host{};           // from an agent
  std::uint32_t host_ms = 0;  // when it read them, by its own clock
};

// An agent's report on a client's process, with the client's program and lock from the lcore.
struct RunSigns {
  std::uint64_t client_life = 0;
  std::uint64_t program = 0;  // hash of the program's name in the client's description
  LockPrint lock = 0;         // that it has held or waited for longest; 0: none
  std::uint32_t holds = 0;    // 1 if it holds that lock
  Usage usage;                // all 0 if the agent cannot see the process
};

struct RunReport {
  std::uint64_t session_id = 0;
  bool has_failed = false;  // then only the client's life is known
  RunSigns signs;

  [[nodiscard]] static RunReport of_failure(std::uint64_t client_life) {
    RunReport report;
    report.has_failed = true;
    report.signs.client_life = client_life;
    return report;
  }
};

template <typename O>
concept Observer = requires(O observer, const Activity& activity, const PathReport& path) {
  { observer.observe(activity) } -> std::same_as<void>;
  { observer.observe_path(path) } -> std::same_as<void>;
};

// An observer that also follows the processes of clients.
template <typename O>
concept RunObserver = requires(O observer, const RunReport& report) {
  observer.observe_run(report);
};

// An observer that also forecasts waits, and acts on the engine between two bursts.
template <typename O>
concept Forecaster = requires(O observer, Engine& engine, const ClockReading& now) {
  observer.turn(engine, now);
  {
    observer.forecast_us(engine, std::uint32_t{}, wire::Request{}, std::uint64_t{}, wire::Reply{},
                         now)
    } -> std::same_as<std::uint32_t>;
};

struct NoObserver {
  void observe(const Activity&) {}
  void observe_path(const PathReport&) {}
};

}  // namespace driftlock
