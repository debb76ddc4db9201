// RequestSlots: the last request and its answer for each request slot of each session. Every
// session has a few slots of its own. A session that needs more becomes wide: it borrows the rest,
// up to wire::kSlotsMax, until it ends. A slot never moves. Owned by one lcore; sized at
// construction.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory_resource>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/id_index.hpp"
#include "src/lock/tables/key_index.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

enum class SlotState : std::uint8_t {
  kEmpty,           // nothing came yet
  kAnswered,        // `status` is the answer
  kWaiting,         // the answer is kQueued until the claim is granted or given up; `status` is
                    // kDeadlock once it has been seen in a cycle of waits
  kCancelledAhead,  // cancelled before it arrived: whatever comes with this number is kCancelled
};

// What a request slot remembers, by operation and outcome. This form is for a grant, or for a
// cancel with the token that it gave back. If an acquire finds the node not ready, `ticket` is the
// end of earlier leases, TAI.
struct GrantAnswer {
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
};
struct ReleaseAnswer {
  Nanoseconds clock_residual_ns;
  Nanoseconds behaviour_residual_ns;
};
struct ParkedAnswer {
  std::uint64_t place;
  std::uint32_t evictions;  // see Waits::tell_evictions()
  std::uint32_t is_deadlocked;
};
struct ItemAnswer {
  std::uint16_t index;  // in the request's list
  std::uint16_t suffix;
};
struct ElsewhereAnswer {   // kWrongOwner
  std::uint64_t endpoint;  // wire::endpoint_word() of the owner; 0 = not known
  // The epoch of the lock's slot. If `endpoint` is 0: the token under which the new owner keeps
  // this acquire's grant, or 0 if it was not granted.
  std::uint64_t epoch_or_token;
};

struct RequestSlot {
  std::uint32_t sequence = 0;
  std::uint32_t digest = 0;  // of the request, to detect a repeat with different content
  union {
    GrantAnswer granted{};
    ReleaseAnswer released;
    ElsewhereAnswer elsewhere;
    ParkedAnswer parked;
  };
  union {
    std::uint32_t waiter = kNil;  // the claim, while an acquire or a convert waits
    std::uint32_t group;          // of a group acquire, at any time
    std::uint32_t evictions;      // renewal: see Waits::tell_evictions()
    std::uint32_t lock_size;      // acquire, kModeConflict: the permits of the lock as it is in use
    std::uint32_t reissued_low;   // acquire, granted: low half of the token it has by now
    std::uint32_t former_low;     // convert, granted: low half of the token before
    ItemAnswer item;              // acquire_item, granted
  };
  wire::Op op = wire::Op::kNone;
  wire::Status status = wire::Status::kOk;
  wire::Mode mode = wire::Mode::kExclusive;
  SlotState state = SlotState::kEmpty;

  // An acquire waits in `claim`. Until its grant, `granted.token` has the size that it stated.
  void begin_wait(std::uint32_t claim, std::uint16_t size) {
    waiter = claim;
    granted.token = size;
    state = SlotState::kWaiting;
  }
  [[nodiscard]] std::uint16_t size_stated() const {
    return static_cast<std::uint16_t>(granted.token);
  }
};
static_assert(sizeof(RequestSlot) == 32);

class RequestSlots {
 public:
  static constexpr std::uint16_t kWideMax = 0xFFFF;

  RequestSlots(std::size_t sessions, std::size_t per_session, std::size_t wide_sessions,
               std::pmr::memory_resource* memory)
      : per_session_(per_session),
        own_(sessions * per_session, memory),
        blocks_(wide_sessions * per_block(), memory),
        free_blocks_(wide_sessions, memory) {
    DRIFTLOCK_ASSERT(per_session > 0 && per_session <= wire::kSlotsMax);
    DRIFTLOCK_ASSERT(wide_sessions <= kWideMax);
    block_of_.reserve(wide_sessions);
    std::iota(free_blocks_.begin(), free_blocks_.end(), std::uint16_t{0});
  }

  [[nodiscard]] std::size_t per_session() const { return per_session_; }
  [[nodiscard]] std::uint32_t wide_sessions() const {
    return static_cast<std::uint32_t>(block_of_.size());
  }

  [[nodiscard]] const RequestSlot& at(std::uint32_t session, std::size_t slot) const {
    if (slot < per_session_) [[likely]]
      return own_[session * per_session_ + slot];
    return borrowed(session, slot);
  }
  [[nodiscard]] RequestSlot& at(std::uint32_t session, std::size_t slot) {
    return const_cast<RequestSlot&>(std::as_const(*this).at(session, slot));
  }

  // The first `count` slots: the session's own, and the borrowed ones. For a walk over all of them,
  // since at() looks each borrowed slot up.
  [[nodiscard]] std::array<std::span<RequestSlot>, 2> parts(std::uint32_t session,
                                                            std::size_t count) {
    const std::span own(&at(session, 0), std::min(count, per_session_));
    if (count <= per_session_) return {own, {}};
    return {own, std::span(&at(session, per_session_), count - per_session_)};
  }

  void clear_own(std::uint32_t session) {
    std::fill_n(&at(session, 0), per_session_, RequestSlot{});
  }
  // Provides at least `count` slots. False if too many sessions are wide.
  [[nodiscard]] bool widen(std::uint32_t session, std::uint8_t count) {
    if (count <= per_session_ || block_of_.find(session) != nullptr) return true;
    if (block_of_.size() == free_blocks_.size()) return false;
    block_of_.set(session, free_blocks_[block_of_.size()]);
    std::fill_n(&at(session, per_session_), per_block(), RequestSlot{});
    return true;
  }
  void narrow(std::uint32_t session) {
    const std::uint16_t* block = block_of_.find(session);
    if (block == nullptr) return;
    free_blocks_[block_of_.size() - 1] = *block;
    block_of_.erase(session);
  }

 private:
  [[nodiscard, gnu::noinline]] const RequestSlot& borrowed(std::uint32_t session,
                                                           std::size_t slot) const {
    const std::uint16_t* block = block_of_.find(session);
    DRIFTLOCK_ASSERT(block != nullptr);
    return blocks_[*block * per_block() + slot - per_session_];
  }
  [[nodiscard]] std::size_t per_block() const { return wire::kSlotsMax - per_session_; }

  std::size_t per_session_;
  std::pmr::vector<RequestSlot> own_;
  std::pmr::vector<RequestSlot> blocks_;
  IdIndex<std::uint16_t> block_of_;              // by session
  std::pmr::vector<std::uint16_t> free_blocks_;  // from index block_of_.size() on
};

}  // namespace driftlock
