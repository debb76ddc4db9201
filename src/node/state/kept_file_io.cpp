#include "src/node/state/kept_file_io.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <map>

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {

Result<cluster::KeptContent> read_kept_file(const std::string& directory, const char* name) {
  const std::string path = directory + "/" + name;
  const Result<std::optional<std::string>> bytes = read_file_if_any(path);
  if (!bytes.ok()) return Error{"node.state_directory: " + bytes.error().message};
  if (!bytes.value()) return cluster::KeptContent{};
  Result<cluster::KeptContent> content = cluster::decode_kept_content(*bytes.value());
  if (content.ok()) return content;
  return Error{"node.state_directory: " + path + " is damaged: " + content.error().message +
               ". Restore the file, or remove it to release all kept locks"};
}

Status write_kept_file(const std::string& directory, std::string_view content) {
  return replace_file(directory, kKeptFileName, content, 0600);
}

// The head lies within one sector, which a disk writes whole or not at all.
Status write_kept_file(const std::string& directory, const cluster::KeptWrite& write) {
  if (write.is_whole()) return write_kept_file(directory, write.head + write.batch);
  const std::string path = directory + "/" + kKeptFileName;
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
  const auto put = [&file](const std::string& bytes, std::uint64_t at) {
    return pwrite(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(at)) ==
               std::ssize(bytes) &&
           fdatasync(file.get()) == 0;
  };
  const bool is_written = file.is_open() && put(write.batch, write.offset) && put(write.head, 0);
  return is_written ? done() : errno_error("cannot write " + path);
}

Status merge_into_kept_file(const std::string& directory, const std::vector<std::string>& records) {
  const Result<cluster::KeptContent> content = read_kept_file(directory);
  if (!content.ok()) return content.error();
  if (records.empty()) return done();
  std::map<std::uint64_t, std::string> by_token;
  for (const auto* list : {&content->records, &records}) {
    for (const std::string& record : *list) {
      const StoredHold hold = cluster::decode_stored_hold(record).value();
      const auto [known, is_new] = by_token.try_emplace(hold.token, record);
      if (!is_new && cluster::decode_stored_hold(known->second)->until_ns < hold.until_ns)
        known->second = record;
    }
  }
  cluster::KeptContent merged;
  for (const auto& [token, record] : by_token) {
    StoredHold hold = cluster::decode_stored_hold(record).value();
    hold.resume_ns = 0;
    merged.records.push_back(cluster::encode(hold));
  }
  return write_kept_file(directory, cluster::encode(merged));
}

void remove_kept_file(const std::string& directory, const char* name) {
  const std::string path = directory + "/" + name;
  unlink(path.c_str());
  unlink((path + ".new").c_str());
}

}  // namespace driftlock
