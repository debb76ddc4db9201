// Fuzz target: the reader of backups. The input is read as it is, and with a checksum that fits.
#include <cstdint>

#include "src/base/text_hash.hpp"
#include "src/cluster/kept/kept_file.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/node/settings/backup.hpp"

using namespace driftlock;

namespace {

// Whatever is accepted gives files that a node reads, and higher tokens.
void read_backup(std::string_view bytes) {
  const Result<Backup> backup = Backup::decode(bytes);
  if (!backup.ok()) return;
  DRIFTLOCK_ASSERT(Backup::decode(backup->encode()).value() == backup.value());
  DRIFTLOCK_ASSERT(backup->epoch_for_restore(1'800'000'000 * kSecond) > backup->epoch);
  DRIFTLOCK_ASSERT(backup->tokens_end_for_restore() >= backup->tokens_end);
  cluster::KeptContent kept;
  kept.records = backup->kept;
  DRIFTLOCK_ASSERT(cluster::decode_kept_content(cluster::encode(kept)).ok());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  read_backup(input);
  const std::string_view body = input.substr(0, size - std::min(size, sizeof(std::uint64_t)));
  const std::string_view fields = body.substr(body.find('\n') + 1);
  read_backup(std::string(body) + cluster::Writer().put(TextHash().add(fields).value()).take());
  return 0;
}
