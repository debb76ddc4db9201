// StoredHold: what a node stores of a hold that is kept, has a value or may be resumed, in its
// state directory or in etcd. Plain values, which an lcore copies without allocating.
//
// A *size record* has the same fields, and stores a resized semaphore's size instead of a hold:
// `permits` is the size, and `permits_max` is the largest size under which a permit may be held.
#pragma once

#include <cstdint>

#include "src/base/fixed_text.hpp"
#include "src/base/time.hpp"
#include "src/wire/lock_key.hpp"
#include "src/wire/long_name.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

// The least number of epochs that a node skips if the store may have lost changes.
inline constexpr std::uint32_t kEpochGapMin = 256;

// Names may share a print, so a lock's size record has one of this many tokens.
inline constexpr std::uint64_t kSizeTokens = 4;
// They are in epoch 0, in which no hold is granted.
[[nodiscard]] constexpr std::uint64_t size_token_of(LockPrint lock, std::uint64_t choice) {
  return (choice << 32U) + lock + 1;
}

struct StoredHold {
  std::uint64_t token = 0;
  std::uint64_t client_id = 0;
  std::uint64_t secret = 0;   // the part of its handle that no query tells
  Nanoseconds until_ns = 0;   // TAI; 0: it is not kept
  Nanoseconds length_ns = 0;  // at least the time left, which no clock step changes
  std::uint64_t value_serial = 0;
  Nanoseconds resume_ns = 0;        // its client's term and time to resume; 0: it cannot be resumed
  std::uint32_t highest_epoch = 0;  // of any slot when the record was written
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint16_t namespace_id = 0;
  FixedText<wire::kKeyBytesMax> key;
  FixedText<wire::kDescriptionBytesMax> description;
  FixedText<kNameBytesMax> full_name;  // empty if the key is the name, or the name is not known
  FixedText<wire::kValueBytesMax> value;

  [[nodiscard]] LockKey name() const { return {namespace_id, key.bytes()}; }
  [[nodiscard]] bool is_size() const {
    return token <= size_token_of(UINT32_MAX, kSizeTokens - 1) &&
           static_cast<LockPrint>(token - 1) == print_of(name());
  }
};

// Whether a step of a cluster node's clock moves the ends of kept locks. A small step back may only
// undo an error that has crept in unnoticed, and must not shorten a lock.
[[nodiscard]] constexpr bool shifts_kept_in_cluster(Nanoseconds by_ns) {
  return by_ns > 0 || by_ns < -kSecond;
}

// What the engine wants stored.
struct KeptChange {
  StoredHold hold;
  bool is_deleted = false;
  bool is_first = false;      // the store has had no record with this token
  bool is_last = false;       // the engine has forgotten the record, and needs no receipt
  std::uint32_t epoch = 0;    // of its slot. The change is void if the slot has another one by now
  std::uint64_t version = 0;  // rises with every change in one engine
  Nanoseconds jumped_ns = 0;  // the steps of the clock that the hold's end is by
};

// Tells the engine that a change is stored.
struct KeptReceipt {
  std::uint64_t token = 0;
  std::uint64_t version = 0;
  Nanoseconds until_ns = 0;
};

}  // namespace driftlock
