#include "src/node/state/kept_file_io.hpp"

#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <iterator>

#include "hw/os/errno_error.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kKeptFileName = "kept";

}  // namespace

Result<cluster::KeptContent> read_kept_file(const std::string& directory) {
  const std::string path = directory + "/" + kKeptFileName;
  std::ifstream file(path, std::ios::binary);
  if (!file.is_open()) {
    if (errno == ENOENT) return cluster::KeptContent{};
    return errno_error("node.state_directory: cannot read " + path);
  }
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  Result<cluster::KeptContent> content = cluster::decode_kept_content(bytes);
  if (content.ok()) return content;
  return Error{"node.state_directory: " + path + " is damaged: " + content.error().message +
               ". Restore the file, or remove it to release all kept locks"};
}

Status write_kept_file(const std::string& directory, std::string_view content) {
  return replace_file(directory, kKeptFileName, content, 0600);
}

void remove_kept_file(const std::string& directory) {
  const std::string path = directory + "/" + kKeptFileName;
  unlink(path.c_str());
  unlink((path + ".new").c_str());
}

}  // namespace driftlock
