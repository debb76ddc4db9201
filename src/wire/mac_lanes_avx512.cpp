#include "src/wire/mac_lanes_avx512.hpp"

#if defined(__x86_64__)

#include "src/wire/mac_lanes.hpp"

namespace driftlock {
namespace {

struct WideWords {
  using Register = __m512i;
  static constexpr std::size_t kMessages = 2;

  template <typename Each>
  static Register of(Each&& each) {
    return _mm512_inserti64x4(_mm512_castsi256_si512(each(0)), each(1), 1);
  }
  static Register add(Register a, Register b) { return _mm512_add_epi64(a, b); }
  static Register exclusive_or(Register a, Register b) { return _mm512_xor_si512(a, b); }
  static Register multiply(Register a, Register b) { return _mm512_mul_epu32(a, b); }
  static Register upper_halves(Register words) { return _mm512_srli_epi64(words, 32); }
  static Register swap_halves(Register words) { return _mm512_rol_epi64(words, 32); }
  static Register permuted(Register words) {
    return _mm512_permutexvar_epi32(
        _mm512_set_epi32(10, 11, 8, 9, 14, 15, 12, 13, 2, 3, 0, 1, 6, 7, 4, 5), words);
  }
  static Register shuffle(Register bytes, Register order) {
    return _mm512_shuffle_epi8(bytes, order);
  }
  static void store(Register sum0, Register sum1, Mac* macs) {
    const __m512i hash = _mm512_add_epi64(sum0, _mm512_permutex_epi64(sum1, 0x0E));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(macs[0].data()), _mm512_castsi512_si128(hash));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(macs[1].data()),
                     _mm512_extracti32x4_epi32(hash, 2));
  }
};

}  // namespace

void compute_macs_avx512(const MacJob* jobs, std::size_t length, Mac* macs) {
  compute_macs_in<WideWords>(jobs, length, macs);
}

}  // namespace driftlock

#endif
