#include "src/node/settings/restore.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "hw/os/errno_error.hpp"
#include "src/base/time_text.hpp"
#include "src/node/etcd/own_etcd.hpp"
#include "src/node/settings/backup.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/settings/node_settings.hpp"
#include "src/node/settings/relocation.hpp"
#include "src/node/state/former_peers.hpp"
#include "src/node/state/kept_file_io.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

namespace fs = std::filesystem;

Result<Options> options_in_file(const std::string& path) {
  Options options = default_options();
  const std::vector<std::string> wrong = read_options_file(options, path);
  if (!wrong.empty()) return Error{wrong.front()};
  return options;
}

// Refuses a configuration under which the keys, rules or locks would mean something else.
Result<Options> options_for_restore(const RestoreOrder& order, const Backup& backup) {
  std::string remedy =
      ". `--as-node ID` writes a node's configuration from the backup, which has the ids";
  for (const auto& [node, text] : backup.configurations) remedy += " " + std::to_string(node);
  const auto chosen = order.as_node == 0 ? backup.configurations.begin()
                                         : backup.configurations.find(order.as_node);
  if (chosen == backup.configurations.end()) return Error{"the backup has no such node" + remedy};
  const Result<Options> saved = options_in(chosen->second);
  if (!saved.ok()) return saved.error();
  Result<Options> own = order.as_node == 0 ? options_in_file(order.configuration) : saved;
  if (!own.ok()) return Error{own.error().message + remedy};
  for (const std::string& assignment : order.assignments) {
    if (const Status set = set_option(*own, assignment); !set.ok()) return set.error();
  }
  for (const char* name : {"cluster.coordinator", "cluster.name", "auth.service", "auth.encrypt",
                           "namespaces.rules"}) {
    const std::string wanted = value_text(saved.value(), *find_option(name));
    if (value_text(*own, *find_option(name)) != wanted)
      return Error{(order.configuration + " is for another service: the backup has " + name + " = ")
                       .append(wanted)
                       .append(remedy)};
  }
  return own;
}

// The backup with the addresses, options and secrets that the order asks for.
Result<Backup> backup_as_ordered(const RestoreOrder& order, const Backup& saved) {
  if (const auto fitting = options_for_restore(order, saved); !fitting.ok()) return fitting.error();
  if (order.as_node == 0) return saved;
  Result<Backup> backup = relocated(saved, order.moves);
  if (backup.ok()) backup = reconfigured(std::move(backup).value(), order.assignments);
  if (backup.ok() && order.is_copy) backup = copy_for_drill(std::move(backup).value(), saved);
  return backup;
}

// A restore merges, so a copy would take over the files of a node that is only stopped.
Status check_room_for_copy(const RestoreOrder& order, const Backup& copy, const Options& options) {
  const std::string& directory = options.node.state_directory;
  const Result<std::optional<std::string>> before = read_file_if_any(order.configuration);
  const bool is_repeated = before.ok() && before.value() == copy.configurations.at(order.as_node);
  std::error_code ignored;
  if (is_repeated || !fs::exists(directory + "/life", ignored)) return done();
  return Error{"a node has run in " + directory +
               ", and a copy must not replace it. If that node is not needed, empty the directory"};
}

// Writes the node's files. The node's user is the owner of its state directory.
class Restorer {
 public:
  Restorer(const Options& options, const Backup& backup) : options_(options), backup_(backup) {}

  // The keys come last: a node must not accept them without their revocations.
  [[nodiscard]] Status restore(Nanoseconds unix_ns) {
    const Result<std::unique_ptr<Life>> life =
        Life::begin({directory_}, {.unknown_wait = Duration(1), .in_cluster = true});
    if (!life.ok()) return life.error();
    Status status = life.value()->go_on_above(backup_.epoch_for_restore(unix_ns),
                                              backup_.tokens_end_for_restore());
    // A node of a cluster takes these records to etcd, like one that was alone before.
    if (status.ok()) status = merge_into_kept_file(directory_, backup_.kept);
    if (status.ok()) status = merge_settings();
    if (status.ok()) status = merge_rotated_keys();
    if (status.ok()) status = prepare_etcd();
    if (status.ok() && !backup_.cluster_key.empty())
      status = put(options_.cluster.key_file, backup_.cluster_key, 0600);
    if (status.ok()) status = put(options_.auth.keys_file, backup_.keys_file, 0600);
    std::error_code error;
    fs::remove(directory_ + "/" + FormerPeers::kServiceFile, error);  // a restore is a new service
    for (const fs::directory_entry& each : fs::directory_iterator(directory_, error)) {
      if (const Status given = give_to_node(each.path()); status.ok()) status = given;
    }
    return status;
  }

  [[nodiscard]] Status put(const std::string& path, const std::string& content, mode_t mode) {
    const Result<std::optional<std::string>> before = read_file_if_any(path);
    if (!before.ok()) return before.error();
    if (before.value() == content) return done();
    std::error_code ignored;  // replace_file() reports it
    const fs::path whole = fs::absolute(path, ignored);
    fs::create_directories(whole.parent_path(), ignored);
    std::string copy;
    for (int number = 1; before.value(); ++number) {
      copy = path + ".~" + std::to_string(number) + "~";
      if (link(path.c_str(), copy.c_str()) == 0) break;
      if (errno != EEXIST) return errno_error("cannot keep a copy as " + copy);
    }
    unlink((path + ".new").c_str());
    Status written = replace_file(whole.parent_path(), whole.filename(), content, mode);
    unlink((path + ".new").c_str());
    if (!written.ok()) return written;
    lines_ += "wrote " + path + (copy.empty() ? "" : "; the former file is " + copy) + "\n";
    if (chmod(path.c_str(), mode) != 0) return errno_error("cannot set the mode of " + path);
    return (mode & S_IROTH) != 0 ? done() : give_to_node(path);
  }

