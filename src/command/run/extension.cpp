#include "src/command/run/extension.hpp"
#include "src/command/commands.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <filesystem>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/errno_error.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kFolderPrefix = "driftlock-run-";

// A folder stays behind if both processes of its `run` are killed. Its pipe then has no reader, nor
// has the pipe of a folder that is just being made.
void remove_abandoned_folders(const std::string& parent) {
  constexpr std::time_t kYoungSeconds = 60;
  namespace fs = std::filesystem;
  std::error_code trouble;
  for (fs::directory_iterator each(parent, trouble), end; !trouble && each != end;
       each.increment(trouble)) {
    struct stat status {};
    const fs::path& folder = each->path();
    if (!folder.filename().string().starts_with(kFolderPrefix) ||
        lstat(folder.c_str(), &status) != 0 || !S_ISDIR(status.st_mode) ||
        status.st_uid != geteuid() || status.st_mtime > std::time(nullptr) - kYoungSeconds) {
      continue;
    }
    std::error_code ignored;
    if (const fs::directory_iterator pipe(folder, ignored); pipe != end && pipe->is_fifo(ignored)) {
      const Descriptor writer(open(pipe->path().c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC));
      if (!writer.is_open() && errno == ENXIO && unlink(pipe->path().c_str()) == 0)
        rmdir(folder.c_str());
    }
  }
}

bool write_to_pipe(const char* path) {
  const Descriptor pipe(open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  return pipe.is_open() && fstat(pipe.get(), &status) == 0 && S_ISFIFO(status.st_mode) &&
         write(pipe.get(), "\n", 1) == 1;
}

}  // namespace

// If no folder can be written, only this user can reach the pipe, through /proc.
Extensions::Extensions() {
  if (make_named_pipe("/tmp") || make_named_pipe("/dev/shm")) return;
  std::array<int, 2> ends{-1, -1};
  if (pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0) return;
  read_ = Descriptor(ends[0]);
  write_ = Descriptor(ends[1]);
}

// The job may change its user, so every user may write to the pipe. Only the job learns its name,
// because others cannot list the folder.
bool Extensions::make_named_pipe(const std::string& parent) {
  remove_abandoned_folders(parent);
  std::string folder = parent + "/" + kFolderPrefix + "XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return false;
  folder_ = folder;
  path_ = folder + "/" + format_key(random_seed());
  if (mkfifo(path_.c_str(), 0600) == 0 && chmod(path_.c_str(), 0622) == 0 &&
      chmod(folder.c_str(), 0711) == 0) {
    read_ = Descriptor(open(path_.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC));
  }
  if (read_.is_open()) return true;
  clean_up();
  folder_.clear();
  return false;
}

void Extensions::offer() {
  if (const char* const outer = std::getenv("DRIFTLOCK_EXTEND")) outer_ = outer;
  if (folder_.empty())
    path_ = "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(write_.get());
  setenv("DRIFTLOCK_EXTEND", path_.c_str(), 1);
}

void Extensions::clean_up() const {
  if (folder_.empty()) return;
  unlink(path_.c_str());
  rmdir(folder_.c_str());
}

bool Extensions::take() {
  std::array<char, 4096> ignored;
  if (read(read_.get(), ignored.data(), ignored.size()) <= 0) return false;
  if (!outer_.empty()) write_to_pipe(outer_.c_str());
  return true;
}

int extend_command(const Settings&, const Report& report) {
  const char* const path = std::getenv("DRIFTLOCK_EXTEND");
  if (path == nullptr) {
    return report.fail(
        kExitUsage, "usage",
        "`driftlock extend` works only within a command of `driftlock run` or `lead`");
  }
  if (write_to_pipe(path)) return kExitOk;
  return report.fail(kExitLost, "lost",
                     errno_error("`driftlock run` has ended, or its pipe is out of reach").message);
}

void add_extend_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("extend", "within a command of `run` or `lead`: start its --hold-max anew");
  line.runs(extend_command);
}

}  // namespace driftlock::cli
