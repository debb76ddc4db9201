// SessionContext: the request slots and the lease that a client has at one node, and the queues
// through which the parts of a SessionCore work together. Owned by one thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "src/client/session/channel.hpp"
#include "src/client/session/flights.hpp"
#include "src/client/session/outbox.hpp"
#include "src/client/session/outcomes.hpp"
#include "src/client/session/renewals.hpp"
#include "src/client/session/sent_datagrams.hpp"
#include "src/client/session/session_lease.hpp"
#include "src/client/session/session_options.hpp"

namespace driftlock::client {

struct SessionCounters {
  std::uint64_t sent = 0;
  std::uint64_t repeated = 0;  // records sent again
  std::uint64_t received = 0;
  std::uint64_t rejected = 0;  // malformed, bad MAC, or matching no request
  std::uint64_t pauses = 0;
  std::uint64_t sessions_lost = 0;
  std::uint64_t clock_steps = 0;
  std::uint64_t renewals_asked = 0;  // requests to renew from the node
  std::uint64_t advances = 0;        // locks granted early
  std::uint64_t advances_used = 0;   // of these, taken without asking

  SessionCounters& operator+=(const SessionCounters& other) {
    sent += other.sent;
    repeated += other.repeated;
    received += other.received;
    rejected += other.rejected;
    pauses += other.pauses;
    sessions_lost += other.sessions_lost;
    clock_steps += other.clock_steps;
    renewals_asked += other.renewals_asked;
    advances += other.advances;
    advances_used += other.advances_used;
    return *this;
  }
};

inline constexpr Nanoseconds kElsewhereNs = 20 * kMillisecond;  // delay after a redirect
inline constexpr Nanoseconds kClosePatienceNs = 2 * kSecond;
inline constexpr Nanoseconds kCancelPatienceNs = kSecond;

enum class Phase : std::uint8_t { kIdle, kOpening, kOpen, kClosing };

// Whether the session can go on after an answer or a timeout. kIsShared: it ends, because a copy of
// this process has used it.
enum class [[nodiscard]] SessionFate : std::uint8_t{kGoesOn, kEnds, kIsShared};

struct SessionContext {
  // `shared_memory`: the allocator of completions; if null, the session uses its own.
  SessionContext(SessionOptions wanted, const SecretKey& seed, BlockCache* shared_memory)
      : options(std::move(wanted)),
        nonces(seed),
        outcomes(shared_memory != nullptr ? *shared_memory : memory),
        lease(options.drift_bound, options.resume_within_ns, options.has_grace) {
    lease.set_added_term(options.term_ns, options.added_term_ns);
  }

  [[nodiscard]] bool is_open() const { return phase == Phase::kOpen; }
  // Whether the node has this session, as far as the client knows.
  [[nodiscard]] bool exists() const { return is_open() || phase == Phase::kClosing; }
  [[nodiscard]] bool offers(std::uint32_t feature) const { return (features & feature) != 0; }
  [[nodiscard]] Nanoseconds jittered(Nanoseconds delay_ns) {
    constexpr double kSpread = 0.25;
    return nonces.jittered(delay_ns, kSpread);
  }
  // Bits that a copy of this process does not have. Later nonces depend on them. They cost a system
  // call, so the requests of one instant share them.
  std::uint32_t draw_salt(const LocalTime& now) {
    if (options.fresh_random && std::exchange(salted_local_ns, now.local_ns) != now.local_ns) {
      const std::uint64_t fresh = options.fresh_random();
      nonces.stir(fresh);
      salt = static_cast<std::uint32_t>(fresh);
    }
    return salt;
  }
  // The delay before a request is repeated, after `tries` earlier repeats.
  [[nodiscard]] Nanoseconds retry_ns(std::uint32_t tries) {
    Nanoseconds base = options.retry_first_ns;
    const NodeClock& node = lease.node_clock();
    if (node.measured()) {
      base = std::clamp(node.round_trip_ns() + 4 * node.deviation_ns(), options.retry_min_ns,
                        options.retry_max_ns);
    }
    const Nanoseconds delay_ns = std::min(base << std::min(tries, 16U), options.retry_max_ns);
    const bool hurries = options.may_resume() && node.measured();
    return std::max(jittered(hurries ? std::max(base, hurried(delay_ns)) : delay_ns), answer_ns());
  }
  // The time within which an answer comes if nothing is lost or queued.
  [[nodiscard]] Nanoseconds answer_ns() const {
    const NodeClock& node = lease.node_clock();
    const Nanoseconds round_trip_ns =
        node.measured() ? node.round_trip_ns() : assumed_round_trip_ns;
    return std::min(round_trip_ns + round_trip_ns / 4, options.retry_max_ns);
  }
  // The node counts as silent if a request is unanswered and nothing arrives for this long.
  [[nodiscard]] Nanoseconds silence_ns() const { return 40 * kMillisecond + answer_ns(); }
  // A suspended holder must be back soon after an outage, so its client backs off less.
  [[nodiscard]] Nanoseconds hurried(Nanoseconds delay_ns) const {
    if (!options.may_resume()) return delay_ns;
    const Nanoseconds term_ns = lease.term_ns() != 0 ? lease.plain_term_ns() : kNever;
    return std::min({delay_ns, term_ns / 5, 100 * kMillisecond});
  }

  SessionOptions options;
  NonceSource nonces;
  BlockCache memory;
  Outcomes outcomes;
  Outbox outbox;
  Flights flights;
  SentDatagrams sent;
  SessionLease lease;
  Renewals renewals{lease, flights, outbox, nonces};
  SessionCounters counters;

  Phase phase = Phase::kIdle;
  Channel channel;
  std::uint32_t epoch = 0;
  std::uint32_t features = 0;  // of the node
  Nanoseconds heard_local_ns = kLongAgo;
  Nanoseconds assumed_round_trip_ns = 0;  // until one is measured
  bool has_changed_term = false;          // so renewals state it
  std::uint32_t salt = 0;
  Nanoseconds salted_local_ns = kLongAgo;
};

}  // namespace driftlock::client
