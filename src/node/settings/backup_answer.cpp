#include "src/node/settings/backup_answer.hpp"

#include "src/cluster/kept/kept_record.hpp"
#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/settings/backup.hpp"
#include "src/node/settings/relocation.hpp"
#include "src/node/state/kept_file_io.hpp"
#include "src/node/state/state_file.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

constexpr const char* kEtcdLacksKept =
    "the nodes are writing their kept locks back to etcd; try again";

// The node may write the file during a read, which then fails.
Status add_single_node(const NodeView& view, Backup& backup) {
  Result<cluster::KeptContent> content = Error{};
  for (int tries = 0; tries < 20 && !content.ok(); ++tries)
    content = read_kept_file(view.options.node.state_directory);
  if (!content.ok()) return content.error();
  backup.kept = std::move(content->records);
  backup.epoch = view.epoch + static_cast<std::uint32_t>(view.lcores.size());
  backup.configurations[1] = configuration_of(view.options);
  return done();
}

// Each page comes with the map, which shows whether etcd has been emptied or restored.
Status add_etcd(const NodeView& view, std::uint64_t map_version, Backup& backup) {
  const cluster::StoreKeys keys = store_keys(view.options);
  cluster::CoordinatorRequest request;
  request.then = {keys.map(), keys.kept()};
  request.page_keys = 256;
  for (bool has_more = true; has_more;) {
    std::future<cluster::CoordinatorAnswer> asked = view.cluster.ask_etcd(request);
    if (asked.wait_for(std::chrono::seconds(10)) != std::future_status::ready)
      return Error{"etcd does not answer"};
    const cluster::CoordinatorAnswer answer = asked.get();
    if (!answer.reached) return Error{"etcd: " + answer.trouble};
    const auto stored = std::ranges::find(answer.read, keys.map(), &cluster::KeyValue::key);
    const auto map = cluster::decode_slot_map(stored == answer.read.end() ? "" : stored->value);
    if (!map.ok() || map->version < map_version) return Error{kEtcdLacksKept};
    backup.epoch = map->highest_epoch();
    for (const cluster::KeyValue& pair : answer.read) {
      if (pair.key == keys.map()) continue;
      request.read_after[keys.kept()] = pair.key;
      if (cluster::decode_stored_hold(pair.value).ok()) backup.kept.push_back(pair.value);
    }
    has_more = answer.read.size() > request.page_keys;
  }
  return done();
}

Status add_cluster(const NodeView& view, Backup& backup, admin::BackupText& answer) {
  if (const Status fit = check_in_touch(view.for_peers()); !fit.ok()) return fit.error();
  if (std::string trouble = view.spread.trouble(); !trouble.empty())
    return Error{std::move(trouble)};
  compare_with_peers(view.for_settings());
  const ClusterReport report = view.cluster.report();
  BackupPartQuestion question;
  question.scope = admin::kWholeCluster;
  for (const auto& each : gather<BackupPart>(view.for_peers(), question, backup_part(view))) {
    if (each.ok() && each.answer->brings_kept) return Error{kEtcdLacksKept};
    const auto sealed = SharedSettings::unseal(each.ok() ? each.answer->sealed : "",
                                               keys_between_nodes(view.cluster_keyring.in_use()));
    if (sealed.ok() && !sealed->entries().empty()) {
      backup.configurations[each.node] = sealed->entries().begin()->second.value;
    } else {
      answer.without_configuration.push_back(each.node);
    }
  }
  for (const cluster::NodeId node : stopped_voters(report))
    answer.without_configuration.push_back(node);
  const Result<std::string> authority = OwnEtcd(view.options.cluster).read_authority();
  if (!authority.ok()) return authority.error();
  backup.etcd_authority = authority.value();
  backup.cluster_key = view.cluster_keyring.key_file_text();
  backup.rotated_keys = view.cluster_keyring.rotated_text();
  return add_etcd(view, report.map.version, backup);
}

Status add_keys(const NodeView& view, Backup& backup) {
  if (const auto valid = load_clients(view.options); !valid.ok()) return valid.error();
  const Result<std::optional<std::string>> text = read_file_if_any(view.options.auth.keys_file);
  if (!text.ok()) return text.error();
  backup.keys_file = text->value_or("");
  backup.settings = *view.settings.shared();
  return done();
}

}  // namespace

// The configuration travels like the settings, since a URL of etcd's may hold a password.
BackupPart backup_part(const NodeView& view) {
  SharedSettings own;
  own.change({{"configuration", configuration_of(view.options)}}, 0);
  return {own.seal(view.cluster_keyring.in_use().front().between_nodes),
          view.cluster.report().brings_kept};
}

Result<admin::BackupText> backup_answer(const NodeView& view) {
  Backup backup;
  backup.made_unix_ns = unix_now_ns();
  admin::BackupText answer;
  Status added =
      view.is_alone() ? add_single_node(view, backup) : add_cluster(view, backup, answer);
  backup.tokens_end = std::max<std::uint64_t>(view.tokens_end(), 1);
  backup.epoch = std::max(backup.epoch, epoch_around(backup.tokens_end - 1));
  if (added.ok()) added = add_keys(view, backup);
  if (!added.ok()) return Error{"no backup was made: " + added.error().message};
  for (const auto& [node, file] : backup.configurations) answer.nodes.push_back(node);
  answer.keys = view.settings.tenants()->keys.size();
  answer.kept = backup.kept.size();
  answer.backup = to_base64(backup.encode());
  return answer;
}

}  // namespace driftlock
