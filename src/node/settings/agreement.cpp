#include "src/node/settings/agreement.hpp"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <set>
#include <sstream>

#include "hw/client/key_file.hpp"
#include "src/node/config/namespace_rules.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

std::string digest_text(const std::string& text) {
  std::array<unsigned char, crypto_generichash_BYTES_MIN> digest{};
  crypto_generichash(digest.data(), digest.size(),
                     reinterpret_cast<const unsigned char*>(text.data()), text.size(), nullptr, 0);
  return to_hex(digest);
}

// Writes where the right changes, so that equal rights give equal texts however they were stated.
void write_rights(std::ostream& out, const AccessRules& rules) {
  if (!rules.restricted()) return;
  std::set<std::uint16_t> edges{0};
  for (const AccessRules::Range& range : rules.ranges())
    edges.insert({range.first, static_cast<std::uint16_t>(range.last + 1)});
  int before = -1;
  for (const std::uint16_t id : edges) {
    const auto allows = [&](Access access) { return rules.allow(id, access); };
    const int right =
        allows(Access::kWatch) ? 1 + allows(Access::kRead) + allows(Access::kWrite) : 0;
    if (std::exchange(before, right) != right) out << ' ' << id << '=' << right;
  }
}

std::string digest_of_keys(std::vector<ClientKey> keys) {
  std::ranges::sort(keys, {}, &ClientKey::id);
  std::ostringstream text;
  for (const ClientKey& key : keys) {
    text << '\n'
         << key.id << ' ' << format_key(key.key) << ' ' << key.encrypt << ' '
         << static_cast<int>(key.operate);
    for (const SecretKey& former : key.former_keys) text << ' ' << format_key(former);
    text << ' ' << key.quotas.sessions_max << ' ' << key.quotas.locks_max << ' '
         << key.quotas.acquires_per_second_max;
    if (key.ranks != RankRights{})
      text << ' ' << int{key.ranks.priority_max} << ' ' << key.ranks.may_ask_to_yield;
    write_rights(text, key.access);
  }
  return digest_text(text.str());
}

std::string digest_of_rules(const std::string& rules) {
  std::vector<NamespaceOptions> spaces = parse_namespace_rules(rules).value();
  std::ranges::sort(spaces, {}, &NamespaceOptions::id);
  std::ostringstream text;
  for (const NamespaceOptions& each : spaces) {
    text << '\n'
         << each.id << ' ' << each.fence << ' ' << each.locks_max << ' ' << each.sessions_max << ' '
         << each.acquires_per_second_max << ' ' << each.hold_max_ms << ' ' << each.spares_silent
         << ' ' << static_cast<int>(each.prediction);
    if (each.has_strict_priorities) text << " strict";
    if (each.total_locks_max != 0 || each.total_kept_max != 0)  // earlier releases have neither
      text << ' ' << each.total_locks_max << ' ' << each.total_kept_max;
  }
  for (const auto& [id, rule] : split_namespace_rules(rules)) {
    if (rule.contains("name")) text << '\n' << id << '=' << rule.at("name");
  }
  return digest_text(text.str());
}

}  // namespace

void Agreement::refresh() const {
  if (const auto tenants = settings_.tenants(); std::exchange(digested_, tenants) != tenants) {
    digests_ = {{"auth.keys_file", digest_of_keys(*settings_.file_keys())},
                {"namespaces.rules", digest_of_rules(options_.namespaces.rules)},
                {"limits.kept_max", std::to_string(options_.limits.kept_max)},
                {"metrics.show_locks", options_.metrics.show_locks ? "true" : "false"},
                {kShared, digest_text(settings_.shared()->encode())}};
    ++version_;
  }
}

Agreement::Digests Agreement::digests() const {
  const std::lock_guard held(mutex_);
  refresh();
  return digests_;
}

std::uint64_t Agreement::version() const {
  const std::lock_guard held(mutex_);
  refresh();
  return version_;
}

void Agreement::compare(const std::map<cluster::NodeId, Digests>& others) {
  constexpr std::chrono::seconds kTimeToSpread{5};
  const Digests own = digests();
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard held(mutex_);
  auto before = std::exchange(apart_since_, {});
  differences_.clear();
  for (const auto& [node, theirs] : others) {
    for (const auto& [option, digest] : own) {
      const auto other = theirs.find(option);
      if (other == theirs.end() || other->second == digest) continue;
      if (option == kShared) {
        apart_since_[node] = before.try_emplace(node, now).first->second;
        if (now - apart_since_[node] < kTimeToSpread) continue;
      }
      differences_[node].push_back(option);
    }
  }
}

Agreement::Differences Agreement::differences() const {
  const std::lock_guard held(mutex_);
  return differences_;
}

}  // namespace driftlock
