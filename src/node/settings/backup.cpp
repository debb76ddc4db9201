#include "src/node/settings/backup.hpp"

#include <algorithm>

#include "src/base/text_hash.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/member/absence.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/state/past.hpp"

namespace driftlock {
namespace {

constexpr std::string_view kBackupName = "driftlock backup ";
constexpr int kBackupFormat = 3;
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

std::string head_of(long format) {
  return std::string(kBackupName) + std::to_string(format) + "\n";
}

Result<Backup> read_backup_fields(cluster::Reader reader, long format) {
  Backup backup;
  backup.made_unix_ns = reader.get<Nanoseconds>();
  backup.epoch = reader.get<std::uint32_t>();
  if (format >= 3) backup.tokens_end = reader.get<std::uint64_t>();
  for (std::string* file : {&backup.keys_file, &backup.cluster_key, &backup.rotated_keys})
    *file = get_file(reader);
  Result<SharedSettings> settings = SharedSettings::decode(get_file(reader));
  if (!settings.ok()) return Error{"its settings: " + settings.error().message};
  backup.settings = std::move(settings).value();
  if (format >= 2) backup.etcd_authority = get_file(reader);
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
      backup.epoch >= cluster::kEpochEnd || backup.tokens_end > tokens_end_of(backup.epoch) ||
      (!backup.rotated_keys.empty() && !RotatedKeys::decode(backup.rotated_keys).ok()))
    return Error{"it is damaged"};
  return backup;
}

}  // namespace

std::string Backup::encode() const {
  cluster::Writer writer;
  writer.put(made_unix_ns).put(epoch).put(tokens_end);
  for (const std::string& file :
       {keys_file, cluster_key, rotated_keys, settings.encode(), etcd_authority})
    put_file(writer, file);
  writer.put(static_cast<std::uint16_t>(configurations.size()));
  for (const auto& [node, file] : configurations) put_file(writer.put(node), file);
  for (const std::string& record : kept) writer.text(record);
  std::string bytes = writer.take();
  bytes += checksum_of(bytes);
  bytes.insert(0, head_of(kBackupFormat));
  return bytes;
}

Result<Backup> Backup::decode(std::string_view bytes) {
  if (!bytes.starts_with(kBackupName)) return Error{"it is not a file of `driftlock backup`"};
  const long format =
      std::strtol(std::string(bytes.substr(kBackupName.size(), 8)).c_str(), nullptr, 10);
  if (format > kBackupFormat) return Error{"it is of a later release"};
  const Error changed{"its checksum is wrong: it is cut short, or was changed or copied as text"};
  const std::string head = head_of(format);
  const std::size_t frame_bytes = head.size() + sizeof(std::uint64_t);
  if (format < 1 || !bytes.starts_with(head) || bytes.size() < frame_bytes) return changed;
  const std::string_view fields = bytes.substr(head.size(), bytes.size() - frame_bytes);
  if (!bytes.ends_with(checksum_of(fields))) return changed;
  return read_backup_fields(cluster::Reader(fields), format);
}

// The gap shows that the records of kept locks may be outdated.
std::uint32_t Backup::epoch_for_restore(Nanoseconds unix_ns) const {
  return std::max(epoch, epoch_around(token_at_unix(unix_ns))) + cluster::kEpochsLeftOut;
}

// The clock bounds the tokens that came after the backup, unless the service was ahead of it.
std::uint64_t Backup::tokens_end_for_restore() const {
  const bool follows_clock =
      tokens_end != 0 && tokens_end <= token_at_unix(made_unix_ns) + kTokensAheadMax;
  return follows_clock ? tokens_end : tokens_end_of(epoch + cluster::kEpochsLeftOut);
}

}  // namespace driftlock
