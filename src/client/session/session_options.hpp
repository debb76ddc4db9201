// What a session begins with: options, a pass from another node, or the state of a saved session.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "src/wire/endpoint.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

struct SessionOptions {
  std::uint64_t client_id = 0;
  SecretKey client_key;
  std::uint64_t life = 0;  // nonce prefix of all sessions of one client; 0: one per session
  // The most operations under way, 2 to 255, of which one is kept for renewals. 0 = as needed.
  std::uint8_t slots = 0;
  Nanoseconds term_ns = 0;  // lease term wanted; 0 = the node's default
  // The part of term_ns that was added for a grace. Renewals are timed by the rest.
  Nanoseconds added_term_ns = 0;
  bool fixed_term = false;    // the node must not adapt the term; requests to renew go unanswered
  double drift_bound = 1e-3;  // local clock's worst rate error, against the node's clock
  std::uint32_t lock_delay_ms = 0;  // extra time for which locks stay taken after an expiry
  std::string description;          // for people who ask who has a lock; see describe_client()
  bool reopen = true;               // open a new session when one was lost
  bool take_advances = false;       // locks may be granted before they are asked for
  Nanoseconds retry_first_ns = 100 * kMillisecond;  // before a round trip has been measured
  Nanoseconds retry_min_ns = 10 * kMillisecond;
  Nanoseconds retry_max_ns = 500 * kMillisecond;
  Nanoseconds queued_repeat_ns = 250 * kMillisecond;  // in case the pushed grant was lost
  Nanoseconds pause_ns = 250 * kMillisecond;  // waking later than this is reported as a pause
  Nanoseconds idle_ns =
      60 * kSecond;      // a cluster node that is not used for this long loses its session
  bool encrypt = false;  // refuse unencrypted sessions
  // Called before each open. It may change client_key and encrypt, so that a running program
  // follows its key file.
  std::function<void(SessionOptions&)> refresh_key;
  std::uint16_t namespace_id = 0;  // whose longest hold applies
  // AES-GCM is the faster cipher, but its library takes 0.3 ms to start.
  bool offers_aes_gcm = true;
  // If a lease runs out, its locks are suspended for up to this time instead of lost. It needs
  // `reopen`.
  Nanoseconds resume_within_ns = 0;
  // Random bits from outside the process's memory, by which two copies of the process differ.
  std::function<std::uint64_t()> fresh_random;
  // Whether a program that checks its locks is told a grace early; see SessionLease::grace_ns().
  bool has_grace = false;
  // The slot of the lock that the program will ask for first. In a cluster, the client then opens a
  // session at that slot's owner together with its first session.
  std::optional<std::uint16_t> first_slot;

  [[nodiscard]] bool may_resume() const { return resume_within_ns != 0; }
  [[nodiscard]] std::uint8_t slots_at_open() const { return slots != 0 ? slots : 16; }
  [[nodiscard]] std::uint8_t slots_max() const { return slots != 0 ? slots : wire::kSlotsMax; }
};

// The state that another process needs to resume a session, for a lock that outlives its program.
// Secret.
struct SavedSession {
  std::uint64_t session_id = 0;
  SecretKey key;
  std::uint32_t epoch = 0;
  Nanoseconds term_ns = 0;
  Nanoseconds lease_end_ns = 0;
  std::vector<std::uint32_t> sequences;  // last used, per slot
  Endpoint owner;                        // the session's node; port 0: the first server
  bool encrypted = false;
};

// A credential that opens a session at another node of the cluster without a handshake.
struct Pass {
  wire::PassProof proof{};
  Nanoseconds time_ns = 0;     // node time
  std::uint32_t features = 0;  // of the node that gave it
  Nanoseconds until_ns = 0;    // local time at which a session that is still unanswered ends
  std::uint16_t slot = 0;      // a slot that the other node owns under this epoch
  std::uint32_t epoch = 0;
  std::uint64_t service = 0;    // see wire::CookieReply
  bool is_from_session = true;  // otherwise `features` is unknown
};

}  // namespace driftlock::client
