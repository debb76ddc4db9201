// Tenants: the clients' keys and the namespaces' rules that are in effect. They are those of the
// node's files, with the cluster's shared settings laid over them. A plain value.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/node/config/namespace_rules.hpp"
#include "src/node/config/options.hpp"
#include "src/node/settings/shared_settings.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

struct Tenants {
  struct Key {
    ClientKey client;
    bool is_from_file = false;
    bool is_revoked = false;
    std::string added_by{};  // empty for a key of the file
  };
  std::map<std::uint64_t, Key> keys;  // by id
  RuleTable rules;

  // Leaves out what is not valid in `shared`, such as two changes that exclude each other.
  [[nodiscard]] static Tenants resolve(const Options& options,
                                       const std::vector<ClientKey>& file_keys,
                                       const SharedSettings& shared);

  [[nodiscard]] std::vector<ClientKey> accepted_keys() const;
  // For an engine: the rules, and predict.advance_namespaces.
  [[nodiscard]] std::vector<NamespaceOptions> namespace_options(const Options& options) const;
  // By its number or its name.
  [[nodiscard]] std::optional<std::uint16_t> find_namespace(const std::string& word) const;
  // Empty if it has none.
  [[nodiscard]] std::string name_of_namespace(std::uint16_t id) const;
};

// A key file may give a deleted key's id to a new key. So the settings of an id name their key, and
// apply to a key of the file only if it has that name or that secret.
// Returns the changes that make the settings of its id this key's, and void those of another key.
[[nodiscard]] SharedSettings::Changes claim_settings(const SharedSettings& shared,
                                                     const ClientKey& key);
// The changes that make a key invalid at all nodes if it has left the file of the node `node`, and
// valid again if it has returned to a file. At a start, `before` and `now` are the same.
[[nodiscard]] SharedSettings::Changes follow_removals(const SharedSettings& shared,
                                                      std::int64_t node,
                                                      const std::vector<ClientKey>& before,
                                                      const std::vector<ClientKey>& now);
// The changes that keep settings with their keys: a key has a new secret beside its former one, or
// an earlier release has made settings that name no key.
[[nodiscard]] SharedSettings::Changes follow_key_file(const SharedSettings& shared,
                                                      const std::vector<ClientKey>& keys);

// The name of a shared setting. A key has the fields name, secret, for_FINGERPRINT, encrypt,
// added_by, revoked, and those of KeyRights. A namespace has those of its rule; an empty value
// leaves the field to the node's file.
[[nodiscard]] std::string key_setting(std::uint64_t id, const std::string& field);
[[nodiscard]] std::string namespace_setting(std::uint16_t id, const std::string& field);

}  // namespace driftlock
