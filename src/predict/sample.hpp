// ClientSample: what one session did in one step of the predictor. All that a client is judged by,
// and the record of `predict.recording`: a replay decides as the node did.
#pragma once

#include <array>
#include <cstdint>
#include <type_traits>

#include "src/base/time.hpp"
#include "src/lock/activity.hpp"
#include "src/wire/witness.hpp"

namespace driftlock {

// How a session has answered requests to renew.
struct Conduct {
  std::uint32_t slowest_answer_us = 0;  // in the step
  std::uint16_t revoked = 0;            // locks taken from it in this silence
  std::uint8_t unanswered = 0;          // requests in this silence: 0, 1 or 2
  std::uint8_t never_renews = 0;
  std::uint32_t asked_to_step_down = 0;
};

inline constexpr std::size_t kMixBits = 8;

// Means are of log2 ns, and 0 if there were no values.
struct ClientSample {
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  Nanoseconds at_ns = 0;    // TAI; the same in all samples of a step
  std::uint32_t index = 0;  // of the session, at its lcore
  std::uint32_t term_ms = 0;
  std::uint32_t silent_ms = 0;
  std::uint32_t operations = 0;
  std::uint32_t datagrams = 0;
  std::uint32_t repeats = 0;
  std::uint32_t late_us = 0;
  std::uint32_t probe_requests = 0;
  std::uint32_t probe_replies = 0;
  float hold = 0.0F;
  float probe_latency = 0.0F;
  Conduct conduct;
  HostSigns host{};           // kUnknown if no agent has reported in this step
  RunSigns run{};             // likewise all 0
  std::uint32_t node_us = 0;  // the longest recent wait of a request in the node
  std::uint32_t acquires = 0;
  std::array<std::uint16_t, kMixBits> mix{};  // see LockMix
};
static_assert(sizeof(ClientSample) == 328 && std::is_trivially_copyable_v<ClientSample>);

// A recording is these bytes, then samples in the byte order of its node.
inline constexpr std::array<char, 8> kSamplesMagic{'d', 'l', 's', 'a', 'm', 'p', '4', '\n'};
// In version 3, a sample ends before `node_us`.
inline constexpr std::array<char, 8> kSamplesMagic3{'d', 'l', 's', 'a', 'm', 'p', '3', '\n'};
// In version 2, a sample ends before `run`.
inline constexpr std::array<char, 8> kSamplesMagic2{'d', 'l', 's', 'a', 'm', 'p', '2', '\n'};
// In version 1, a sample ends before `host`.
inline constexpr std::array<char, 8> kSamplesMagic1{'d', 'l', 's', 'a', 'm', 'p', '1', '\n'};

}  // namespace driftlock
