#include "src/command/agent/disk_reader.hpp"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include <string>
#include <thread>
#include <utility>

#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

// Whether the process has a socket, and nothing open on the file system of its working directory.
bool only_talks(const std::string& folder) {
  constexpr int kDescriptorsSeen = 64;
  struct stat home {};
  if (stat((folder + "/cwd").c_str(), &home) != 0) return false;
  bool has_socket = false;
  for (int number = 0; number < kDescriptorsSeen; ++number) {
    struct stat file {};
    if (stat((folder + "/fd/" + std::to_string(number)).c_str(), &file) != 0) continue;
    if (file.st_dev == home.st_dev) return false;
    has_socket = has_socket || S_ISSOCK(file.st_mode);
  }
  return has_socket;
}

// `write_bytes` misses some file systems, such as tmpfs. `wchar` also counts sockets and pipes.
bool writes_files(const std::string& folder) {
  constexpr std::uint64_t kWrittenBytesMin = 1 << 20;
  const std::string io = read_kernel_file(folder + "/io");
  if (io.empty() || number_after(io, "write_bytes:") >= kWrittenBytesMin) return true;
  struct statfs disk {};
  if (number_after(io, "wchar:") < kWrittenBytesMin ||
      statfs((folder + "/cwd").c_str(), &disk) != 0) {
    return false;
  }
  const bool is_counted = disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC ||
                          disk.f_type == BTRFS_SUPER_MAGIC || disk.f_type == OVERLAYFS_SUPER_MAGIC;
  return !is_counted && !only_talks(folder);
}

// The limit leaves out the blocks that are reserved for root, as df(1) does.
Amount read_disk(pid_t process) {
  const std::string folder = "/proc/" + std::to_string(process);
  struct statvfs disk {};
  if (statvfs((folder + "/cwd").c_str(), &disk) != 0 || (disk.f_flag & ST_RDONLY) != 0) return {};
  const std::uint64_t used = disk.f_blocks - disk.f_bfree;
  const float sign = writes_files(folder) ? 1.0F : -1.0F;  // a full disk harms only its writers
  return {static_cast<float>(used * disk.f_frsize),
          sign * static_cast<float>((used + disk.f_bavail) * disk.f_frsize)};
}

}  // namespace

// The thread is not joined: it may be blocked.
DiskReader::DiskReader() {
  std::thread(read_until_closed, shared_).detach();
}

DiskReader::~DiskReader() {
  const std::lock_guard held(shared_->mutex);
  shared_->is_closed = true;
  shared_->changed.notify_one();
}

void DiskReader::begin_round() {
  const std::lock_guard held(shared_->mutex);
  found_ = std::exchange(shared_->found, {});
  shared_->wanted = std::exchange(asked_, {});
  shared_->changed.notify_one();
}

Amount DiskReader::disk_of(pid_t process) {
  asked_.push_back(process);
  const auto found = found_.find(process);
  return found != found_.end() ? found->second : Amount{};
}

void DiskReader::read_until_closed(const std::shared_ptr<Shared>& shared) {
  std::unique_lock held(shared->mutex);
  for (;;) {
    shared->changed.wait(held, [&] { return shared->is_closed || !shared->wanted.empty(); });
    if (shared->is_closed) return;
    const std::vector<pid_t> wanted = std::exchange(shared->wanted, {});
    held.unlock();
    std::map<pid_t, Amount> found;
    for (const pid_t process : wanted) found[process] = read_disk(process);
    held.lock();
    shared->found = std::move(found);
  }
}

}  // namespace driftlock::cli
