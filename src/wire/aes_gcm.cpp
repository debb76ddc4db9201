#include "src/wire/aes_gcm.hpp"

#ifdef DRIFTLOCK_IPSEC_MB
#define NO_COMPAT_IMB_API_053  // macros without a prefix
#include <intel-ipsec-mb.h>
#endif

#include <cstdlib>

#include "src/base/assert.hpp"

namespace driftlock {

AesGcm::AesGcm(std::size_t keys) : cache_(keys != 0 && has_aes_gcm() ? keys : 0) {}

#ifdef DRIFTLOCK_IPSEC_MB

namespace {

IMB_MGR* new_manager() {
  if (!__builtin_cpu_supports("aes") || !__builtin_cpu_supports("pclmul")) return nullptr;
  IMB_MGR* const made = alloc_mb_mgr(0);
  if (made == nullptr) return nullptr;
  // init_mb_mgr_auto() trusts CPUID alone. __builtin_cpu_supports() also asks whether the kernel
  // has turned these registers on (XCR0).
  if (!__builtin_cpu_supports("avx512f")) made->features &= ~IMB_FEATURE_AVX512_SKX;
  if (!__builtin_cpu_supports("avx")) made->features &= ~(IMB_FEATURE_AVX | IMB_FEATURE_AVX2);
  init_mb_mgr_auto(made, nullptr);
  if (imb_get_errno(made) == 0) return made;
  free_mb_mgr(made);
  return nullptr;
}

// Only its table of functions is used, so threads can share it. It lives as long as the process.
const IMB_MGR* manager() {
  static const IMB_MGR* const shared = new_manager();
  return shared;
}

}  // namespace

bool has_aes_gcm() {
  return manager() != nullptr;
}

Mac AesGcm::apply(Direction direction, const SecretKey& key, const Nonce& nonce,
                  std::span<const std::uint8_t> clear, std::span<std::uint8_t> text) {
  static_assert(sizeof(gcm_key_data) <= sizeof(ExpandedKey::tables));
  const IMB_MGR* const functions = manager();
  DRIFTLOCK_ASSERT(functions != nullptr);
  // The place depends on a word that is no part of the cipher's key.
  ExpandedKey& cached = cache_[key.words[2] & (cache_.size() - 1)];
  auto* const tables = reinterpret_cast<gcm_key_data*>(cached.tables.data());
  std::uint64_t difference = 0;
  for (std::size_t i = 0; i < key.words.size(); ++i)
    difference |= cached.key.words[i] ^ key.words[i];
  if (difference != 0) {
    cached.key = key;
    IMB_AES128_GCM_PRE(functions, key.words.data(), tables);
  }
  gcm_context_data context;
  Mac tag;
  const auto run = direction == Direction::kEncrypt ? functions->gcm128_enc : functions->gcm128_dec;
  run(tables, &context, text.data(), text.data(), text.size(), nonce.data(), clear.data(),
      clear.size(), tag.data(), tag.size());
  return tag;
}

#else

bool has_aes_gcm() {
  return false;
}

Mac AesGcm::apply(Direction, const SecretKey&, const Nonce&, std::span<const std::uint8_t>,
                  std::span<std::uint8_t>) {
  std::abort();  // is_usable() is false
}

#endif

}  // namespace driftlock
