#include "src/wire/mac_lanes_avx2.hpp"

#if defined(__x86_64__)

#if !defined(DRIFTLOCK_PORTABLE_MAC)
#include <highwayhash/hh_avx2.h>
#endif

#include <cstring>

#include "src/wire/mac_lanes.hpp"

namespace driftlock {
namespace {

struct Words {
  using Register = __m256i;
  static constexpr std::size_t kMessages = 1;

  template <typename Each>
  static Register of(Each&& each) {
    return each(0);
  }
  static Register add(Register a, Register b) { return _mm256_add_epi64(a, b); }
  static Register exclusive_or(Register a, Register b) { return _mm256_xor_si256(a, b); }
  static Register multiply(Register a, Register b) { return _mm256_mul_epu32(a, b); }
  static Register upper_halves(Register words) { return _mm256_srli_epi64(words, 32); }
  static Register swap_halves(Register words) { return _mm256_shuffle_epi32(words, 0xB1); }
  static Register permuted(Register words) {
    return _mm256_permutevar8x32_epi32(words, _mm256_set_epi32(2, 3, 0, 1, 6, 7, 4, 5));
  }
  static Register shuffle(Register bytes, Register order) {
    return _mm256_shuffle_epi8(bytes, order);
  }
  static void store(Register sum0, Register sum1, Mac* mac) {
    const __m128i hash =
        _mm_add_epi64(_mm256_castsi256_si128(sum0), _mm256_extracti128_si256(sum1, 1));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(mac->data()), hash);
  }
};

}  // namespace

void compute_macs_avx2(const MacJob* jobs, std::size_t length, Mac* macs) {
  compute_macs_in<Words>(jobs, length, macs);
}

#if !defined(DRIFTLOCK_PORTABLE_MAC)
void compute_mac_avx2(const SecretKey& key, const std::uint8_t* message, std::size_t length,
                      Mac& mac) {
  highwayhash::AVX2::HHStateAVX2 state(key.words.data());
  const std::size_t whole = length & ~(sizeof(highwayhash::HHPacket) - 1);
  for (std::size_t i = 0; i < whole; i += sizeof(highwayhash::HHPacket)) {
    state.Update(*reinterpret_cast<const highwayhash::HHPacket*>(message + i));  // char[32]
  }
  if (whole != length) {
    state.UpdateRemainder(reinterpret_cast<const char*>(message + whole), length - whole);
  }
  highwayhash::HHResult128 result;
  state.Finalize(&result);
  std::memcpy(mac.data(), &result, sizeof(mac));
}
#endif

}  // namespace driftlock

#endif
