#include "src/command/run/extension.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cstdlib>
#include <filesystem>

#include "hw/os/errno_error.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {
namespace {

bool write_to_pipe(const char* path) {
  const Descriptor pipe(open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  return pipe.is_open() && fstat(pipe.get(), &status) == 0 && S_ISFIFO(status.st_mode) &&
         write(pipe.get(), "\n", 1) == 1;
}

}  // namespace

// A path, unlike an inherited descriptor, survives programs that close their descriptors.
Extensions::Extensions() {
  if (const char* const outer = std::getenv("DRIFTLOCK_EXTEND")) outer_ = outer;
  std::array<int, 2> ends{-1, -1};
  if (pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0) return;
  read_ = Descriptor(ends[0]);
  write_ = Descriptor(ends[1]);
  std::error_code ignored;
  const auto folder = std::filesystem::canonical("/proc/self/fd", ignored);
  setenv("DRIFTLOCK_EXTEND", (folder / std::to_string(ends[1])).c_str(), 1);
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
                     errno_error("`driftlock run` has ended, or is another user's").message);
}

}  // namespace driftlock::cli
