#include "src/node/settings/cluster_keyring.hpp"

#include <sodium.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "hw/client/key_file.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {

std::string RotatedKeys::encode() const {
  nlohmann::json file{
      {"format", 1}, {"replaces", replaces}, {"serial", serial}, {"newest", format_key(newest)}};
  for (const SecretKey& key : keys) file["keys"].push_back(format_key(key));
  for (const SecretKey& key : tickets) file["tickets"].push_back(format_key(key));
  file["old_epoch"] = old_epoch;
  return file.dump() + "\n";
}

Result<RotatedKeys> RotatedKeys::decode(std::string_view text) {
  const Error damaged{"it is damaged"};
  try {
    const nlohmann::json file = nlohmann::json::parse(text);
    if (file.at("format") != 1) return Error{"it is of a later release"};
    const Result<SecretKey> newest = parse_key(file.at("newest").get<std::string>());
    if (!newest.ok() || !file.at("replaces").is_number_unsigned() ||
        !file.at("serial").is_number_unsigned())
      return damaged;
    RotatedKeys read{file["replaces"].get<std::uint64_t>(),
                     file["serial"].get<std::uint64_t>(),
                     newest.value(),
                     {}};
    for (const auto& [name, list] :
         {std::pair("keys", &read.keys), std::pair("tickets", &read.tickets)}) {
      if (!file.contains(name)) continue;
      for (const nlohmann::json& digits : file[name]) {
        const Result<SecretKey> key = parse_key(digits.get<std::string>());
        if (!key.ok()) return damaged;
        list->push_back(key.value());
      }
    }
    if (std::ranges::count(read.keys, read.newest) != 1 ||
        (file.contains("old_epoch") && !file["old_epoch"].is_number_unsigned()))
      return damaged;
    read.old_epoch = file.value("old_epoch", 0U);
    return read;
  } catch (const nlohmann::json::exception&) {
    return damaged;
  }
}

ClusterKeyring::ClusterKeyring(const Options& options, Install install)
    : options_(options), install_(std::move(install)) {
  crypto_box_keypair(public_key_.data(), private_key_.data());
}

Status ClusterKeyring::load() {
  Result<std::vector<SecretKey>> keys = load_node_keys(options_.cluster.key_file);
  if (!keys.ok()) return Error{"cluster.key_file: " + keys.error().message};
  const std::lock_guard held(mutex_);
  file_keys_ = std::move(keys).value();
  rotated_ = {fingerprint(file_keys_.front()), 0, file_keys_.front(), {file_keys_.front()}};
  rotated_.tickets = rotated_.keys;
  const std::string path = options_.node.state_directory + "/" + RotatedKeys::kFileName;
  const Result<std::optional<std::string>> text = read_file_if_any(path);
  if (!text.ok()) return text.error();
  if (!text.value()) return done();
  const Result<RotatedKeys> rotated = RotatedKeys::decode(*text.value());
  if (!rotated.ok())
    return Error{path + ": " + rotated.error().message + "; copy it from another node"};
  // The rotation ends with the key that it has replaced.
  const auto replaced = std::ranges::find(file_keys_, rotated->replaces, fingerprint);
  if (replaced == file_keys_.end()) return done();
  rotated_ = rotated.value();
  if (rotated_.tickets.empty()) rotated_.tickets = {*replaced};
  return done();
}

std::vector<ClusterKeys> ClusterKeyring::derive_all(const std::vector<SecretKey>& rotated) const {
  std::vector<ClusterKeys> all;
  for (const SecretKey& of_file : file_keys_) {
    const bool is_replaced = fingerprint(of_file) == rotated_.replaces;
    for (const SecretKey& key : is_replaced ? rotated : std::vector{of_file})
      all.push_back(derive_cluster_keys(key, of_file));
  }
  return all;
}

std::vector<ClusterKeys> ClusterKeyring::in_use() const {
  const std::lock_guard held(mutex_);
  return derive_all(rotated_.keys);
}

std::vector<ClusterKeys> ClusterKeyring::for_tickets() const {
  const std::lock_guard held(mutex_);
  return derive_all(rotated_.tickets);
}

