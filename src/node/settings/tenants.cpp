#include "src/node/settings/tenants.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include "hw/client/key_file.hpp"
#include "src/base/printable.hpp"
#include "src/node/state/keys.hpp"

namespace driftlock {
namespace {

using Fields = std::map<std::string, std::string>;

// The settings that are named KIND/ID/FIELD, by id.
template <typename Id>
std::map<Id, Fields> fields_by_id(const SharedSettings& shared, std::string_view prefix) {
  std::map<Id, Fields> found;
  for (const auto& [name, entry] : shared.entries()) {
    if (!name.starts_with(prefix)) continue;
    Id id = 0;
    const char* const last = name.data() + name.size();
    const auto [end, error] = std::from_chars(name.data() + prefix.size(), last, id);
    if (error == std::errc() && end != last && *end == '/')
      found[id][std::string(end + 1, last)] = entry.value;
  }
  return found;
}

std::string take_field(Fields& fields, const char* name) {
  auto field = fields.extract(name);
  return field.empty() ? "" : std::move(field.mapped());
}

// The value of a field that was set for another key with the same id.
constexpr const char* kVoid = "void";

std::string field_for(const SecretKey& secret) {
  return "for_" + std::to_string(fingerprint(secret));
}

// Its value is the id of the node that has removed the key; empty: the key is back.
std::string removal_setting(const ClientKey& key) {
  return "removed/" + std::to_string(key.id) + "/" + std::to_string(fingerprint(key.key));
}

std::string remover_of(const SharedSettings& shared, const ClientKey& key) {
  const auto found = shared.entries().find(removal_setting(key));
  return found == shared.entries().end() ? "" : found->second.value;
}

bool are_for(const ClientKey& key, Fields fields) {
  const auto is_named = [&fields](const SecretKey& secret) {
    return fields[field_for(secret)] == "yes";
  };
  if (!fields.contains("name") || is_named(key.key) ||
      std::ranges::any_of(key.former_keys, is_named))
    return true;
  const bool has_default_name = key.name == "client" || key.name == std::to_string(key.id);
  return !has_default_name && fields["name"] == printable(key.name);
}

SharedSettings::Changes name_key(const ClientKey& key) {
  return {{key_setting(key.id, "name"), printable(key.name)},
          {key_setting(key.id, field_for(key.key)), "yes"}};
}

// A right that is not valid must not leave the key without limits, so it leaves it without rights.
void lay_over_key(const Options& options, std::uint64_t id, Fields fields, Tenants& tenants) {
  if (tenants.keys.contains(id) && !are_for(tenants.keys[id].client, fields))
    fields = {{"revoked", fields["revoked"]}};
  const Result<SecretKey> secret = parse_key(take_field(fields, "secret"));
  const std::string name = take_field(fields, "name");
  const bool encrypts = !take_field(fields, "encrypt").empty();
  const bool is_revoked = !take_field(fields, "revoked").empty();
  if (!tenants.keys.contains(id)) {
    if (id == 0 || (!secret.ok() && !is_revoked)) return;
    ClientKey client{.id = id,
                     .name = name,
                     .key = secret.ok() ? secret.value() : SecretKey(),
                     .encrypt = encrypts};
    if (!apply_auth_options(options, client).ok()) return;
    tenants.keys[id].client = std::move(client);
  }
  Tenants::Key& key = tenants.keys[id];
  key.is_revoked = is_revoked;
  key.added_by = take_field(fields, "added_by");
  for (const auto& [right, value] : fields) {
    if (value == kVoid) continue;
    const bool is_list = right == "write" || right == "read" || right == "watch";
    if (!set_right(key.client, right, value).ok() && is_list)
      static_cast<void>(set_right(key.client, right, ""));
  }
}

bool needs_engine(const NamespaceRule& rule) {
  return rule.size() > rule.count("name");
}

std::vector<AdvanceNamespace> early_namespaces(const Options& options) {
  std::vector<AdvanceNamespace> early;
  DRIFTLOCK_ASSERT(parse_advance_namespaces(options.predict.advance_namespaces, early));
  return early;
}

void lay_over_rules(const Options& options, const SharedSettings& shared, RuleTable& rules) {
  std::set<std::uint16_t> in_engine;
  for (const AdvanceNamespace& each : early_namespaces(options)) in_engine.insert(each.id);
  for (const auto& [id, rule] : rules) in_engine.insert(id);
  for (const auto& [id, fields] : fields_by_id<std::uint16_t>(shared, "namespace/")) {
    NamespaceRule rule;
    if (rules.contains(id)) rule = rules[id];
    for (const auto& [field, value] : fields) {
      if (!value.empty()) rule[field] = value;
    }
    const bool fits = !needs_engine(rule) || in_engine.contains(id) ||
                      in_engine.size() < NamespaceTable::kConfiguredMax;
    if (rule.empty() || !fits || !options_of_rule(id, rule).ok()) continue;
    if (needs_engine(rule)) in_engine.insert(id);
    rules[id] = std::move(rule);
  }
}

}  // namespace

Tenants Tenants::resolve(const Options& options, const std::vector<ClientKey>& file_keys,
                         const SharedSettings& shared) {
  Tenants tenants;
  for (const ClientKey& client : file_keys) tenants.keys[client.id] = {client, true};
  for (auto& [id, fields] : fields_by_id<std::uint64_t>(shared, "key/"))
    lay_over_key(options, id, std::move(fields), tenants);
  for (const ClientKey& client : file_keys) {
    if (!remover_of(shared, client).empty()) tenants.keys[client.id].is_revoked = true;
  }
  tenants.rules = split_namespace_rules(options.namespaces.rules);
  lay_over_rules(options, shared, tenants.rules);
  return tenants;
}

std::vector<ClientKey> Tenants::accepted_keys() const {
  std::vector<ClientKey> accepted;
  for (const auto& [id, key] : keys) {
    if (!key.is_revoked) accepted.push_back(key.client);
  }
  return accepted;
}

std::vector<NamespaceOptions> Tenants::namespace_options(const Options& options) const {
  std::vector<NamespaceOptions> spaces;
  for (const auto& [id, rule] : rules) {
    if (needs_engine(rule)) spaces.push_back(options_of_rule(id, rule).value());
  }
  for (const AdvanceNamespace& each : early_namespaces(options)) {
    auto known = std::ranges::find(spaces, each.id, &NamespaceOptions::id);
    if (known == spaces.end()) known = spaces.insert(known, {.id = each.id});
    known->advance_hit_min = each.hit_min;
  }
  return spaces;
}

std::optional<std::uint16_t> Tenants::find_namespace(const std::string& word) const {
  std::uint16_t number = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), number);
  if (error == std::errc() && end == word.data() + word.size()) return number;
  std::optional<std::uint16_t> found;
  for (const auto& [id, rule] : rules) {
    if (word.empty() || name_of_namespace(id) != word) continue;
    if (found) return std::nullopt;  // two operators gave the name at the same time
    found = id;
  }
  return found;
}

