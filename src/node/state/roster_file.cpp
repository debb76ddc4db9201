#include "src/node/state/roster_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <functional>

#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

std::string roster_path(const std::string& stem, std::size_t lcore) {
  return stem.empty() ? "" : stem + ".roster" + std::to_string(lcore);
}

}  // namespace

RosterFile::RosterFile(const std::string& stem, std::size_t lcore, const RosterOwner& owner,
                       std::uint32_t sessions_max)
    : file_(open(roster_path(stem, lcore).c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)),
      mapped_bytes_(RosterCopy::bytes_for(2 * sessions_max)),  // half of them for carried entries
      map_(mmap(nullptr, mapped_bytes_, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0)),
      copy_(owner, std::bind_front(&RosterFile::grow, this)) {}

RosterFile::~RosterFile() {
  if (map_ != MAP_FAILED) munmap(map_, mapped_bytes_);
}

// A write to a page that the file system has no room for would raise SIGBUS.
std::span<std::byte> RosterFile::grow(std::size_t bytes) const {
  constexpr std::size_t kStepBytes = 16 << 10;
  bytes = std::min((bytes + kStepBytes - 1) / kStepBytes * kStepBytes, mapped_bytes_);
  struct stat status {};
  const bool has_grown =
      map_ != MAP_FAILED && fstat(file_.get(), &status) == 0 &&
      fallocate(file_.get(), 0, status.st_size, static_cast<off_t>(bytes) - status.st_size) == 0;
  return {static_cast<std::byte*>(map_), has_grown ? bytes : 0};
}

// Every user may make files in /dev/shm.
std::vector<FormerRoster> take_roster_files(const std::string& stem) {
  std::vector<FormerRoster> rosters;
  struct stat status {};
  for (std::size_t i = 0; lstat(roster_path(stem, i).c_str(), &status) == 0; ++i) {
    if (!S_ISREG(status.st_mode) || status.st_uid != geteuid()) break;
    const auto bytes = read_file_if_any(roster_path(stem, i));
    unlink(roster_path(stem, i).c_str());
    if (!bytes.ok() || !bytes.value()) continue;
    if (auto roster = RosterCopy::read(std::as_bytes(std::span(*bytes.value()))))
      rosters.push_back(*std::move(roster));
  }
  return rosters;
}

}  // namespace driftlock
