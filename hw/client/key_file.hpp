// Key files: long-term client keys, in TOML, for the node (many) and for a client (one). A file
// that others may read is refused: whoever reads a key can take and free its client's locks.
//
//   [[client]]
//   id = 1
//   name = "demo"
//   key = "64 hexadecimal digits"
//   write = "7, 100-199"   # at the node: namespaces in which it may take any lock,
//   read = "*"             # and where only shared ones.
//   watch = "*"            # where it may only ask who holds. With none of these: everything.
//   former_key = "..."     # at the node: also accepted, while the key is changed
//   service = "payments"   # the key is good for the service of this name alone
//   encrypt = true         # no session in clear
//   operate = "look"       # or "act": what it may ask at admin.address
//   sessions_max = 10      # at most, of each lcore; as locks_max and acquires_per_second_max
//   priority_max = 10      # of its waits
//   ask_to_yield = false   # its waits may not ask holders to step down
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

[[nodiscard]] Result<std::vector<ClientKey>> load_key_file(const std::string& path);

// The client with this id or, without one, the only client of the file.
[[nodiscard]] Result<ClientKey> load_client_key(const std::string& path,
                                                std::optional<std::uint64_t> client_id);

// Rights and quotas by their names in a key file, with their values as text.
using KeyRights = std::map<std::string, std::string>;
[[nodiscard]] KeyRights rights_of(const ClientKey& client);
// Replaces one right or quota. An Error begins with its name.
[[nodiscard]] Status set_right(ClientKey& client, const std::string& name,
                               const std::string& value);

// The key that all nodes of a cluster share: 64 hexadecimal digits on a line, or a file such as
// above (`driftlock keygen`). The first key signs, and the others are also accepted, so that the
// key can be changed at one node after the other.
inline constexpr std::size_t kSharedKeysMax = 3;
[[nodiscard]] Result<std::vector<SecretKey>> load_shared_keys(const std::string& path);

// Derives the key for one service. Returns `key` itself if `service` is empty.
[[nodiscard]] SecretKey bind_key(const SecretKey& key, const std::string& service);

// The 32 bytes of 64 hexadecimal digits, in order.
[[nodiscard]] Result<SecretKey> parse_key(const std::string& digits);
[[nodiscard]] std::string format_key(const SecretKey& key);

inline constexpr const char* kLocalKeyFile = "/etc/driftlock/client.key";
// Whether one group may read the key and use the socket.
[[nodiscard]] bool shares_group(const std::string& key_file, const std::string& socket);

// Refuses a file that its group or others may read or write; but root's may be read by its group.
[[nodiscard]] Status check_secret_file(const std::string& path);

}  // namespace driftlock
