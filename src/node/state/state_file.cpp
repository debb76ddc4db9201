#include "src/node/state/state_file.hpp"
#include "hw/os/descriptor.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include "hw/os/errno_error.hpp"

namespace driftlock {
namespace {

// Not every file system exchanges names; then the second file is gone, and made anew next time.
bool take_place(const std::string& fresh, const std::string& path) {
  return renameat2(AT_FDCWD, fresh.c_str(), AT_FDCWD, path.c_str(), RENAME_EXCHANGE) == 0 ||
         rename(fresh.c_str(), path.c_str()) == 0;
}

}  // namespace

Status replace_file(const std::string& directory, const std::string& name, std::string_view content,
                    mode_t mode) {
  const std::string path = directory + "/" + name;
  const std::string fresh = path + ".new";
  {
    const Descriptor file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, mode));
    if (!file.is_open()) return errno_error("cannot write " + fresh);
    const auto size = static_cast<off_t>(content.size());
    if (pwrite(file.get(), content.data(), content.size(), 0) != size ||
        ftruncate(file.get(), size) != 0 || fsync(file.get()) != 0) {
      return errno_error("cannot write " + fresh);
    }
  }
  if (!take_place(fresh, path)) return errno_error("cannot replace " + path);
  const Descriptor folder(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder.is_open() || fsync(folder.get()) != 0) {
    return errno_error("cannot sync " + directory);
  }
  return done();
}

Status replace_secret_file(const std::string& directory, const std::string& name,
                           std::string_view content) {
  Status replaced = replace_file(directory, name, content, 0600);
  unlink((directory + "/" + name + ".new").c_str());
  return replaced;
}

Result<std::optional<std::string>> read_file_if_any(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open() && (errno == ENOENT || errno == ENOTDIR)) return std::optional<std::string>();
  std::string content;
  for (std::array<char, 16'384> chunk; file.is_open();) {
    const ssize_t count = read(file.get(), chunk.data(), chunk.size());
    if (count == 0) return std::optional(std::move(content));
    if (count < 0) break;
    content.append(chunk.data(), static_cast<std::size_t>(count));
  }
  return errno_error("cannot read " + path);
}

std::string memory_directory(const std::string& preferred) {
  for (const std::string& each : {preferred, std::string("/dev/shm")}) {
    struct statfs found {};
    if (each.empty() || statfs(each.c_str(), &found) != 0) continue;
    if (found.f_type == TMPFS_MAGIC && access(each.c_str(), W_OK) == 0) return each;
  }
  return "";
}

std::string disk_trouble(const std::string& directory) {
  struct statvfs disk {};
  if (statvfs(directory.c_str(), &disk) != 0) return directory + ": " + std::strerror(errno);
  if ((disk.f_flag & ST_RDONLY) != 0) return "the disk of " + directory + " is read-only";
  const bool has_inodes = disk.f_files == 0 || disk.f_ffree != 0;  // some file systems count none
  if (disk.f_bfree == 0 || !has_inodes) return "the disk of " + directory + " is full";
  return "";
}

}  // namespace driftlock