  [[nodiscard]] const std::string& lines() const { return lines_; }

 private:
  [[nodiscard]] Status give_to_node(const std::string& path) const {
    struct stat home {};
    if (stat(directory_.c_str(), &home) == 0 &&
        (geteuid() != 0 || lchown(path.c_str(), home.st_uid, home.st_gid) == 0))
      return done();
    return errno_error("cannot give " + path + " to the owner of " + directory_);
  }

  [[nodiscard]] Status merge_settings() {
    const std::string path = directory_ + "/" + NodeSettings::kFileName;
    const Result<std::optional<std::string>> text = read_file_if_any(path);
    if (!text.ok()) return text.error();
    SharedSettings merged = backup_.settings;
    if (const auto own = SharedSettings::decode(text->value_or(merged.encode())); own.ok()) {
      merged.merge(own.value());
    } else {
      return Error{path + ": " + own.error().message +
                   ". Move it away to go on without its revocations"};
    }
    return replace_secret_file(directory_, NodeSettings::kFileName, merged.encode());
  }

  [[nodiscard]] Status merge_rotated_keys() {
    if (backup_.rotated_keys.empty()) return done();
    const std::string path = directory_ + "/" + RotatedKeys::kFileName;
    const Result<std::optional<std::string>> text = read_file_if_any(path);
    if (!text.ok()) return text.error();
    const Result<RotatedKeys> own = RotatedKeys::decode(text->value_or(""));
    const RotatedKeys saved = RotatedKeys::decode(backup_.rotated_keys).value();
    if (own.ok() && own->replaces == saved.replaces && own->serial >= saved.serial) return done();
    return put(path, backup_.rotated_keys, 0600);
  }

  // The backup's nodes found an empty etcd, unless the former etcd has survived.
  [[nodiscard]] Status prepare_etcd() {
    const OwnEtcd etcd(options_.cluster);
    if (!etcd.is_used() || backup_.etcd_authority.empty()) return done();
    std::string founders;
    std::size_t count = 0;
    for (const auto& [node, text] : backup_.configurations) {
      const Result<Options> saved = options_in(text);
      if (!saved.ok()) return saved.error();
      if (++count <= OwnEtcd::kMembersMax) founders += OwnEtcd(saved->cluster).founders_line();
    }
    Status status = put(options_.cluster.etcd_authority_file, backup_.etcd_authority, 0600);
    if (status.ok()) status = put(etcd.founders_file(), founders, 0600);
    if (status.ok()) status = give_to_node(etcd.data_directory());
    lines_ += "start etcd with: systemctl enable --now driftlock-etcd\n";
    return status.ok() ? give_to_node(options_.cluster.etcd_directory) : status;
  }

  const Options& options_;
  const Backup& backup_;
  const std::string& directory_ = options_.node.state_directory;
  std::string lines_;
};

}  // namespace

Result<std::string> restore_node(const RestoreOrder& order) {
  const Result<std::optional<std::string>> bytes = read_file_if_any(order.backup);
  if (!bytes.ok()) return bytes.error();
  const Result<Backup> saved =
      bytes.value() ? Backup::decode(*bytes.value()) : Error{"there is no such file"};
  if (!saved.ok()) return Error{order.backup + ": " + saved.error().message};
  const Result<Backup> backup = backup_as_ordered(order, saved.value());
  if (!backup.ok()) return backup.error();
  const Result<Options> options = order.as_node == 0
                                      ? options_for_restore(order, backup.value())
                                      : options_in(backup->configurations.at(order.as_node));
  if (!options.ok()) return options.error();
  if (order.is_copy) {
    const Status vacant = check_room_for_copy(order, backup.value(), options.value());
    if (!vacant.ok()) return vacant.error();
  }
  std::string warnings;
  for (const std::string& wrong : order.check_addresses(options.value())) {
    if (!order.moves.empty()) return Error{wrong + ". Correct --as-node or --address"};
    warnings += "warning: " + wrong + ". Restore again with --address OLD=NEW\n";
  }
  Restorer restorer(options.value(), backup.value());
  Status status = restorer.restore(order.unix_ns);
  if (status.ok() && order.as_node != 0) {
    const bool has_password = options->cluster.etcd_endpoints.find('@') != std::string::npos;
    status = restorer.put(order.configuration, backup->configurations.at(order.as_node),
                          has_password ? 0600 : 0644);
  }
  if (!status.ok()) return status.error();
  return restorer.lines() + warnings + "restored " +
         (backup->cluster_key.empty() ? "a single node"
                                      : "a node of cluster " + options->cluster.name) +
         " into " + options->node.state_directory + ", with " +
         std::to_string(backup->kept.size()) + " kept locks and values\nthe backup is " +
         format_duration(order.unix_ns - backup->made_unix_ns) +
         " old: after the start, revoke again the keys that were revoked since\n";
}

}  // namespace driftlock
