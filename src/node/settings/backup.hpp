// Backup: all that a service needs after the loss of every node and of etcd. A plain value.
// docs/recover.md has the file's layout.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "src/base/time.hpp"
#include "src/node/settings/shared_settings.hpp"

namespace driftlock {

struct Backup {
  Nanoseconds made_unix_ns = 0;
  std::uint32_t epoch = 0;       // no slot has had a higher one
  std::uint64_t tokens_end = 0;  // above all tokens; 0: the backup's release does not say
  std::string keys_file;         // the content of auth.keys_file
  std::string cluster_key;       // the content of cluster.key_file; empty for a single node
  std::string rotated_keys;      // see RotatedKeys; empty if there was no rotation
  std::string etcd_authority;    // the content of cluster.etcd_authority_file, if any
  SharedSettings settings;
  std::map<std::uint16_t, std::string> configurations;  // in TOML, by node; a single node is 1
  std::vector<std::string> kept;                        // see kept_record.hpp

  friend bool operator==(const Backup&, const Backup&) = default;

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Result<Backup> decode(std::string_view bytes);
  // The epoch and the token above which a service goes on if it is restored at that time.
  [[nodiscard]] std::uint32_t epoch_for_restore(Nanoseconds unix_ns) const;
  [[nodiscard]] std::uint64_t tokens_end_for_restore() const;
};

}  // namespace driftlock
