// The admin commands `keys` and `namespaces`: docs/operators.md.
#pragma once

#include "src/answers/tenants.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] admin::Keys keys_answer(const Tenants& tenants);
[[nodiscard]] Result<admin::KeyChanged> add_key(const SettingsView& view,
                                                const admin::KeyOrder& order);
// An order from another machine must leave a key that may give orders.
[[nodiscard]] Result<admin::KeyChanged> set_key(const SettingsView& view,
                                                const admin::KeyOrder& order, bool is_remote);
[[nodiscard]] Result<admin::KeyChanged> revoke_key(const SettingsView& view,
                                                   const admin::KeyOrder& order, bool is_remote);

[[nodiscard]] admin::Namespaces namespaces_answer(const Tenants& tenants,
                                                  const AccessRules& visible);
[[nodiscard]] Result<admin::NamespaceChanged> set_namespace(const SettingsView& view,
                                                            const admin::NamespaceOrder& order);

}  // namespace driftlock
