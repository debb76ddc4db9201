#include "src/node/config/private_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "hw/client/key_file.hpp"
#include "hw/os/descriptor.hpp"

namespace driftlock {
namespace {

bool may_anybody_read(const std::string& file) {
  std::error_code ignored;
  std::filesystem::path path = std::filesystem::canonical(file, ignored);
  for (mode_t needed = S_IROTH;; needed = S_IXOTH, path = path.parent_path()) {
    struct stat status {};
    if (stat(path.c_str(), &status) != 0 || (status.st_mode & needed) == 0) return false;
    if (!path.has_relative_path()) return true;
  }
}

// The kernel's line with the id of the file's mount.
std::string mount_of(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_PATH | O_CLOEXEC));
  std::ifstream lines("/proc/self/fdinfo/" + std::to_string(file.get()));
  std::string line;
  while (std::getline(lines, line) && !line.starts_with("mnt_id:")) {
  }
  return line;
}

// A platform mounts the file or its folder. A machine's own mounts, and those that systemd makes
// for a service, are at most one folder below the root.
bool is_mounted_secret(const std::string& file) {
  std::error_code ignored;
  const std::filesystem::path path = std::filesystem::canonical(file, ignored);
  return mount_of(path) != mount_of("/" / *path.relative_path().begin());
}

}  // namespace

Status check_private_file(const std::string& path) {
  if (const Status secret = check_secret_file(path); !secret.ok()) {
    const bool is_denied = access(path.c_str(), R_OK) != 0 && errno == EACCES;
    return Error{secret.error().message +
                 (is_denied ? ". The node's user must own it: chown driftlock: " + path : "")};
  }
  if (!may_anybody_read(path) || is_mounted_secret(path)) return done();
  return Error{path + " holds secret keys, and every user of this machine can read it: chown " +
               "driftlock: " + path + " && chmod 600 " + path};
}

}  // namespace driftlock
