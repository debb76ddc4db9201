// The admin socket's answer about who holds which lock, and who waits.
#pragma once

#include <nlohmann/json.hpp>
#include "src/node/lcore/lock_look.hpp"
#include "src/node/node_view.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {

// {"command": "holders"}
[[nodiscard]] nlohmann::json holders_answer(const HoldsView& view, const nlohmann::json& question);
// This node's part of it, for the node that was asked.
[[nodiscard]] nlohmann::json holders_part(const HoldsView& view, const nlohmann::json& question);

// A holder as the lock table alone knows it.
[[nodiscard]] HoldRecord record_of(const LockLook& look, const LockLook::Entry& entry,
                                   const LockLook::Holder& holder);

// Calls add(name, value) for each field that says who holds or waits.
template <typename Add>
void describe_owner(const ClientNames& names, const HoldOwner& owner, const Add& add) {
  add("client_id", owner.client_id);
  add("name", names.of(owner.client_id));
  add("session_id", owner.session_id);
  if (owner.address.udp_port != 0) add("address", address_text(owner.address));
  const ClientDescription who = ClientDescription::of(owner.description);
  if (!who.host.empty()) add("host", who.host);
  if (!who.process.empty()) add("process", who.process);
  if (!who.program.empty()) add("program", who.program);
  if (!who.text.empty()) add("text", who.text);
  if (!who.empty()) add("who", who.for_people());
}

// The namespaces that a team's key may watch; all for an operator.
[[nodiscard]] AccessRules visible_to(const nlohmann::json& question);

}  // namespace driftlock