ClusterKeyring::Progress ClusterKeyring::progress() const {
  const std::lock_guard held(mutex_);
  const Stage stage = rotated_.keys.size() == 1                  ? Stage::kHasNoOther
                      : rotated_.keys.front() == rotated_.newest ? Stage::kSigns
                                                                 : Stage::kAccepts;
  return {rotated_.serial, stage, rotated_.newest, rotated_.old_epoch};
}

std::string ClusterKeyring::key_file_text() const {
  const std::lock_guard held(mutex_);
  std::string text;
  for (const SecretKey& key : file_keys_) text.append(format_key(key)).append("\n");
  return text;
}

std::string ClusterKeyring::rotated_text() const {
  const std::lock_guard held(mutex_);
  return rotated_.serial == 0 ? "" : rotated_.encode();
}

Status ClusterKeyring::accept(std::uint64_t serial, const SecretKey& key) {
  const std::lock_guard held(mutex_);
  if (file_keys_.size() != 1)
    return Error{"its cluster.key_file has several keys; finish that change first"};
  if (serial == rotated_.serial && key == rotated_.newest) return done();
  if (serial <= rotated_.serial) return Error{"it follows a later rotation"};
  RotatedKeys next = rotated_;
  next.serial = serial;
  next.newest = key;
  if (std::ranges::count(next.keys, key) == 0) next.keys.push_back(key);
  next.tickets.push_back(key);
  next.old_epoch = 0;
  return adopt(std::move(next));
}

Status ClusterKeyring::advance(std::uint64_t serial, Stage stage, std::uint32_t epoch) {
  const std::lock_guard held(mutex_);
  if (serial != rotated_.serial) return Error{"it follows another rotation"};
  RotatedKeys next = rotated_;
  std::iter_swap(next.keys.begin(), std::ranges::find(next.keys, next.newest));
  if (const auto newest = std::ranges::find(next.tickets, next.newest);
      newest != next.tickets.end())
    std::iter_swap(next.tickets.begin(), newest);
  if (stage == Stage::kHasNoOther) {
    next.keys.resize(1);
    next.old_epoch = epoch;
  }
  return next.keys == rotated_.keys ? done() : adopt(std::move(next));
}

Status ClusterKeyring::forget_old_tickets(std::uint64_t serial) {
  const std::lock_guard held(mutex_);
  if (serial != rotated_.serial || rotated_.keys.size() != 1)
    return Error{"a rotation is under way"};
  RotatedKeys next = rotated_;
  next.tickets.resize(1);
  next.old_epoch = 0;
  return adopt(std::move(next));
}

Status ClusterKeyring::adopt(RotatedKeys next) {
  Status stored =
      replace_secret_file(options_.node.state_directory, RotatedKeys::kFileName, next.encode());
  if (!stored.ok()) return stored;
  rotated_ = std::move(next);
  install_(derive_all(rotated_.keys), derive_all(rotated_.tickets));
  return stored;
}

std::string ClusterKeyring::public_key() const {
  return {public_key_.begin(), public_key_.end()};
}

Result<std::string> ClusterKeyring::seal_for(const std::string& public_key, const SecretKey& key) {
  std::string box(crypto_box_SEALBYTES + sizeof(key.words), '\0');
  if (public_key.size() != crypto_box_PUBLICKEYBYTES ||
      crypto_box_seal(reinterpret_cast<unsigned char*>(box.data()),
                      reinterpret_cast<const unsigned char*>(key.words.data()), sizeof(key.words),
                      reinterpret_cast<const unsigned char*>(public_key.data())) != 0)
    return Error{"its public key is not valid"};
  return box;
}

Result<SecretKey> ClusterKeyring::unseal(const std::string& box) const {
  SecretKey key;
  if (box.size() != crypto_box_SEALBYTES + sizeof(key.words) ||
      crypto_box_seal_open(reinterpret_cast<unsigned char*>(key.words.data()),
                           reinterpret_cast<const unsigned char*>(box.data()), box.size(),
                           public_key_.data(), private_key_.data()) != 0)
    return Error{"it has restarted since the new key was sent"};
  return key;
}

}  // namespace driftlock
