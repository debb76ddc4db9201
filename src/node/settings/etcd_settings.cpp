#include "src/node/settings/etcd_settings.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "src/base/text_hash.hpp"
#include "src/cluster/records/bytes.hpp"

namespace driftlock {
namespace {

cluster::KeyValue pair_named(const cluster::CoordinatorAnswer& answer, const std::string& name) {
  const auto found = std::ranges::find(answer.read, name, &cluster::KeyValue::key);
  return found == answer.read.end() ? cluster::KeyValue() : *found;
}

// By a hash of each entry's name.
std::map<std::uint64_t, std::uint64_t> versions_of(const SharedSettings& settings) {
  std::map<std::uint64_t, std::uint64_t> versions;
  for (const auto& [name, entry] : settings.entries())
    versions[TextHash().add(name).value()] = entry.version;
  return versions;
}

std::string encode_versions(const SharedSettings& settings) {
  cluster::Writer writer;
  for (const auto& [hash, version] : versions_of(settings)) writer.put(hash).put(version);
  return writer.take();
}

bool has_versions(const SharedSettings& settings, std::string_view encoded) {
  std::map<std::uint64_t, std::uint64_t> own = versions_of(settings);
  for (cluster::Reader reader(encoded); reader.left() != 0;) {
    const auto hash = reader.get<std::uint64_t>();
    if (own[hash] < reader.get<std::uint64_t>() || reader.failed()) return false;
  }
  return true;
}

}  // namespace

cluster::CoordinatorRequest EtcdSettings::read() const {
  cluster::CoordinatorRequest request;
  request.expected = {{name_, sealed_.mod_revision}};
  request.otherwise = {name_, versions_name_};
  return request;
}

cluster::CoordinatorRequest EtcdSettings::write(const SharedSettings& own,
                                                const SecretKey& key) const {
  cluster::CoordinatorRequest request = read();
  request.puts = {{name_, own.seal(key), 0}, {versions_name_, encode_versions(own), 0}};
  request.then = request.otherwise;
  return request;
}

bool EtcdSettings::take(const cluster::CoordinatorAnswer& answer,
                        const std::vector<SecretKey>& keys) {
  const bool has_read = !answer.succeeded || !answer.read.empty();
  if (std::exchange(keys_, keys) == keys && !has_read) return false;
  if (has_read) {
    sealed_ = pair_named(answer, name_);
    const cluster::KeyValue stated = pair_named(answer, versions_name_);
    versions_ =
        stated.mod_revision == sealed_.mod_revision ? std::optional(stated.value) : std::nullopt;
  }
  content_ =
      sealed_.mod_revision == 0 ? SharedSettings() : SharedSettings::unseal(sealed_.value, keys);
  was_readable_ = was_readable_ || content_.ok();
  return true;
}

// If a copy without versions takes the place of a readable one, etcd was restored.
bool EtcdSettings::hides_changes_from(const SharedSettings& own) const {
  if (content_.ok()) return false;
  return versions_ ? !has_versions(own, *versions_) : !was_readable_;
}

bool EtcdSettings::is_behind(const SharedSettings& own) const {
  if (!content_.ok()) return !hides_changes_from(own);
  return content_.value() != own || (sealed_.mod_revision != 0 && !versions_);
}

}  // namespace driftlock
