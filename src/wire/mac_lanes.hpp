// HighwayHash-128 as docs/protocol.md writes it down, of several messages side by side: four states
// abreast, each in registers that hold Words::kMessages messages. Only for the translation units
// that are built for such registers; each has a private Words type, so that no instantiation is
// linked into code for other processors.
#pragma once

#include <immintrin.h>

#include <cstddef>
#include <cstdint>

#include "src/base/assert.hpp"
#include "src/wire/mac_batch.hpp"

namespace driftlock {

// Words: a register and what is done with it. of(each) puts each(i), 256 bits, in place of message
// i.
template <typename Words>
class HashLanes {
 public:
  using Register = typename Words::Register;

  explicit HashLanes(const MacJob* jobs)
      : mul0_(all(0x243f6a8885a308d3, 0x13198a2e03707344, 0xa4093822299f31d0, 0xdbe6d5d5fe4cce2f)),
        mul1_(all(0x452821e638d01377, 0xbe5466cf34e90c6c, 0xc0acf169b5f18a8c, 0x3bd39e10cb0ef593)) {
    const Register key = Words::of([&](std::size_t i) { return load(jobs[i].key->words.data()); });
    v0_ = Words::exclusive_or(key, mul0_);
    v1_ = Words::exclusive_or(Words::swap_halves(key), mul1_);
  }

  void add_packet(const MacJob* jobs, std::size_t offset) {
    update(Words::of([&](std::size_t i) { return load(jobs[i].message + offset); }));
  }

  // Adds the last kMacRestBytes, padded to a packet that ends with a copy of their last four bytes.
  void add_rest(const MacJob* jobs, std::size_t offset) {
    constexpr std::uint64_t kRest = kMacRestBytes << 32 | kMacRestBytes;
    v0_ = Words::add(v0_, all(kRest, kRest, kRest, kRest));
    constexpr std::uint64_t kHigh = 0x0D0C0F0E09080B0A;  // each half turned by 16 bits
    constexpr std::uint64_t kLow = 0x0504070601000302;
    v1_ = Words::shuffle(v1_, all(kHigh, kLow, kHigh, kLow));
    update(Words::of([&](std::size_t i) {
      const auto* bytes = reinterpret_cast<const __m128i*>(jobs[i].message + offset);
      const __m128i lower = _mm_loadu_si128(bytes);
      const __m128i upper = _mm_slli_si128(_mm_srli_si128(lower, 12), 12);
      return _mm256_inserti128_si256(_mm256_castsi128_si256(lower), upper, 1);
    }));
  }

  void stir() { update(Words::permuted(v0_)); }

  void store(Mac* macs) const {
    Words::store(Words::add(v0_, mul0_), Words::add(v1_, mul1_), macs);
  }

 private:
  static __m256i load(const void* words) {
    return _mm256_loadu_si256(static_cast<const __m256i*>(words));
  }
  static Register all(std::uint64_t d, std::uint64_t c, std::uint64_t b, std::uint64_t a) {
    const __m256i words = _mm256_set_epi64x(static_cast<long long>(d), static_cast<long long>(c),
                                            static_cast<long long>(b), static_cast<long long>(a));
    return Words::of([&](std::size_t) { return words; });
  }
  static Register zipped(Register words) {
    constexpr std::uint64_t kHigh = 0x070806090D0A040B;
    constexpr std::uint64_t kLow = 0x000F010E05020C03;
    return Words::shuffle(words, all(kHigh, kLow, kHigh, kLow));
  }
  void update(Register packet) {
    v1_ = Words::add(Words::add(v1_, packet), mul0_);
    mul0_ = Words::exclusive_or(mul0_, Words::multiply(v1_, Words::upper_halves(v0_)));
    v0_ = Words::add(v0_, mul1_);
    mul1_ = Words::exclusive_or(mul1_, Words::multiply(v0_, Words::upper_halves(v1_)));
    v0_ = Words::add(v0_, zipped(v1_));
    v1_ = Words::add(v1_, zipped(v0_));
  }

  Register v0_;
  Register v1_;
  Register mul0_;
  Register mul1_;
};

// Hashes 4 * Words::kMessages messages. Named states, not an array: the compiler keeps them in
// registers.
template <typename Words>
void compute_macs_in(const MacJob* jobs, std::size_t length, Mac* macs) {
  DRIFTLOCK_ASSERT(length % kMacPacketBytes == kMacRestBytes);
  const MacJob* const jobs_b = jobs + Words::kMessages;
  const MacJob* const jobs_c = jobs_b + Words::kMessages;
  const MacJob* const jobs_d = jobs_c + Words::kMessages;
  HashLanes<Words> a(jobs);
  HashLanes<Words> b(jobs_b);
  HashLanes<Words> c(jobs_c);
  HashLanes<Words> d(jobs_d);
  const std::size_t whole = length - kMacRestBytes;
  for (std::size_t i = 0; i < whole; i += kMacPacketBytes) {
    a.add_packet(jobs, i);
    b.add_packet(jobs_b, i);
    c.add_packet(jobs_c, i);
    d.add_packet(jobs_d, i);
  }
  a.add_rest(jobs, whole);
  b.add_rest(jobs_b, whole);
  c.add_rest(jobs_c, whole);
  d.add_rest(jobs_d, whole);
  for (int round = 0; round < 6; ++round) {
    a.stir();
    b.stir();
    c.stir();
    d.stir();
  }
  a.store(macs);
  b.store(macs + Words::kMessages);
  c.store(macs + 2 * Words::kMessages);
  d.store(macs + 3 * Words::kMessages);
}

}  // namespace driftlock
