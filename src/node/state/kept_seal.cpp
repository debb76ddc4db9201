#include "src/node/state/kept_seal.hpp"

#include <sodium.h>

#include <algorithm>
#include <sstream>

#include "hw/client/key_file.hpp"
#include "src/node/log/log.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr std::string_view kSealedKeptMagic{"DLS2\0", 5};  // the 0 is where DLS1 has its flag
constexpr std::size_t kSealedKeptHeadBytes = kSealedKeptMagic.size() + crypto_secretbox_NONCEBYTES;
constexpr const char* kKeptKeysName = "kept-keys";
constexpr std::size_t kKeptKeysMax = 8;

const unsigned char* key_bytes(const SecretKey& key) {
  static_assert(sizeof(key.words) == crypto_secretbox_KEYBYTES);
  return reinterpret_cast<const unsigned char*>(key.words.data());
}

unsigned char* text_bytes(std::string& text, std::size_t offset = 0) {
  return reinterpret_cast<unsigned char*>(text.data()) + offset;
}

}  // namespace

void KeptSeal::seal(cluster::CoordinatorRequest& request) const {
  for (cluster::KeyValue& pair : request.puts) {
    if (!pair.key.starts_with(prefix_)) continue;
    std::string sealed(kSealedKeptMagic);
    sealed.resize(kSealedKeptHeadBytes + crypto_secretbox_MACBYTES + pair.value.size());
    unsigned char* const nonce = text_bytes(sealed, kSealedKeptMagic.size());
    randombytes_buf(nonce, crypto_secretbox_NONCEBYTES);
    crypto_secretbox_easy(text_bytes(sealed, kSealedKeptHeadBytes), text_bytes(pair.value),
                          pair.value.size(), nonce, key_bytes(keys_.front()));
    pair.value = std::move(sealed);
  }
}

bool KeptSeal::open(cluster::KeyValue& pair) const {
  pair.must_be_rewritten = true;
  if (!pair.value.starts_with(kSealedKeptMagic)) return true;
  if (pair.value.size() < kSealedKeptHeadBytes + crypto_secretbox_MACBYTES) return false;
  const std::size_t box_bytes = pair.value.size() - kSealedKeptHeadBytes;
  std::string plain(box_bytes - crypto_secretbox_MACBYTES, '\0');
  for (const SecretKey& key : keys_) {
    if (crypto_secretbox_open_easy(text_bytes(plain), text_bytes(pair.value, kSealedKeptHeadBytes),
                                   box_bytes, text_bytes(pair.value, kSealedKeptMagic.size()),
                                   key_bytes(key)) != 0)
      continue;
    pair.value = std::move(plain);
    pair.must_be_rewritten = &key != keys_.data();
    return true;
  }
  return false;
}

void KeptSeal::open(cluster::CoordinatorAnswer& answer) const {
  for (cluster::KeyValue& pair : answer.read) {
    if (!pair.key.starts_with(prefix_) || open(pair) || answer.id == 0) continue;
    answer.reached = false;
    answer.trouble = pair.key +
                     " is damaged, or encrypted under a former cluster.key_file. Add the former "
                     "key as that file's second line, and restart. To give the lock up, delete "
                     "that key in etcd";
  }
}

std::vector<SecretKey> recall_kept_keys(const std::string& directory,
                                        const std::vector<ClusterKeys>& in_use) {
  std::vector<SecretKey> keys;
  std::string text;
  const auto add = [&](const SecretKey& key) {
    if (std::ranges::contains(keys, key) || keys.size() == kKeptKeysMax) return;
    keys.push_back(key);
    text += format_key(key) + "\n";
  };
  for (const ClusterKeys& each : in_use) add(each.kept_key);
  const Result<std::optional<std::string>> file = read_file_if_any(directory + "/" + kKeptKeysName);
  const std::string before = file.ok() ? file->value_or("") : "";
  std::istringstream lines(before);
  for (std::string digits; lines >> digits;) {
    if (const Result<SecretKey> key = parse_key(digits); key.ok()) add(key.value());
  }
  if (text == before) return keys;
  if (const Status saved = replace_secret_file(directory, kKeptKeysName, text); !saved.ok()) {
    log_line(LogLevel::kWarning,
             "after a change of cluster.key_file, kept locks may need the present key",
             {{"trouble", saved.error().message}});
  }
  return keys;
}

}  // namespace driftlock
