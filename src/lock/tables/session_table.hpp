// SessionTable: every client's session and its request slots. Owned by one lcore; sized at
// construction.
//
// A session has one lease for all its locks. A request slot remembers the last request that came in
// it and the answer, so that a repeat never acts twice (NFSv4.1, RFC 8881 section 2.10.6). When a
// session ends, its record lingers for a while with its key, so that late requests get a signed "no
// session"; a lingering record is reused when a free one is wanted.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/prefetch.hpp"
#include "src/base/time.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/request_slots.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/hold_digest.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

enum class SessionState : std::uint8_t {
  kFree,
  kActive,
  kDelayed,    // over; its locks stay taken until the delay it asked for has passed
  kEnding,     // over; its claims are being given back, some per turn
  kLingering,  // over and empty; keeps its key to answer with
  kKeeper,     // has no client and never ends; holds the kept locks whose holders are gone
};

// The client's clock against the node's, from the least delayed of recent requests: receive time
// minus the client's statement is offset + network delay, and the smallest of many is nearest the
// offset.
struct ClockFloor {
  static constexpr Nanoseconds kWindowNs = 16 * kSecond;
  static constexpr std::uint32_t kFar = UINT32_MAX;  // 4.3 s or more; such a window is forgotten

  Nanoseconds least_ns = kNever;  // smallest of this window and the one before
  std::uint32_t above_ns = kFar;  // smallest of this window, minus least_ns
  std::uint32_t window_start_s = 0;

  void record(Nanoseconds received_tai_ns, Nanoseconds client_ns) {
    if (received_tai_ns - kWindowNs > window_start_s * kSecond) {
      least_ns = above_ns == kFar ? kNever : least_ns + above_ns;
      above_ns = kFar;
      window_start_s = static_cast<std::uint32_t>(received_tai_ns / kSecond);
    }
    const Nanoseconds sample_ns = received_tai_ns - client_ns;
    least_ns = std::min(least_ns, sample_ns);
    const auto gap_ns =
        static_cast<std::uint64_t>(sample_ns) - static_cast<std::uint64_t>(least_ns);
    if (gap_ns < above_ns) above_ns = static_cast<std::uint32_t>(gap_ns);
  }
  // Node's clock minus the client's, least network delay included; kNever if nothing was recorded.
  [[nodiscard]] Nanoseconds offset_ns() const { return least_ns; }
};

struct alignas(64) Session {
  SecretKey key;
  std::uint64_t id = 0;  // kept after the session has ended
  Nanoseconds lease_end_ns = 0;
  ClaimList claims;
  std::uint32_t next = kNil;  // of a record that is free, ends or lingers: the next such one
  SessionState state = SessionState::kFree;
  std::uint8_t slot_count = 0;
  std::uint16_t lock_delay_ms = 0;  // how long its locks outlast its lease
  Endpoint peer;                    // where pushes go: the source of the newest fresh request
  HoldDigest holds = 0;             // of those in use; written by the Ledger
  std::uint64_t client_id = 0;
  ClockFloor clock_floor;
  std::uint32_t term_us = 0;      // of the last renewal: what the client paces itself by
  std::uint32_t keep_number = 0;  // the highest `sequence` of any keep_for

  [[nodiscard]] Nanoseconds term_ns() const { return Nanoseconds{term_us} * kMicrosecond; }
  // A session without request slots has no client; it keeps holds from a hand-over.
  [[nodiscard]] bool has_client() const { return slot_count != 0; }
};
static_assert(sizeof(Session) == 128);

class SessionTable {
 public:
  struct Limits {
    std::uint32_t sessions_max = 1024;
    std::uint32_t slots_per_session = 16;
    std::uint32_t wide_sessions_max = 0;  // see RequestSlots
    // Random, because a node that has lost its state repeats its epochs. Its former clients must
    // hear that their sessions are unknown, which they do not if others have the same ids.
    std::uint32_t first_generation = 0;
  };

  SessionTable(const Limits& limits, std::uint32_t epoch, std::pmr::memory_resource* memory);

  // kNil if no record has this id, ended ones that still linger included.
  [[nodiscard]] std::uint32_t find(std::uint64_t id) const {
    const std::uint32_t index = index_of(id);
    return index < sessions_.size() && sessions_[index].id == id &&
                   sessions_[index].state != SessionState::kFree
               ? index
               : kNil;
  }
  // Prefetches the record that find() reads, so that the sessions of a burst load in parallel.
  void prefetch(std::uint64_t id) const {
    const std::uint32_t index = index_of(id);
    if (index >= sessions_.size()) return;
    const auto* lines = reinterpret_cast<const std::uint8_t*>(&sessions_[index]);
    driftlock::prefetch(lines);
    driftlock::prefetch(lines + sizeof(Session) / 2);
  }
  void prefetch_slot(std::uint32_t session, std::uint8_t slot) const {
    if (slot < slots_.per_session()) driftlock::prefetch(&slots_.at(session, slot));
  }

