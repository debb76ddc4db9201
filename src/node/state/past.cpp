#include "src/node/state/past.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "src/lock/failover/tokens.hpp"

namespace driftlock {

std::uint64_t token_at_unix(Nanoseconds unix_ns) {
  constexpr Nanoseconds kTaiOffsetNs = 37 * kSecond;
  return token_at({saturating_add(unix_ns, kTaiOffsetNs)});
}

// Written in place without fsync, because the trace counts only until a reboot.
void write_trace(const std::string& path, const cluster::PastTrace& trace) {
  constexpr std::size_t kBytes = 128;
  std::string text = std::to_string(trace.epoch) + " " + std::to_string(trace.serial) + " " +
                     std::to_string(trace.leases_up_ns) + " " + trace.boot + " " +
                     std::to_string(trace.tokens_end) + (trace.has_records ? " 1" : " 0");
  text.resize(kBytes, ' ');
  const int file =
      open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
  if (file < 0) return;
  if (write(file, text.data(), kBytes) != static_cast<ssize_t>(kBytes)) unlink(path.c_str());
  close(file);
}

std::optional<cluster::PastTrace> read_trace(const std::string& path) {
  struct stat status {};
  if (lstat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_uid != geteuid())
    return std::nullopt;
  cluster::PastTrace trace;
  std::ifstream(path) >> trace.epoch >> trace.serial >> trace.leases_up_ns >> trace.boot >>
      trace.tokens_end >> trace.has_records;
  if (trace.tokens_end == 0) trace.tokens_end = tokens_end_of(trace.epoch);  // an earlier release
  return trace;
}

}  // namespace driftlock
