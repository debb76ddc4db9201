// PushQueue: pending pushes to clients, oldest first. An answer is looked up only when it is sent,
// because a repeated request may have fetched it already. A full queue drops the newest push; the
// client recovers by repeating its request. Owned by one lcore.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/fixed_text.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

struct PushRef {
  enum class What : std::uint8_t {
    kAnswer,       // to what waited in `slot`, if its sequence number is still `sequence`
    kRevoked,      // the hold with `token` is no longer good
    kAskRenewal,   // renew now
    kEarlyGrant,   // the early grant number `sequence`, while its token is `token`
    kEarlyWanted,  // a recall of that early grant
    kPlace,        // the request that is parked at place `token` is to be asked again
    kStepDown,     // the hold with `token` should be released
    kTakeBack,     // the same, by an operator's order
    kYield,        // the same, for a waiter of a higher priority
  };
  What what = What::kAnswer;
  std::uint8_t slot = wire::kNoSlot;
  std::uint8_t traffic_class = 0;
  std::uint32_t session = 0;
  std::uint32_t sequence = 0;
  std::uint64_t token = 0;
};

// Why a session counts as failing, in words for people.
struct FailureWords {
  std::uint64_t session_id = 0;
  FixedText<2 * sizeof(wire::More::body)> text;
};

class PushQueue {
 public:
  PushQueue(std::size_t capacity, std::pmr::memory_resource* memory)
      : ring_(std::bit_ceil(capacity), memory) {}

  void add(const PushRef& ref) {
    if (tail_ - head_ != ring_.size()) ring_[tail_++ & (ring_.size() - 1)] = ref;
  }
  void answer(std::uint32_t session, std::uint8_t slot, std::uint32_t sequence) {
    add({.what = PushRef::What::kAnswer, .slot = slot, .session = session, .sequence = sequence});
  }
  void revoked(std::uint32_t session, std::uint64_t token) {
    add({.what = PushRef::What::kRevoked, .session = session, .token = token});
  }
  void call(std::uint32_t session, std::uint64_t place) {
    add({.what = PushRef::What::kPlace, .session = session, .token = place});
  }
  void ask_renewal(std::uint32_t session, std::uint8_t traffic_class) {
    add({.what = PushRef::What::kAskRenewal, .traffic_class = traffic_class, .session = session});
  }

  [[nodiscard]] bool empty() const { return head_ == tail_; }
  // If the queue is half full, pushes that can wait give way to grants.
  [[nodiscard]] bool crowded() const { return tail_ - head_ >= ring_.size() / 2; }
  [[nodiscard]] PushRef take() { return ring_[head_++ & (ring_.size() - 1)]; }

 private:
  std::pmr::vector<PushRef> ring_;
  std::uint64_t head_ = 0;
  std::uint64_t tail_ = 0;
};

}  // namespace driftlock
