// Tickets: prove a grant to the node's next incarnation, or to the next owner of its slot. Bound to
// what was granted, to whom, and under which token. SipHash-2-4 (J.-P. Aumasson, D. J. Bernstein,
// INDOCRYPT 2012): 64 bits suffice, since each guess takes a signed request to this node (NIST SP
// 800-38B, appendix A). On a single message it has lower latency than HighwayHash. Unrolled for
// four words, because a library call costs a quarter more.
#pragma once

#include <bit>
#include <cstdint>

#include "src/wire/mac.hpp"

namespace driftlock {

class SipState {
 public:
  SipState(std::uint64_t key0, std::uint64_t key1)
      : a_(key0 ^ 0x736F6D6570736575),
        b_(key1 ^ 0x646F72616E646F6D),
        c_(key0 ^ 0x6C7967656E657261),
        d_(key1 ^ 0x7465646279746573) {}

  void add(std::uint64_t word) {
    d_ ^= word;
    round();
    round();
    a_ ^= word;
  }
  [[nodiscard]] std::uint64_t finish() {
    c_ ^= 0xFF;
#pragma GCC unroll 4
    for (int i = 0; i < 4; ++i) round();
    return a_ ^ b_ ^ c_ ^ d_;
  }

 private:
  void round() {
    a_ += b_;
    b_ = std::rotl(b_, 13) ^ a_;
    a_ = std::rotl(a_, 32);
    c_ += d_;
    d_ = std::rotl(d_, 16) ^ c_;
    a_ += d_;
    d_ = std::rotl(d_, 21) ^ a_;
    c_ += b_;
    b_ = std::rotl(b_, 17) ^ c_;
    c_ = std::rotl(c_, 32);
  }

  std::uint64_t a_;
  std::uint64_t b_;
  std::uint64_t c_;
  std::uint64_t d_;
};

// Uses the first half of the key.
inline std::uint64_t make_ticket(const SecretKey& key, std::uint64_t client_id,
                                 std::uint64_t key_hash, std::uint64_t token, std::uint16_t permits,
                                 std::uint8_t priority = 0) {
  constexpr std::uint64_t kBytes = 4 * sizeof(std::uint64_t);  // of the message
  SipState state(key.words[0], key.words[1]);
  state.add(client_id);
  state.add(key_hash);
  state.add(token);
  state.add(std::uint64_t{priority} << 16U | permits);
  state.add(kBytes << 56);
  return state.finish();
}

}  // namespace driftlock
