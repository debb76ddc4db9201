#include "src/node/state/life.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <tuple>
#include <utility>

#include "hw/os/errno_error.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/base/formatted.hpp"
#include "src/node/state/past.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kLifeBytes = 4096;     // always as long: see replace_file()
constexpr const char* kNewService = "/new";  // an operator's word, good once

// Empty if the place is not known.
std::string place_of(const Descriptor& lock) {
  std::string boot;
  struct stat found {};
  if (!(std::ifstream("/proc/sys/kernel/random/boot_id") >> boot) || fstat(lock.get(), &found) != 0)
    return {};
  return formatted("{}:{}:{}", boot, found.st_dev, found.st_ino);
}

std::uint64_t token_of_system_clock() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return token_at_unix(to_ns(now));
}

// When the inode was last changed; 0 if there is no such file.
Nanoseconds changed_at(const std::string& path) {
  struct stat found {};
  return stat(path.c_str(), &found) == 0 ? to_ns(found.st_ctim) : 0;
}

std::string fallback_name(const cluster::LifeRecord& record) {
  return formatted("lease-horizon-{}", record.home);
}

std::optional<cluster::FallbackHorizon> read_fallback(const cluster::LifeRecord& record) {
  std::ifstream file(record.fallback_directory + "/" + fallback_name(record));
  cluster::FallbackHorizon horizon;
  if (!(file >> horizon.end.ns)) return std::nullopt;
  if (UpInstant end; file >> end.ns) horizon.end_up = end;
  return horizon;
}

// An empty record if there is no file.
Result<cluster::LifeRecord> read_life_record(const std::string& path) {
  const Result<std::optional<std::string>> text = read_file_if_any(path);
  if (!text.ok()) return text.error();
  if (!text.value()) return cluster::LifeRecord{};
  Result<cluster::LifeRecord> record = cluster::decode_life_record(*text.value());
  if (!record.ok()) return Error{path + " " + record.error().message};
  return record;
}

Error explain(cluster::StartRefusal refusal, const std::string& directory) {
  if (refusal == cluster::StartRefusal::kEpochsUsedUp)
    return Error{
        "the epochs are used up: the epoch in the state directory's file `life` must be below "
        "8388608"};
  return Error{directory +
               " is empty, but this node has stored kept locks or keys there. Mount its volume, or "
               "restore a backup. To go on with those locks free and revoked keys valid, create "
               "the file " +
               directory + kNewService};
}

}  // namespace

Life::Life(Paths paths, Descriptor lock) : paths_(std::move(paths)), lock_(std::move(lock)) {}

