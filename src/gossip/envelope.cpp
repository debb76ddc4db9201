#include "src/gossip/envelope.hpp"

#include <algorithm>
#include "src/gossip/gossip_wire.hpp"
#include "src/wire/seal.hpp"

namespace driftlock {
namespace {

constexpr std::uint8_t kEnvelopeMark = 2;  // in the header's stamp_source
constexpr std::size_t kEnvelopeBytes = kClearBytes + wire::kMacBytes;
static_assert(gossip::kBytesMax + kEnvelopeBytes <= wire::datagram_bytes(wire::kOpsSentMax));

SecretKey key_of_series(const SecretKey& key, std::uint64_t series) {
  std::array<std::uint8_t, sizeof(series)> bytes{};
  wire::store(bytes.data(), series);
  return derive_key(key, "driftlock v1 gossip", bytes);
}

}  // namespace

GossipEnvelope::GossipEnvelope(std::vector<SecretKey> keys, std::uint64_t series)
    : keys_(std::move(keys)), series_(series), sealing_key_(key_of_series(keys_.front(), series)) {}

std::vector<std::uint8_t> GossipEnvelope::seal(std::span<const std::uint8_t> datagram) {
  std::vector<std::uint8_t> out(datagram.size() + kEnvelopeBytes);
  wire::store(out.data(), wire::Header{.kind = static_cast<wire::Kind>(gossip::kGossipKind),
                                       .length = static_cast<std::uint16_t>(out.size()),
                                       .session_id = series_,
                                       .stamp_source = kEnvelopeMark});
  std::ranges::copy(datagram, out.begin() + kClearBytes);
  seal_datagram(sealing_key_, ++sealed_, out);
  return out;
}

std::vector<std::uint8_t> GossipEnvelope::open(std::span<const std::uint8_t> datagram) const {
  const auto header =
      datagram.size() > kEnvelopeBytes ? wire::load<wire::Header>(datagram.data()) : wire::Header{};
  for (std::size_t i = 0; header.stamp_source == kEnvelopeMark && i < keys_.size(); ++i) {
    std::vector<std::uint8_t> plain(datagram.begin(), datagram.end());
    if (unseal_datagram(key_of_series(keys_[i], header.session_id), plain))
      return {plain.begin() + kClearBytes, plain.end() - wire::kMacBytes};
  }
  return {datagram.begin(), datagram.end()};
}

}  // namespace driftlock