  // A record with a fresh id, active and otherwise blank; kNil if none is free.
  [[nodiscard]] std::uint32_t allocate(bool encrypted = false);
  // Raises an active session's slot_count to `count`, unless too many sessions are wide.
  void widen(std::uint32_t session, std::uint8_t count);
  // An ended session without claims keeps answering until its record is reused. It is no longer
  // wide.
  void linger(std::uint32_t session);

  [[nodiscard]] static std::uint32_t index_of(const Session& session) {
    return index_of(session.id);
  }
  [[nodiscard]] Session& at(std::uint32_t session) { return sessions_[session]; }
  [[nodiscard]] const Session& at(std::uint32_t session) const { return sessions_[session]; }
  [[nodiscard]] RequestSlot& slot(std::uint32_t session, std::uint8_t slot) {
    return slots_.at(session, slot);
  }
  [[nodiscard]] const RequestSlot& slot(std::uint32_t session, std::uint8_t slot) const {
    return slots_.at(session, slot);
  }
  [[nodiscard]] std::array<std::span<RequestSlot>, 2> all_slots(std::uint32_t session) {
    return slots_.parts(session, at(session).slot_count);
  }
  // Data that few requests need. Kept out of the record, whose two cache lines every request reads.
  struct Origin {
    std::uint64_t client_life = 0;  // the same in all sessions of one running client
    std::uint32_t key_fingerprint = 0;
    std::uint32_t next_in_bucket : 25 = kLastInBucket;
    bool is_failing : 1 = false;    // by the predictor's order
    bool stands_by : 1 = false;     // it has waited as a candidate in an election
    bool has_died : 1 = false;      // by its agent's report
    bool is_withdrawn : 1 = false;  // its key is no longer accepted
  };
  // Lets visit_incarnation() find the session until it lingers. Its client_life must be set.
  void index_by_life(std::uint32_t session);
  // Calls visit(session) for the sessions of one running client, oldest first.
  template <typename Visit>
  void visit_incarnation(std::uint64_t client_id, std::uint64_t client_life,
                         const Visit& visit) const {
    for (std::uint32_t i = buckets_[bucket_of(client_life)]; i != kLastInBucket;
         i = origins_[i].next_in_bucket) {
      if (origins_[i].client_life == client_life && sessions_[i].client_id == client_id) visit(i);
    }
  }
  [[nodiscard]] Origin& origin(const Session& session) { return origins_[index_of(session.id)]; }
  [[nodiscard]] const Origin& origin(const Session& session) const {
    return origins_[index_of(session.id)];
  }
  [[nodiscard]] std::uint32_t slots_per_session() const {
    return static_cast<std::uint32_t>(slots_.per_session());
  }
  [[nodiscard]] std::uint32_t wide_sessions() const { return slots_.wide_sessions(); }
  [[nodiscard]] std::uint32_t capacity() const {
    return static_cast<std::uint32_t>(sessions_.size());
  }
  // Records from this index on have never been used.
  [[nodiscard]] std::uint32_t used() const { return used_; }
  [[nodiscard]] std::uint32_t active() const { return active_; }
  void ended() { --active_; }

  static constexpr int kIndexBits = 24;
  static constexpr std::uint32_t kSessionsMax = 1U << kIndexBits;
  static constexpr std::uint64_t kEncryptedBit = std::uint64_t{1} << (2 * kIndexBits - 1);
  [[nodiscard]] static bool is_encrypted(std::uint64_t id) { return (id & kEncryptedBit) != 0; }

 private:
  // An id names one use of a record: the node's epoch (16 bits), whether it is encrypted (1), the
  // record's generation (23), its index (24).
  static constexpr std::uint32_t index_of(std::uint64_t id) {
    return static_cast<std::uint32_t>(id & (kSessionsMax - 1));
  }

  static constexpr std::uint32_t kLastInBucket = 2 * kSessionsMax - 1;
  [[nodiscard]] std::size_t bucket_of(std::uint64_t client_life) const {
    return (client_life * 0x9E3779B97F4A7C15 >> 32) % buckets_.size();
  }
  // In the bucket of `session`, replaces the link to `from` by one to `to`.
  void relink(std::uint32_t session, std::uint32_t from, std::uint32_t to);

  std::pmr::vector<std::uint32_t> buckets_;  // by client_life: the first session
  std::pmr::vector<Session> sessions_;
  std::pmr::vector<Origin> origins_;
  RequestSlots slots_;
  std::uint32_t first_generation_;
  std::uint16_t epoch_;
  std::uint32_t free_head_ = kNil;
  std::uint32_t linger_head_ = kNil;  // oldest first
  std::uint32_t linger_tail_ = kNil;
  std::uint32_t active_ = 0;
  std::uint32_t used_ = 0;
};

}  // namespace driftlock