Result<std::unique_ptr<Life>> Life::begin(const Paths& paths,
                                          const cluster::StartOptions& options) {
  const std::string option = "node.state_directory: ";
  const std::string& directory = paths.directory;
  std::error_code error;
  if (std::filesystem::create_directories(directory, error))  // the node's secrets lie there
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  if (error) return Error{option + "cannot make " + directory + ": " + error.message()};
  const std::string lock_path = directory + "/lock";
  Descriptor lock(open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!lock.is_open()) return errno_error(option + "cannot open " + lock_path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return Error{option + "another driftlockd uses " + directory};
  std::unique_ptr<Life> life(new Life(paths, std::move(lock)));
  Status status = life->decide(options);
  if (status.ok()) status = life->read_secrets();
  // Twice: from then on both files are there, and a full disk does no harm.
  for (int i = 0; i < 2 && status.ok(); ++i) status = life->store();
  if (!status.ok()) return Error{option + status.error().message};
  // If this file is missing at the next start, the memory was lost.
  static_cast<void>(life->record_fallback_horizon({0}, {boottime_ns()}));
  unlink((directory + kNewService).c_str());
  return life;
}

Status Life::decide(const cluster::StartOptions& options) {
  const Result<cluster::LifeRecord> found = read_life_record(directory() + "/life");
  if (!found.ok()) return found.error();
  const bool fits_record = paths_.memory.find_first_of(" \t\r\n") == std::string::npos &&
                           paths_.memory.size() < kLifeBytes / 2;
  cluster::StartEvidence evidence{.place = place_of(lock_),
                                  .locked_ns = changed_at(directory() + "/lock"),
                                  .fallback_directory = fits_record ? paths_.memory : "",
                                  .has_new_file = changed_at(directory() + kNewService) != 0,
                                  .trace = read_trace(paths_.trace),
                                  .fallback = read_fallback(found.value()),
                                  .uptime = {boottime_ns()},
                                  .clock_token = token_of_system_clock()};
  if (getrandom(&evidence.fresh_home, sizeof(evidence.fresh_home), 0) < 0)
    return errno_error("the kernel gives no random bytes");
  auto start = cluster::decide_start(found.value(), evidence, options);
  if (!start) return explain(start.error(), directory());
  start_ = *std::move(start);
  next_ = start_.record;
  return done();
}

std::string Life::memory_stem() const {
  const std::string& memory = start_.record.fallback_directory;
  return memory.empty() ? "" : memory + "/" + fallback_name(start_.record);
}

void Life::remember(const cluster::Remembered& past) {
  const std::scoped_lock lock(mutex_);
  next_.remember(past);
}

// No client's word uses up the epochs.
void Life::doubt_past(std::uint64_t epoch) {
  constexpr std::uint64_t kAheadMax = 1024;
  const std::uint32_t expected = std::max(start_.epoch, epoch_around(token_of_system_clock()));
  const std::scoped_lock lock(mutex_);
  next_.distrust = cluster::LifeRecord::Distrust::kYes;
  next_.remember({.epoch = static_cast<std::uint32_t>(std::min(epoch, expected + kAheadMax))});
}

std::uint64_t Life::tokens_end() const {
  const std::scoped_lock lock(mutex_);
  return next_.tokens_end;
}

bool Life::has_unrecorded_news() const {
  const auto news_in = [](const cluster::LifeRecord& record) {
    return std::tuple(record.epoch, record.map_version, record.may_be_outdated, record.distrust);
  };
  const std::scoped_lock lock(mutex_);
  return news_in(next_) != news_in(stored_);
}

Status Life::go_on_above(std::uint32_t epoch, std::uint64_t tokens_end) {
  doubt_past(0);
  remember({.epoch = epoch, .tokens_end = tokens_end});
  return store();
}

Status Life::record_horizon(const LeaseHorizon& horizon, cluster::RecordTime now, bool ends) {
  now.up_ns = boottime_ns();
  {
    const std::scoped_lock lock(mutex_);
    next_.cover(horizon, now, ends);
  }
  Status stored = store();
  if (const std::string stem = memory_stem(); stored.ok() && ends && !stem.empty()) {
    unlink(stem.c_str());
    unlink((stem + ".new").c_str());  // replace_file() keeps it beside the other
  }
  return stored;
}

Status Life::store() {
  std::unique_lock lock(mutex_);
  ++next_.serial;
  const cluster::LifeRecord record = next_;
  lock.unlock();
  const std::string text = formatted("{:<{}}\n", encode(record), kLifeBytes - 1);
  if (Status replaced = replace_file(directory(), "life", text, S_IRUSR | S_IWUSR); !replaced.ok())
    return replaced;
  const bool has_records =
      changed_at(directory() + "/kept") != 0 || changed_at(directory() + "/settings") != 0;
  write_trace(paths_.trace, trace_of(record, has_records));
  lock.lock();
  stored_ = record;
  return done();
}

// The second number is the same moment by the machine's uptime, which no step of the clock changes.
Status Life::record_fallback_horizon(TaiInstant horizon, TaiInstant now) const {
  const cluster::LifeRecord& record = start_.record;
  if (record.fallback_directory.empty()) return Error{"there is no other place for it"};
  const std::string ends =
      formatted("{} {}", horizon.ns, saturating_add(horizon.ns, boottime_ns() - now.ns));
  return replace_file(record.fallback_directory, fallback_name(record), formatted("{:<48}\n", ends),
                      S_IRUSR | S_IWUSR);
}

Status Life::read_secrets() {
  static_assert(std::is_trivially_copyable_v<Secrets>);
  const std::string path = directory() + "/secrets";
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.is_open()) {
    if (::read(file.get(), &secrets_, sizeof(secrets_)) == sizeof(secrets_)) return done();
    return Error{path +
                 " is damaged: remove it (tickets of earlier incarnations are lost with it)"};
  }
  if (errno != ENOENT) return errno_error("cannot read " + path);
  if (getrandom(&secrets_, sizeof(secrets_), 0) != sizeof(secrets_)) {
    return errno_error("the kernel gives no random bytes");
  }
  const std::string_view bytes(reinterpret_cast<const char*>(&secrets_), sizeof(secrets_));
  const Status written = replace_file(directory(), "secrets", bytes, S_IRUSR | S_IWUSR);
  unlink((path + ".new").c_str());
  return written;
}

}  // namespace driftlock
