#include "src/node/settings/backup.hpp"

#include <algorithm>
#include <cmath>

#include "src/base/text_hash.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/member/absence.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/state/past.hpp"

namespace driftlock {
namespace {

constexpr std::string_view kBackupName = "driftlock backup ";
constexpr std::string_view kBackupHead = "driftlock backup 1\n";
constexpr std::string_view kBackupHeadWithEtcd = "driftlock backup 2\n";
constexpr std::size_t kPieceBytes = UINT16_MAX;

// In pieces, of which only the last is not full.
void put_file(cluster::Writer& writer, std::string_view content) {
  for (std::size_t at = 0; at <= content.size(); at += kPieceBytes)
    writer.text(content.substr(at, kPieceBytes));
}

std::string get_file(cluster::Reader& reader) {
  std::string content;
  for (std::size_t full = 0; content.size() == full; full += kPieceBytes) content += reader.text();
  return content;
}

std::string checksum_of(std::string_view bytes) {
  return cluster::Writer().put(TextHash().add(bytes).value()).take();
}

Result<Backup> read_backup_fields(cluster::Reader reader, bool has_etcd) {
  Backup backup;
  backup.made_unix_ns = reader.get<Nanoseconds>();
  backup.epoch = reader.get<std::uint32_t>();
  for (std::string* file : {&backup.keys_file, &backup.cluster_key, &backup.rotated_keys})
    *file = get_file(reader);
  Result<SharedSettings> settings = SharedSettings::decode(get_file(reader));
  if (!settings.ok()) return Error{"its settings: " + settings.error().message};
  backup.settings = std::move(settings).value();
  if (has_etcd) backup.etcd_authority = get_file(reader);
  for (auto left = reader.get<std::uint16_t>(); left > 0 && !reader.failed(); --left) {
    const auto node = reader.get<std::uint16_t>();
    backup.configurations[node] = get_file(reader);
  }
  while (reader.left() != 0) {
    const Result<StoredHold> hold =
        cluster::decode_stored_hold(backup.kept.emplace_back(reader.text()));
    if (!hold.ok()) return hold.error();
  }
  if (reader.failed() || backup.configurations.empty() || backup.made_unix_ns < 0 ||
      backup.epoch >= cluster::kEpochEnd ||
      (!backup.rotated_keys.empty() && !RotatedKeys::decode(backup.rotated_keys).ok()))
    return Error{"it is damaged"};
  return backup;
}

}  // namespace

std::string Backup::encode() const {
  cluster::Writer writer;
  writer.put(made_unix_ns).put(epoch);
  for (const std::string& file : {keys_file, cluster_key, rotated_keys, settings.encode()})
    put_file(writer, file);
  if (!etcd_authority.empty()) put_file(writer, etcd_authority);
  writer.put(static_cast<std::uint16_t>(configurations.size()));
  for (const auto& [node, file] : configurations) put_file(writer.put(node), file);
  for (const std::string& record : kept) writer.text(record);
  std::string bytes = writer.take();
  bytes += checksum_of(bytes);
  bytes.insert(0, etcd_authority.empty() ? kBackupHead : kBackupHeadWithEtcd);
  return bytes;
}

Result<Backup> Backup::decode(std::string_view bytes) {
  if (!bytes.starts_with(kBackupName)) return Error{"it is not a file of `driftlock backup`"};
  if (std::strtol(std::string(bytes.substr(kBackupName.size(), 8)).c_str(), nullptr, 10) > 2)
    return Error{"it is of a later release"};
  const Error changed{"its checksum is wrong: it is cut short, or was changed or copied as text"};
  constexpr std::size_t kFrameBytes = kBackupHead.size() + sizeof(std::uint64_t);
  const bool has_etcd = bytes.starts_with(kBackupHeadWithEtcd);
  if (!(has_etcd || bytes.starts_with(kBackupHead)) || bytes.size() < kFrameBytes) return changed;
  const std::string_view fields = bytes.substr(kBackupHead.size(), bytes.size() - kFrameBytes);
  if (!bytes.ends_with(checksum_of(fields))) return changed;
  return read_backup_fields(cluster::Reader(fields), has_etcd);
}

// The service has gone on after the backup, perhaps also from an earlier restore of it. So the gap
// grows with the backup's age; by its root, so that an old backup does not use up the epochs.
std::uint32_t Backup::epoch_for_restore(Nanoseconds unix_ns) const {
  const double age_s = static_cast<double>(std::max<Nanoseconds>(unix_ns - made_unix_ns, 0)) / 1e9;
  return std::max(epoch, token_floor(unix_ns).epoch) + cluster::kEpochsLeftOut +
         static_cast<std::uint32_t>(32 * std::sqrt(age_s));
}

}  // namespace driftlock
