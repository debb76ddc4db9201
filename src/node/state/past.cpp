#include "src/node/state/past.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "src/lock/engine_options.hpp"

namespace driftlock {

TokenFloor token_floor(Nanoseconds unix_ns) {
  constexpr Nanoseconds kOriginNs = 1'767'225'600 * kSecond;  // 2026-01-01
  return tokens_within(unix_ns - kOriginNs);
}

TokenFloor tokens_within(Nanoseconds span_ns) {
  const auto since_ns = static_cast<std::uint64_t>(std::max<Nanoseconds>(span_ns, 0));
  return {static_cast<std::uint32_t>(since_ns >> kTokenCounterBits),
          since_ns % (std::uint64_t{1} << kTokenCounterBits) / 2 + 1};
}

// Written in place without fsync, because the trace counts only until a reboot.
void write_trace(const std::string& path, const PastTrace& trace) {
  constexpr std::size_t kBytes = 128;
  std::string text = std::to_string(trace.epoch) + " " + std::to_string(trace.serial) + " " +
                     std::to_string(trace.leases_up_ns) + " " + trace.boot;
  text.resize(kBytes, ' ');
  const int file =
      open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
  if (file < 0) return;
  if (write(file, text.data(), kBytes) != static_cast<ssize_t>(kBytes)) unlink(path.c_str());
  close(file);
}

std::optional<PastTrace> read_trace(const std::string& path, const std::string& boot) {
  struct stat status {};
  if (lstat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_uid != geteuid())
    return std::nullopt;
  PastTrace trace;
  std::ifstream(path) >> trace.epoch >> trace.serial >> trace.leases_up_ns >> trace.boot;
  return !boot.empty() && trace.boot == boot ? std::optional(trace) : std::nullopt;
}

}  // namespace driftlock
