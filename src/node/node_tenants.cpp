// Node: gives changed keys and rules to the lcores.
#include "src/node/lcore/keyring_change.hpp"
#include "src/node/lcore/rules_change.hpp"
#include "src/node/log/log.hpp"
#include "src/node/node.hpp"

namespace driftlock {

Status Node::install_tenants(const Tenants& before, const Tenants& next) {
  const std::vector<ClientKey> keys = next.accepted_keys();
  for (const auto& lcore : lcores_) {  // all have the same clients, so that it fits all or none
    std::optional<Keyring> keyring = lcore->keyring.succeeded_by(keys);
    if (!keyring) return Error{"a node takes 4,096 new key ids between two starts; restart it"};
    KeyringChange new_keys(lcore->keyring, *keyring);
    lcore->shard->ask(new_keys);
    if (next.rules == before.rules) continue;
    RulesChange new_rules(NamespaceTable(next.namespace_options(options_),
                                         lcore->engine->options().sessions.sessions_max));
    lcore->shard->ask(new_rules);
  }
  names_.learn(keys);
  return done();
}

Status Node::reload_keys() {
  const std::uint64_t ended_before = sum_of(lcores_, &EngineGauges::sessions_withdrawn);
  Status reloaded = settings_.reload_key_file();
  if (!reloaded.ok()) {
    log_line(LogLevel::kError, "the clients' keys stay as they were",
             {{"trouble", reloaded.error().message}});
    return reloaded;
  }
  const std::uint64_t ended = sum_of(lcores_, &EngineGauges::sessions_withdrawn) - ended_before;
  audit_->note("keys_reloaded", {{"clients", std::to_string(settings_.file_keys()->size())},
                                 {"sessions_ended", std::to_string(ended)},
                                 {"file", options_.auth.keys_file}});
  for (const std::string& edited : edited_options()) {
    log_line(LogLevel::kWarning, "only keys are reloaded; this waits for the next start",
             {{"edited", edited}});
  }
  return reloaded;
}

}  // namespace driftlock
