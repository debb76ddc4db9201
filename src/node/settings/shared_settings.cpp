#include "src/node/settings/shared_settings.hpp"

#include <sodium.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace driftlock {
namespace {

constexpr std::string_view kSealedMagic = "DLC1";  // then a nonce, and a secretbox of libsodium
constexpr std::size_t kSealedHeadBytes = kSealedMagic.size() + crypto_secretbox_NONCEBYTES;
constexpr std::uint64_t kVersionMax = std::uint64_t{1} << 62U;

const unsigned char* bytes_at(const void* data) {
  return static_cast<const unsigned char*>(data);
}

SecretKey settings_key(const SecretKey& key) {
  return derive_key(key, "driftlock v1 settings");
}

}  // namespace

void SharedSettings::change(const Changes& changes, std::uint64_t now_us) {
  for (const auto& [name, value] : changes)
    entries_[name] = {std::max(version_of(name) + 1, now_us), value};
}

void SharedSettings::merge(const SharedSettings& other) {
  for (const auto& [name, theirs] : other.entries_) {
    Entry& own = entries_[name];
    if (std::tie(own.version, own.value) < std::tie(theirs.version, theirs.value)) own = theirs;
  }
}

std::uint64_t SharedSettings::version_of(const std::string& name) const {
  const auto entry = entries_.find(name);
  return entry == entries_.end() ? 0 : entry->second.version;
}

std::string SharedSettings::encode() const {
  nlohmann::json all = nlohmann::json::object();
  for (const auto& [name, entry] : entries_) all[name] = {entry.version, entry.value};
  return nlohmann::json{{"format", 1}, {"settings", all}}.dump() + "\n";
}

Result<SharedSettings> SharedSettings::decode(std::string_view text) {
  const nlohmann::json file = nlohmann::json::parse(text, nullptr, false);
  if (!file.is_object() || !file.contains("format") || !file.contains("settings") ||
      !file["settings"].is_object())
    return Error{"it is damaged"};
  if (file["format"] != 1) return Error{"it is of a later release"};
  SharedSettings settings;
  for (const auto& [name, entry] : file["settings"].items()) {
    if (!entry.is_array() || entry.size() != 2 || !entry[0].is_number_unsigned() ||
        entry[0] > kVersionMax || !entry[1].is_string())
      return Error{"its entry " + name + " is damaged"};
    settings.entries_[name] = {entry[0].get<std::uint64_t>(), entry[1].get<std::string>()};
  }
  return settings;
}

std::string SharedSettings::seal(const SecretKey& key) const {
  const std::string plain = encode();
  std::string sealed(kSealedMagic);
  sealed.resize(kSealedHeadBytes + crypto_secretbox_MACBYTES + plain.size());
  auto* const nonce = reinterpret_cast<unsigned char*>(&sealed[kSealedMagic.size()]);
  randombytes_buf(nonce, crypto_secretbox_NONCEBYTES);
  crypto_secretbox_easy(nonce + crypto_secretbox_NONCEBYTES, bytes_at(plain.data()), plain.size(),
                        nonce, bytes_at(settings_key(key).words.data()));
  return sealed;
}

Result<SharedSettings> SharedSettings::unseal(std::string_view bytes,
                                              const std::vector<SecretKey>& keys) {
  if (!bytes.starts_with(kSealedMagic) ||
      bytes.size() < kSealedHeadBytes + crypto_secretbox_MACBYTES)
    return Error{"it is damaged"};
  const std::string_view box = bytes.substr(kSealedHeadBytes);
  std::string plain(box.size() - crypto_secretbox_MACBYTES, '\0');
  for (const SecretKey& key : keys) {
    if (crypto_secretbox_open_easy(
            reinterpret_cast<unsigned char*>(plain.data()), bytes_at(box.data()), box.size(),
            bytes_at(&bytes[kSealedMagic.size()]), bytes_at(settings_key(key).words.data())) == 0)
      return decode(plain);
  }
  return Error{"it is encrypted with another key"};
}

}  // namespace driftlock
