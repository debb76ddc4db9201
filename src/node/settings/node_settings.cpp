#include "src/node/settings/node_settings.hpp"

#include <algorithm>
#include <utility>

#include "src/node/state/keys.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

bool revokes(const SharedSettings::Changes& changes) {
  return std::ranges::any_of(changes,
                             [](const auto& each) { return each.first.ends_with("/revoked"); });
}

SharedSettings without_new_keys(const SharedSettings& settings, const Tenants& known) {
  SharedSettings rest = settings;
  for (const auto& [name, entry] : settings.entries()) {
    const std::uint64_t id = name.starts_with("key/") ? std::strtoull(&name[4], nullptr, 10) : 0;
    if (id != 0 && !known.keys.contains(id)) rest.erase(name);
  }
  return rest;
}

}  // namespace

// A damaged file stops the start, since revoked keys would work again without it.
Status NodeSettings::load() {
  Result<std::vector<ClientKey>> keys = load_clients(options_);
  if (!keys.ok()) return keys.error();
  const std::string path = options_.node.state_directory + "/" + kFileName;
  const Result<std::optional<std::string>> text = read_file_if_any(path);
  if (!text.ok()) return text.error();
  Result<SharedSettings> shared =
      text.value() ? SharedSettings::decode(*text.value()) : SharedSettings();
  if (!shared.ok()) {
    return Error{path + ": " + shared.error().message +
                 ". It has the keys and rules that operators have set. Restore it; in a cluster "
                 "delete it, and the node gets them from the others"};
  }
  // The lowest version makes these changes the same at every node.
  SharedSettings::Changes claims = follow_key_file(shared.value(), *keys);
  claims.merge(follow_removals(shared.value(), options_.cluster.node_id, *keys, *keys));
  shared->change(claims, 0);
  is_unstored_ = !claims.empty();
  const std::lock_guard held(mutex_);
  tenants_ = std::make_shared<Tenants>(Tenants::resolve(options_, *keys, shared.value()));
  file_keys_ = std::make_shared<std::vector<ClientKey>>(std::move(keys).value());
  shared_ = std::make_shared<SharedSettings>(shared.value());
  return done();
}

Status NodeSettings::reload_key_file() {
  const std::lock_guard one_at_a_time(changing_);
  Result<std::vector<ClientKey>> keys = load_clients(options_);
  if (!keys.ok()) return keys.error();
  SharedSettings next = *shared();
  next.change(follow_key_file(next, *file_keys()), 0);
  next.change(follow_key_file(next, *keys), 0);
  if (options_.cluster.coordinator == "etcd")
    next.change(follow_removals(next, options_.cluster.node_id, *file_keys(), *keys), 0);
  const bool has_changed = next != *shared();
  Status adopted = adopt(std::move(keys).value(), std::move(next));
  if (adopted.ok() && has_changed) store();
  return adopted;
}

Result<SharedSettings::Changes> NodeSettings::change(const Decide& decide, std::uint64_t now_us) {
  const std::lock_guard one_at_a_time(changing_);
  Result<SharedSettings::Changes> changes = decide(*tenants());
  if (!changes.ok()) return changes;
  SharedSettings next = *shared();
  next.change(*changes, now_us);
  if (next.encode().size() > SharedSettings::kBytesMax && !revokes(*changes))
    return Error{"the cluster's settings would exceed 1 MiB; put further keys into auth.keys_file"};
  if (const Status adopted = adopt(*file_keys(), std::move(next)); !adopted.ok())
    return adopted.error();
  store();
  return changes;
}

Status NodeSettings::merge(const SharedSettings& other) {
  const std::lock_guard one_at_a_time(changing_);
  SharedSettings next = *shared();
  next.merge(other);
  if (next == *shared()) return done();
  Status adopted = adopt(*file_keys(), next);
  if (!adopted.ok()) next = without_new_keys(next, *tenants());
  if (adopted.ok() || (next != *shared() && adopt(*file_keys(), std::move(next)).ok())) store();
  return adopted;
}

void NodeSettings::store_again() {
  const std::lock_guard one_at_a_time(changing_);
  if (std::exchange(is_unstored_, false) || !disk_trouble().empty()) store();
}

Status NodeSettings::adopt(std::vector<ClientKey> file_keys, SharedSettings shared) {
  auto next = std::make_shared<Tenants>(Tenants::resolve(options_, file_keys, shared));
  if (const Status installed = install_(*tenants(), *next); !installed.ok())
    return installed.error();
  const std::lock_guard held(mutex_);
  tenants_ = std::move(next);
  file_keys_ = std::make_shared<std::vector<ClientKey>>(std::move(file_keys));
  shared_ = std::make_shared<SharedSettings>(std::move(shared));
  return done();
}

void NodeSettings::store() {
  const Status stored =
      replace_secret_file(options_.node.state_directory, kFileName, shared()->encode());
  const std::lock_guard held(mutex_);
  disk_trouble_ = stored.ok() ? "" : stored.error().message;
}

std::shared_ptr<const Tenants> NodeSettings::tenants() const {
  const std::lock_guard held(mutex_);
  return tenants_;
}

std::shared_ptr<const SharedSettings> NodeSettings::shared() const {
  const std::lock_guard held(mutex_);
  return shared_;
}

std::shared_ptr<const std::vector<ClientKey>> NodeSettings::file_keys() const {
  const std::lock_guard held(mutex_);
  return file_keys_;
}

std::string NodeSettings::disk_trouble() const {
  const std::lock_guard held(mutex_);
  return disk_trouble_;
}

}  // namespace driftlock
