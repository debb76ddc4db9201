#include "src/node/settings/tenant_answers.hpp"

#include <sodium.h>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/socket_address.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_lists.hpp"
#include "src/node/admin/cluster_answers.hpp"

namespace driftlock {
namespace {

using Changes = SharedSettings::Changes;

// Makes the changes, and says where they are in effect.
Result<admin::Spread> change_settings(const SettingsView& view,
                                      const NodeSettings::Decide& decide) {
  const Result<Changes> changes =
      view.settings.change(decide, static_cast<std::uint64_t>(unix_now_ns() / kMicrosecond));
  if (!changes.ok()) return changes.error();
  admin::Spread answer =
      view.is_alone() ? admin::Spread() : view.spread.confirm(view, changes->begin()->first);
  if (const std::string trouble = view.settings.disk_trouble(); !trouble.empty())
    answer.warning = "this node's disk lacks the change, so a restart may undo it: " + trouble;
  return answer;
}

admin::Key key_answer(const Tenants::Key& key) {
  return {.id = key.client.id,
          .name = key.client.name,
          .source = key.is_from_file ? "file" : "command",
          .added_by = key.added_by,
          .revoked = key.is_revoked,
          .encrypt = key.client.encrypt,
          .rights = key.is_revoked ? KeyRights() : rights_of(key.client)};
}

// By its name or id. A revoked key is found only if no other has that name.
Result<std::uint64_t> find_key(const Tenants& tenants, const std::string& word) {
  std::vector<std::uint64_t> accepted;
  std::optional<std::uint64_t> revoked;
  for (const auto& [id, key] : tenants.keys) {
    if (std::to_string(id) == word) return id;
    if (key.client.name != word) continue;
    if (key.is_revoked) revoked = id;
    if (!key.is_revoked) accepted.push_back(id);
  }
  if (accepted.size() == 1) return accepted.front();
  if (accepted.empty() && revoked) return *revoked;
  if (accepted.empty()) return Error{"there is no key " + word + ": see `driftlock key list`"};
  return Error{"several keys are named " + word + ": give the id from `driftlock key list`"};
}

Result<std::string> numbers_of_namespaces(const Tenants& tenants, const std::string& list) {
  std::string numbers;
  for (std::string part : split(list, ',')) {
    if (!part.empty() && std::isalpha(static_cast<unsigned char>(part.front())) != 0) {
      const std::optional<std::uint16_t> id = tenants.find_namespace(part);
      if (!id) return Error{"no namespace is named " + part + ": see `driftlock namespace list`"};
      part = std::to_string(*id);
    }
    numbers.append(numbers.empty() ? "" : ",").append(part);
  }
  return numbers;
}

// `client`: as it is before the changes.
Result<Changes> change_rights(const Tenants& tenants, ClientKey client, const KeyRights& rights) {
  Changes changes;
  for (const auto& [name, given] : rights) {
    const bool is_list = name == "write" || name == "read" || name == "watch";
    const Result<std::string> value = is_list ? numbers_of_namespaces(tenants, given) : given;
    if (!value.ok()) return value.error();
    if (const Status set = set_right(client, name, value.value()); !set.ok()) return set.error();
    changes[key_setting(client.id, name)] = value.value();
  }
  return changes;
}

Status check_new_name(const Tenants& tenants, const std::string& name) {
  if (name.empty() || name.size() > 64 || printable(name) != name ||
      name.find_first_not_of("0123456789") == std::string::npos)
    return Error{"a key's name has 1 to 64 bytes of printable UTF-8, and not only digits"};
  for (const auto& [id, key] : tenants.keys) {
    if (!key.is_revoked && key.client.name == name)
      return Error{"there is a key named " + name + " already"};
  }
  return done();
}

bool is_last_operator(const Tenants& tenants, std::uint64_t id) {
  const auto acts = [](const auto& each) {
    return !each.second.is_revoked && each.second.client.operate == OperatorRight::kAct;
  };
  return acts(*tenants.keys.find(id)) && std::ranges::count_if(tenants.keys, acts) == 1;
}

Result<admin::KeyChanged> change_key(const SettingsView& view, const admin::KeyOrder& order,
                                     bool revokes, bool is_remote) {
  std::uint64_t id = 0;
  const auto spread = change_settings(view, [&](const Tenants& tenants) -> Result<Changes> {
    const Result<std::uint64_t> found = find_key(tenants, order.name);
    if (!found.ok()) return found.error();
    id = found.value();
    const Tenants::Key& key = tenants.keys.at(id);
    KeyRights rights = order.rights;
    const bool locks_out = is_remote && is_last_operator(tenants, id) &&
                           (revokes || (rights.contains("operate") && rights["operate"] != "act"));
    if (locks_out) {
      return Error{
          "nothing was changed: no other key may give orders. First run `driftlock key add NAME "
          "--operate act`",
          ErrorCode::kLastOperator};
    }
    if (revokes) {
      return Changes{{key_setting(id, "revoked"), "yes"},
                     {key_setting(id, "name"), printable(key.client.name)},
                     {key_setting(id, "secret"), ""}};
    }
    if (key.is_revoked) return Error{"that key is revoked"};
    if (rights.empty()) return Error{"name a right or a quota to change"};
    if (!key.client.access.restricted() && (rights.contains("read") || rights.contains("watch")))
      rights.try_emplace("write", "*");  // a right that is not named stays
    Result<Changes> changes = change_rights(tenants, key.client, rights);
    if (changes.ok() && key.is_from_file)
      changes->merge(claim_settings(*view.settings.shared(), key.client));
    return changes;
  });
  if (!spread.ok()) return spread.error();
  const std::shared_ptr<const Tenants> tenants = view.settings.tenants();
  const auto key = tenants->keys.find(id);
  return admin::KeyChanged{
      key == tenants->keys.end() ? admin::Key{.id = id} : key_answer(key->second), spread.value()};
}

admin::Namespace namespace_answer(const Tenants& tenants, std::uint16_t id) {
  const auto rule = tenants.rules.find(id);
  return {{id}, rule != tenants.rules.end() ? rule->second : NamespaceRule()};
}

Result<Changes> change_rule(const SettingsView& view, const Tenants& tenants, std::uint16_t id,
                            const NamespaceRule& fields) {
  if (fields.empty()) return Error{"name a rule to change, as KEY=VALUE"};
  NamespaceRule of_file = split_namespace_rules(view.options.namespaces.rules)[id];
  NamespaceRule rule = tenants.rules.contains(id) ? tenants.rules.at(id) : NamespaceRule();
  Changes changes;
  for (const auto& [field, value] : fields) {
    changes[namespace_setting(id, field)] = value;
    if (value.empty() && !rule.contains(field))
      return Error{"namespace " + std::to_string(id) + " has no rule " + field};
    rule[field] = value.empty() ? of_file[field] : value;
    if (rule[field].empty()) rule.erase(field);
  }
  if (const auto options = options_of_rule(id, rule); !options.ok()) return options.error();
  if (rule.contains("name") && tenants.find_namespace(rule["name"]).value_or(id) != id)
    return Error{"another namespace is named " + rule["name"]};
  SharedSettings tried = *view.settings.shared();
  tried.change(changes, 0);
  if (Tenants::resolve(view.options, {}, tried).rules[id] != rule)
    return Error{"254 namespaces at most may have rules"};
  return changes;
}

}  // namespace

admin::Keys keys_answer(const Tenants& tenants) {
  admin::Keys answer;
  for (const auto& [id, key] : tenants.keys) answer.keys.push_back(key_answer(key));
  return answer;
}

// The id is random, so that it collides neither with one that another node gives at the same time
// nor with one that is added to a key file later.
Result<admin::KeyChanged> add_key(const SettingsView& view, const admin::KeyOrder& order) {
  if (const Status fit = check_in_touch(view); !fit.ok()) return fit.error();
  ClientKey client{.id = 0, .name = order.name, .key = random_seed()};
  const auto spread = change_settings(view, [&](const Tenants& tenants) -> Result<Changes> {
    if (const Status fresh = check_new_name(tenants, client.name); !fresh.ok())
      return fresh.error();
    while (client.id == 0 || tenants.keys.contains(client.id))
      client.id = 100'000'000 + randombytes_uniform(900'000'000);
    KeyRights rights = order.rights;
    if (rights.contains("operate")) rights.try_emplace("write", "");  // no locks unless stated
    if (!rights.contains("read") && !rights.contains("watch")) rights.try_emplace("write", "0");
    Result<Changes> changes = change_rights(tenants, client, rights);
    if (!changes.ok()) return changes;
    changes->insert({{key_setting(client.id, "name"), client.name},
                     {key_setting(client.id, "added_by"), printable(order.by)},
                     {key_setting(client.id, "secret"), format_key(client.key)},
                     {key_setting(client.id, "encrypt"), order.encrypt ? "yes" : ""}});
    return changes;
  });
  if (!spread.ok()) return spread.error();
  return admin::KeyChanged{key_answer(view.settings.tenants()->keys.at(client.id)), spread.value(),
                           format_key(client.key), view.options.auth.service};
}

Result<admin::KeyChanged> set_key(const SettingsView& view, const admin::KeyOrder& order,
                                  bool is_remote) {
  if (const Status fit = check_in_touch(view); !fit.ok()) return fit.error();
  return change_key(view, order, false, is_remote);
}

Result<admin::KeyChanged> revoke_key(const SettingsView& view, const admin::KeyOrder& order,
                                     bool is_remote) {
  return change_key(view, order, true, is_remote);
}

admin::Namespaces namespaces_answer(const Tenants& tenants, const AccessRules& visible) {
  admin::Namespaces answer;
  for (const auto& [id, rule] : tenants.rules) {
    if (visible.allow(id, Access::kWatch))
      answer.namespaces.push_back(namespace_answer(tenants, id));
  }
  return answer;
}

Result<admin::NamespaceChanged> set_namespace(const SettingsView& view,
                                              const admin::NamespaceOrder& order) {
  if (const Status fit = check_in_touch(view); !fit.ok()) return fit.error();
  const std::optional<std::uint16_t> id = view.settings.tenants()->find_namespace(order.name);
  if (!id) return Error{order.name + " is neither a number from 0 to 65535 nor a namespace's name"};
  const auto spread = change_settings(
      view, [&](const Tenants& now) { return change_rule(view, now, *id, order.rules); });
  if (!spread.ok()) return spread.error();
  return admin::NamespaceChanged{namespace_answer(*view.settings.tenants(), *id), spread.value()};
}

}  // namespace driftlock
