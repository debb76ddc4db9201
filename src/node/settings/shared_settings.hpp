// SharedSettings: what operators have set for the whole cluster, as named values with versions. A
// plain value. docs/admin.md, "How changes spread".
//
// Invariant: merge() is commutative, associative and idempotent. So all nodes end with the same
// settings, whatever copies they see in whatever order, and an old copy undoes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

class SharedSettings {
 public:
  // Below etcd's default limit for a request, with room for revocations.
  static constexpr std::size_t kBytesMax = 1U << 20U;

  struct Entry {
    std::uint64_t version = 0;
    std::string value;
    friend bool operator==(const Entry&, const Entry&) = default;
  };
  using Changes = std::map<std::string, std::string>;  // values by name

  // Each change gets a version above the one that it replaces, and at least `now_us`.
  void change(const Changes& changes, std::uint64_t now_us);
  // Of two entries with one name, the one with the higher version stays.
  void merge(const SharedSettings& other);
  void erase(const std::string& name) { entries_.erase(name); }

  [[nodiscard]] const std::map<std::string, Entry>& entries() const { return entries_; }
  // 0 if there is no such entry.
  [[nodiscard]] std::uint64_t version_of(const std::string& name) const;
  friend bool operator==(const SharedSettings&, const SharedSettings&) = default;

  // As JSON, for the state directory. It has the secrets of keys.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Result<SharedSettings> decode(std::string_view text);
  // Encrypted, for etcd and other nodes. unseal() tries each key.
  [[nodiscard]] std::string seal(const SecretKey& key) const;
  [[nodiscard]] static Result<SharedSettings> unseal(std::string_view bytes,
                                                     const std::vector<SecretKey>& keys);

 private:
  std::map<std::string, Entry> entries_;
};

}  // namespace driftlock