std::string Tenants::name_of_namespace(std::uint16_t id) const {
  const auto rule = rules.find(id);
  return rule != rules.end() && rule->second.contains("name") ? rule->second.at("name") : "";
}

SharedSettings::Changes claim_settings(const SharedSettings& shared, const ClientKey& key) {
  SharedSettings::Changes changes = name_key(key);
  const Fields fields = fields_by_id<std::uint64_t>(shared, "key/")[key.id];
  if (are_for(key, fields)) return changes;
  for (const auto& [field, value] : fields)
    changes.try_emplace(key_setting(key.id, field), field == "added_by" ? "" : kVoid);
  return changes;
}

SharedSettings::Changes follow_removals(const SharedSettings& shared, std::int64_t node,
                                        const std::vector<ClientKey>& before,
                                        const std::vector<ClientKey>& now) {
  std::map<std::uint64_t, const ClientKey*> left;
  for (const ClientKey& key : before) left[key.id] = &key;
  SharedSettings::Changes changes;
  for (const ClientKey& key : now) {
    const auto former = left.find(key.id);
    const bool has_stayed =
        former != left.end() && (former->second->key == key.key ||
                                 std::ranges::contains(key.former_keys, former->second->key));
    if (has_stayed) left.erase(former);
    const std::string remover = remover_of(shared, key);
    if (!remover.empty() && (!has_stayed || remover == std::to_string(node)))
      changes[removal_setting(key)] = "";
  }
  for (const auto& [id, key] : left) changes[removal_setting(*key)] = std::to_string(node);
  return changes;
}

SharedSettings::Changes follow_key_file(const SharedSettings& shared,
                                        const std::vector<ClientKey>& keys) {
  const std::map<std::uint64_t, Fields> by_id = fields_by_id<std::uint64_t>(shared, "key/");
  SharedSettings::Changes changes;
  for (const ClientKey& key : keys) {
    const auto found = by_id.find(key.id);
    if (found != by_id.end() && !found->second.contains(field_for(key.key)) &&
        are_for(key, found->second))
      changes.merge(name_key(key));
  }
  return changes;
}

std::string key_setting(std::uint64_t id, const std::string& field) {
  return "key/" + std::to_string(id) + "/" + field;
}

std::string namespace_setting(std::uint16_t id, const std::string& field) {
  return "namespace/" + std::to_string(id) + "/" + field;
}

}  // namespace driftlock
