// Kept locks and values, as blocking calls; docs/kept-locks.md explains them. Each call returns the
// node's last answer, a wire::StoreReply. Its status is kOk only if the change is stored.
#pragma once

#include <string>
#include <string_view>

#include "src/client/blocking/client.hpp"

namespace driftlock {

// Names a kept lock, and proves the right to extend or release it.
struct KeptHandle {
  client::LockName name;
  std::uint64_t token = 0;
  std::uint64_t secret = 0;

  // docs/protocol.md, "Kept locks and values", has the form of the text.
  [[nodiscard]] static Result<KeptHandle> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

// The lock stays taken for at least `for_ns` from now, whatever becomes of this client.
[[nodiscard]] Result<wire::Reply> keep_lock(Client& client, const Lock& lock, Nanoseconds for_ns);
// `kept`: the answer kOk of keep_lock().
[[nodiscard]] KeptHandle handle_of(const Client& client, const Lock& lock, const wire::Reply& kept);
[[nodiscard]] Result<wire::Reply> extend_kept(Client& client, const KeptHandle& handle,
                                              Nanoseconds for_ns);
[[nodiscard]] Result<wire::Reply> release_kept(Client& client, const KeptHandle& handle);

[[nodiscard]] Status check_value(std::string_view value);
// For a hold of any program with this client's key on this host. `key` is a valid name.
// `since_ns`, a Client::local_ns(), dates a value that is sent again: it replaces no newer one.
[[nodiscard]] Result<wire::Reply> set_value(Client& client, std::string_view key,
                                            std::uint64_t token, std::string_view value,
                                            std::optional<Nanoseconds> since_ns = {});

// Whether the disk or etcd was too slow, or is away.
[[nodiscard]] bool may_be_stored_later(const Result<wire::Reply>& answer);

}  // namespace driftlock
