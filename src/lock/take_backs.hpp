// TakeBacks: holds that an operator takes back in order. Unlike a forced release, that keeps mutual
// exclusion. Owned by one lcore. Its memory is reserved at construction.
//
// A hold goes through these stages, unless its client releases it first:
//   asked    the holder is told to stop its work and release
//   revoked  the holder is told that it has lost the lock, which stays taken
//   heard    the holder has acknowledged that, and gets one term and its lock delay to stop
// A session that acknowledges no losses is not renewed any more instead, and its lease runs out.
// The hold cannot be upgraded meanwhile, because it would then go on under a new token. Once it is
// revoked, it cannot be released: a library releases a lost hold while its program may still work.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/instants.hpp"
#include "src/lock/sessions.hpp"
#include "src/lock/suspects.hpp"

namespace driftlock {

class TakeBacks {
 public:
  TakeBacks(Ledger& ledger, Outputs& out, Suspects& suspects, Sessions& sessions,
            std::pmr::memory_resource* memory);

  // The hold with that token is asked for `grace`, or for its term if that is longer, and then for
  // its lock delay. False if no client has that hold, or the table is full. A repeated order
  // changes nothing.
  [[nodiscard]] bool begin(std::uint32_t lock, std::uint64_t token, Duration grace,
                           const ClockNow& now);
  [[nodiscard]] bool any() const { return !holds_.empty(); }
  [[nodiscard]] bool has(std::uint64_t token) const;
  [[nodiscard]] bool is_revoked(std::uint64_t token) const;
  // The part of the session's digest of holds that its client must not count any more.
  [[nodiscard]] std::uint64_t digest_of_revoked(std::uint32_t session) const;
  void turn(const ClockNow& now);

 private:
  enum class Stage : std::uint8_t { kAsked, kRevoked, kHeard };
  struct Hold {
    std::uint64_t token = 0;
    std::uint64_t session_id = 0;
    std::uint32_t lock = 0;
    std::uint32_t session = 0;
    Stage stage = Stage::kAsked;
    SteadyInstant stage_ends;
    SteadyInstant asked_at;  // a push may be lost, so it is repeated
  };

  [[nodiscard]] bool is_held(const Hold& hold) const;
  // False if the hold has ended, or needs nothing more.
  [[nodiscard]] bool follow(Hold& hold, const ClockNow& now);
  [[nodiscard]] bool revoke(Hold& hold);

  Ledger& ledger_;
  Outputs& out_;
  Suspects& suspects_;
  Sessions& sessions_;
  std::pmr::vector<Hold> holds_;
};

}  // namespace driftlock
