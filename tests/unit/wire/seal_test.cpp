// Encryption against docs/encryption-vectors.json, which the Python client is held to as well.
#include "src/wire/seal.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "hw/client/key_file.hpp"

namespace driftlock {
namespace seal_test {

std::vector<std::uint8_t> bytes(const char* name) {
  const char* path = DRIFTLOCK_SOURCE_ROOT "/docs/encryption-vectors.json";
  const std::string digits = nlohmann::json::parse(std::ifstream(path)).at(name);
  std::vector<std::uint8_t> all;
  for (std::size_t i = 0; i < digits.size(); i += 2)
    all.push_back(static_cast<std::uint8_t>(std::stoi(digits.substr(i, 2), nullptr, 16)));
  return all;
}

SecretKey key(const char* name) {
  return wire::load<SecretKey>(bytes(name).data());
}

TEST(Seal, BothSidesAgreeOnTheKey) {
  const KeyShare client(key("client_secret"));
  const KeyShare node(key("node_secret"));
  EXPECT_EQ(client.public_key(), wire::load<PublicKey>(bytes("client_public").data()));
  EXPECT_EQ(client.agree(key("session_key"), node.public_key()), key("encryption_key"));
  EXPECT_EQ(node.agree(key("session_key"), client.public_key()), key("encryption_key"));
  EXPECT_FALSE(node.agree(key("session_key"), PublicKey{}));
  EXPECT_EQ(bind_key(key("client_key"), "payments"), key("client_key_for_payments"));
}

TEST(Seal, ADatagramKeepsItsLengthAndEveryByteCounts) {
  std::vector<std::uint8_t> datagram = bytes("request");
  datagram.resize(datagram.size() + wire::kMacBytes);
  seal_datagram(key("encryption_key"), 1, datagram);
  ASSERT_EQ(datagram, bytes("request_encrypted_as_number_1"));
  for (std::size_t i = 0; i < datagram.size(); ++i) {
    std::vector<std::uint8_t> changed = datagram;
    changed[i] ^= 1;
    EXPECT_FALSE(unseal_datagram(key("encryption_key"), changed)) << i;
  }
  EXPECT_TRUE(unseal_datagram(key("encryption_key"), datagram));
}

TEST(Seal, AesGcmFitsTheVectorWhileKeysEvictEachOther) {
  if (!has_aes_gcm()) GTEST_SKIP() << "this build or processor has no AES-GCM";
  const SecretKey ours = for_aes_gcm(key("encryption_key"));
  const SecretKey other = for_aes_gcm(key("session_key"));
  Sealer sealer(1);
  std::vector<std::uint8_t> datagram = bytes("request");
  datagram.resize(datagram.size() + wire::kMacBytes);
  sealer.seal(ours, 1, datagram);
  ASSERT_EQ(datagram, bytes("request_encrypted_by_aes_gcm_as_number_1"));
  for (std::size_t i = 0; i < datagram.size(); ++i) {
    std::vector<std::uint8_t> changed = datagram;
    changed[i] ^= 1;
    EXPECT_FALSE(sealer.unseal(ours, changed)) << i;
    EXPECT_FALSE(sealer.unseal(other, changed = datagram));
    EXPECT_TRUE(sealer.unseal(ours, changed = datagram));
  }
  EXPECT_TRUE(
      sealer.unseal(key("encryption_key"), datagram = bytes("request_encrypted_as_number_1")));
}

}  // namespace seal_test
}  // namespace driftlock
