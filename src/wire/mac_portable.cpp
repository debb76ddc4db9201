#include "src/wire/mac_portable.hpp"

#include <algorithm>
#include <bit>

namespace driftlock {
namespace {

using FourWords = std::array<std::uint64_t, 4>;

void add_zipped(const FourWords& from, FourWords& to) {
  constexpr std::array<std::size_t, 16> kOrder{3,  12, 2,  5,  14, 1, 15, 0,
                                               11, 4,  10, 13, 9,  6, 8,  7};
#pragma GCC unroll 32
  for (std::size_t i = 0; i < sizeof(from); ++i) {
    const std::size_t byte = i / 16 * 16 + kOrder[i % 16];
    to[i / 8] += (from[byte / 8] >> (byte % 8 * 8) & 0xFF) << (i % 8 * 8);
  }
}

struct PortableHash {
  FourWords mul0{0xdbe6d5d5fe4cce2f, 0xa4093822299f31d0, 0x13198a2e03707344, 0x243f6a8885a308d3};
  FourWords mul1{0x3bd39e10cb0ef593, 0xc0acf169b5f18a8c, 0xbe5466cf34e90c6c, 0x452821e638d01377};
  FourWords v0 = mul0;
  FourWords v1 = mul1;

  void update(const FourWords& packet) {
    for (std::size_t i = 0; i < 4; ++i) {
      v1[i] += mul0[i] + packet[i];
      mul0[i] ^= (v1[i] & 0xFFFFFFFF) * (v0[i] >> 32);
      v0[i] += mul1[i];
      mul1[i] ^= (v0[i] & 0xFFFFFFFF) * (v1[i] >> 32);
    }
    add_zipped(v1, v0);
    add_zipped(v0, v1);
  }

  void add_rest(std::span<const std::uint8_t> rest) {
    const std::uint64_t size = rest.size();
    const auto turned = [size](std::uint64_t half) -> std::uint64_t {
      return std::rotl(static_cast<std::uint32_t>(half), static_cast<int>(size));
    };
    for (std::uint64_t& word : v0) word += size << 32 | size;
    for (std::uint64_t& word : v1) word = turned(word >> 32) << 32 | turned(word);
    std::array<std::uint8_t, sizeof(FourWords)> packet{};
    const auto tail = rest.last(size % 4);
    std::copy_n(rest.begin(), size - tail.size(), packet.begin());
    if (size >= 16) {
      std::copy_n(rest.end() - 4, 4, packet.end() - 4);
    } else if (!tail.empty()) {
      packet[16] = tail.front();
      packet[17] = tail[tail.size() / 2];
      packet[18] = tail.back();
    }
    update(std::bit_cast<FourWords>(packet));
  }
};

}  // namespace

Mac compute_mac_portable(const SecretKey& key, std::span<const std::uint8_t> message) {
  PortableHash hash;
  auto& [mul0, mul1, v0, v1] = hash;
  for (std::size_t i = 0; i < 4; ++i) {
    v0[i] ^= key.words[i];
    v1[i] ^= std::rotl(key.words[i], 32);
  }
  for (; message.size() >= sizeof(FourWords); message = message.subspan(sizeof(FourWords))) {
    hash.update(wire::load<FourWords>(message.data()));
  }
  if (!message.empty()) hash.add_rest(message);
  for (int round = 0; round < 6; ++round) {
    hash.update(
        {std::rotl(v0[2], 32), std::rotl(v0[3], 32), std::rotl(v0[0], 32), std::rotl(v0[1], 32)});
  }
  return std::bit_cast<Mac>(
      std::array{v0[0] + mul0[0] + v1[2] + mul1[2], v0[1] + mul0[1] + v1[3] + mul1[3]});
}

}  // namespace driftlock
