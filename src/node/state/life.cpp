#include "src/node/state/life.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <system_error>
#include <utility>

#include "src/node/state/state_file.hpp"

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/base/printable.hpp"
#include "src/clock/published_steps.hpp"
#include "src/cluster/single/single_node.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kRecordBytes = 4096;   // always as long: see replace_file()
constexpr const char* kNewService = "/new";  // an operator's word, good once
constexpr const char* kCopied = "the state directory was copied or restored";

template <typename Number>
void raise(std::atomic<Number>& value, Number least) {
  for (Number old = value; old < least && !value.compare_exchange_weak(old, least);) {
  }
}

// With the second one that replace_file() has beside it.
void remove_file(const std::string& path) {
  unlink(path.c_str());
  unlink((path + ".new").c_str());
}

Status damaged(const std::string& path) {
  return Error{path +
               " is damaged. It holds the epoch, without which fencing tokens could fall: put a "
               "line `epoch N horizon_tai_ns 0` into it, with N above every epoch used so far, "
               "after every lease has run out"};
}

// A release writes `needs VERSION` if earlier releases cannot serve its state safely.
Status too_new(const std::string& path, const std::string& version) {
  return Error{path + " was written by a later release, and needs driftlock " + printable(version) +
               " or later. To go back to this release, restore a backup that it has made"};
}

// This directory on this machine, since that was started: a copy lies elsewhere. Empty: not known.
std::string place_of(int lock) {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string boot;
  struct stat found {};
  if (!(file >> boot) || fstat(lock, &found) != 0) return {};
  return boot + ":" + std::to_string(found.st_dev) + ":" + std::to_string(found.st_ino);
}

Nanoseconds unix_ns() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec * kSecond + now.tv_nsec;
}

// No copy keeps the time at which a file's inode was last changed. 0: not known.
Nanoseconds changed_at(const std::string& path) {
  struct stat found {};
  return stat(path.c_str(), &found) == 0 ? found.st_ctim.tv_sec * kSecond + found.st_ctim.tv_nsec
                                         : 0;
}

bool has_records(const std::string& directory) {
  return changed_at(directory + "/kept") != 0 || changed_at(directory + "/settings") != 0;
}

// "slot:end,slot:end", for locks that somebody has for longer than usual.
std::string write_slot_ends(const LeaseHorizon& horizon) {
  std::string text;
  for (const LeaseHorizon::SlotEnd& each : horizon.longer()) {
    text +=
        (text.empty() ? "" : ",") + std::to_string(each.slot) + ":" + std::to_string(each.end_ns);
  }
  return text;
}

bool read_slot_ends(const std::string& text, LeaseHorizon& horizon) {
  std::istringstream list(text);
  for (std::string each; std::getline(list, each, ',');) {
    std::istringstream entry(each);
    std::uint16_t slot = 0;
    char colon = 0;
    Nanoseconds end_ns = 0;
    if (!(entry >> slot >> colon >> end_ns) || colon != ':' || slot >= kSlotCount) return false;
    horizon.raise(slot, end_ns);
  }
  return true;
}

}  // namespace

Life::Life(std::string directory, int lock) : directory_(std::move(directory)), lock_(lock) {}

Life::~Life() {
  close(lock_);
}

Result<std::unique_ptr<Life>> Life::begin(const std::string& directory, std::uint32_t lcores,
                                          const std::string& standby, const PastOptions& past) {
  const std::string option = "node.state_directory: ";
  std::error_code error;
  if (std::filesystem::create_directories(directory, error)) {  // the node's secrets lie there
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  }
  if (error) return Error{option + "cannot make " + directory + ": " + error.message()};
  const std::string lock_path = directory + "/lock";
  const int lock = open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock < 0) return errno_error(option + "cannot open " + lock_path);
  std::unique_ptr<Life> life(new Life(directory, lock));
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    return Error{option + "another driftlockd uses " + directory};
  }
  for (const Status& status : {life->read(), life->read_secrets()}) {
    if (!status.ok()) return Error{option + status.error().message};
  }
  life->past_ = past;
  if (const Status whole = life->check_records(); !whole.ok())
    return Error{option + whole.error().message};
  life->judge_past();
  if (past.in_cluster) life->horizon_before_.raise_all(life->horizon_before_.last());
  if (life->last_epoch_ + lcores >= cluster::kEpochEnd)
    return Error{option + "the epochs are used up"};
  life->epoch_ = life->last_epoch_ + 1;
  life->last_epoch_ += lcores;
  if (!past.in_cluster) {
    life->token_start_ =
        cluster::TokenStart::of(life->tokens_end_, life->epoch_ - 1, life->last_epoch_,
                                token_at_unix(unix_ns()), past.widest_bound);
    raise(life->tokens_end_, life->token_start_.to_record);
  }
  const bool one_word = standby.find_first_of(" \t\n") == std::string::npos;
  if (one_word && !past.in_cluster && standby.size() < kRecordBytes / 2) life->standby_ = standby;
  // Twice: from then on both files are there, and a full disk does no harm.
  for (int i = 0; i < 2; ++i) {
    const Status recorded =
        life->write(life->horizon_before_, life->written_before_, false, life->unrecorded_);
    if (!recorded.ok()) return Error{option + recorded.error().message};
  }
  // If this file is missing at the next start, the memory was lost.
  static_cast<void>(life->record_standby(0, boottime_ns()));
  unlink((directory + kNewService).c_str());
  return life;
}

bool Life::is_declared_new() const {
  return past_.new_service || access((directory_ + kNewService).c_str(), F_OK) == 0;
}

// No wait brings kept locks or revocations back.
Status Life::check_records() const {
  if (!past_.needs_records || last_epoch_ != 0 || is_declared_new()) return done();
  const std::optional<PastTrace> trace = read_trace(past_.trace_file, boot());
  if (!trace || !trace->has_records) return done();
  return Error{directory_ +
               " is empty, but this node has stored kept locks or keys there. Mount its volume, or "
               "restore a backup. To go on with those locks free and revoked keys valid, create "
               "the file " +
               directory_ + kNewService};
}

void Life::judge_past() {
  if (last_epoch_ == 0 && !is_declared_new()) why_unknown_ = "the state directory is empty";
  const std::optional<PastTrace> trace = read_trace(past_.trace_file, boot());
  const bool outdated =
      trace && std::tie(trace->epoch, trace->serial) > std::tie(last_epoch_, serial_);
  if (outdated && last_epoch_ != 0) why_unknown_ = "the state directory is an old copy";
  if (outdated && last_epoch_ == 0) why_unknown_ = "the state directory was emptied";
  // Only its owner or its mode has changed, or the copy is of the newest.
  if (trace && !outdated && trace->serial == serial_ && why_unknown_ == kCopied)
    why_unknown_.clear();
  if (past_.wait_ns == 0) return why_unknown_.clear();
  unconfirmed_ = why_unknown_.empty() && !trace && last_epoch_ != 0 && !past_.in_cluster;
  // The word that the service is new holds for one start. Others may found the cluster before the
  // next.
  doubted_until_joined_ =
      past_.in_cluster && (!why_unknown_.empty() || (last_epoch_ == 0 && !past_.new_service));
  if (outdated) {
    last_epoch_ = std::max(last_epoch_, trace->epoch);
    raise(tokens_end_, trace->tokens_end);
  }
  allow_for_lost_tokens(trace.has_value());
  // The disk may be a snapshot, whose later leases were all granted before this boot.
  if (unconfirmed_ && !written_before_.this_boot)
    wait_for_unknown_leases(past_.boot_wait_ns - boottime_ns());
  if (!waits_for_unknown_past()) return;
  wait_for_unknown_leases(
      std::max(past_.wait_ns, outdated ? saturating_add(trace->leases_up_ns, -boottime_ns()) : 0));
}

// Without a trace the disk may be a snapshot. And the package puts the file `new` on every machine,
// also on one that replaces a lost one.
void Life::allow_for_lost_tokens(bool has_trace) {
  const bool is_unconfirmed = last_epoch_ == 0 ? !past_.new_service : !has_trace;
  if (is_unconfirmed || !why_unknown_.empty()) may_be_outdated_ = true;
  if (!may_be_outdated_ || past_.in_cluster) return;
  // The clients of a single node take the epoch of its incarnation for that of all slots.
  const std::uint32_t epoch = std::max(last_epoch_, epoch_around(token_at_unix(unix_ns())));
  if (why_unknown_.empty()) epochs_skipped_ = epoch - last_epoch_;
  last_epoch_ = epoch;
}

EarlierLeases Life::earlier_leases() const {
  constexpr int kFastestUptime = 1000;  // the uptime may run fast by 1 part in 1,000
  EarlierLeases leases{horizon_before_, unrecorded_};
  if (const Duration up(boottime_ns()); written_before_boot() != 0 && !past_.in_cluster)
    leases.reached = SteadyInstant{written_before_boot()} + (up - up / kFastestUptime);
  return leases;
}

void Life::remember(const cluster::Remembered& past) {
  raise(tokens_end_, past.tokens_end);
  raise(seen_epoch_, past.epoch);
  raise(map_version_, past.map_version);
  if (past.has_joined) may_be_outdated_ = false;
}

// No client's word uses up the epochs.
void Life::doubt_past(std::uint64_t epoch) {
  constexpr std::uint64_t kAheadMax = 1024;
  doubted_ = true;
  const std::uint32_t expected = std::max(epoch_, epoch_around(token_at_unix(unix_ns())));
  raise(seen_epoch_, static_cast<std::uint32_t>(std::min(epoch, expected + kAheadMax)));
}

Status Life::go_on_above(std::uint32_t epoch, std::uint64_t tokens_end) {
  doubted_ = true;
  remember({.epoch = epoch, .tokens_end = tokens_end});
  return write(horizon_before_, written_before_, false, unrecorded_);
}

Interval Life::expected_time(Duration longest) const {
  const Written& then = written_before_;
  // Format 1 does not say when it was written, nor do those before 10 state the whole bound.
  if (then.tai_ns == kLongAgo)
    return {saturating_add(horizon_before_.last(), -longest.count()), kNever};
  if (!then.this_boot) return {then.tai_ns, kNever};
  const Nanoseconds latest_ns = then.latest_ns == kNever ? then.tai_ns : then.latest_ns;
  return after_uptime({then.tai_ns, latest_ns}, boottime_ns() - then.up_ns);
}

Status Life::record_horizon(const LeaseHorizon& horizon, Nanoseconds written_tai_ns, bool ended) {
  return write(horizon, {written_tai_ns, boottime_ns(), true, noted_.latest_ns, noted_.steps},
               ended);
}

// `horizon_tai_ns` covers the longer leases too.
Status Life::write(const LeaseHorizon& horizon, const Written& written, bool ended,
                   Duration unrecorded) {
  const bool is_outdated = may_be_outdated_;  // first, because remember() clears it last
  const std::uint32_t seen = seen_epoch_;
  const std::uint64_t map_version = map_version_.load(std::memory_order_relaxed);
  std::string text = "epoch " + std::to_string(std::max(last_epoch_, seen)) + " horizon_tai_ns " +
                     std::to_string(horizon.last()) + " map_version " + std::to_string(map_version);
  if (written.tai_ns != kLongAgo) text += " written " + std::to_string(written.tai_ns);
  if (written.this_boot) text += " up " + std::to_string(written.up_ns);
  if (written.latest_ns != kNever) text += " latest " + std::to_string(written.latest_ns);
  if (written.steps != cluster::RecentSteps{}) {
    text += " ahead " + std::to_string(written.steps.ahead_ns) + " behind " +
            std::to_string(written.steps.behind_ns);
  }
  if (!horizon.longer().empty())
    text += " usual " + std::to_string(horizon.of_all()) + " longer " + write_slot_ends(horizon);
  if (!place_.empty()) text += " home " + std::to_string(home_) + " place " + place_;
  if (!standby_.empty()) text += " standby " + standby_;
  text += " serial " + std::to_string(++serial_);
  if (locked_at_ns_ != 0) text += " locked " + std::to_string(locked_at_ns_);
  if (unrecorded != Duration::zero()) text += " owed " + std::to_string(unrecorded.count());
  if (doubted_ || (doubted_until_joined_ && map_version == 0)) text += " doubted 1";
  text += " tokens " + std::to_string(tokens_end());
  if (is_outdated) text += " outdated 1";
  if (ended) text += " ended 1";
  text.resize(std::max(text.size(), kRecordBytes - 1), ' ');
  const Status replaced = replace_file(directory_, "life", text + "\n", 0600);
  if (!replaced.ok()) return replaced;
  const bool runs =
      written.this_boot && written.tai_ns != kLongAgo && horizon.last() > written.tai_ns;
  write_trace(past_.trace_file,
              {std::max(last_epoch_, seen), serial_,
               runs ? saturating_add(horizon.last(), written.up_ns - written.tai_ns) : 0, boot(),
               tokens_end(), has_records(directory_)});
  if (ended && !standby_.empty()) remove_file(memory_stem());
  recorded_epoch_ = seen;
  is_recorded_outdated_ = is_outdated;
  recorded_map_version_ = map_version;
  return done();
}

// Of this directory, in this place, since the machine was started.
std::string Life::standby_name() const {
  return "lease-horizon-" + std::to_string(home_);
}

// The second number is the same moment by the machine's uptime, which no step of the clock changes.
Status Life::record_standby(Nanoseconds horizon_tai_ns, Nanoseconds now_tai_ns) const {
  if (standby_.empty()) return Error{"there is no other place for it"};
  std::string text = std::to_string(horizon_tai_ns) + " " +
                     std::to_string(saturating_add(horizon_tai_ns, boottime_ns() - now_tai_ns));
  text.resize(48, ' ');
  return replace_file(standby_, standby_name(), text + "\n", 0600);
}

// Reads the fallback horizon from its file in memory. Returns false if the file is gone.
bool Life::read_standby() {
  std::ifstream file(memory_stem());
  Nanoseconds horizon_ns = 0;
  if (!(file >> horizon_ns)) return false;
  if (Nanoseconds end_up_ns = 0; file >> end_up_ns) {
    wait_for_unknown_leases(end_up_ns - boottime_ns());
  } else {
    horizon_before_.raise_all(horizon_ns);  // written by an earlier release
  }
  return true;
}

Status Life::find_home(const std::string& place, std::uint64_t home) {
  place_ = place_of(lock_);
  if (home != 0 && !place.empty() && place == place_) {
    home_ = home;
    return done();
  }
  if (getrandom(&home_, sizeof(home_), 0) == sizeof(home_)) return done();
  return errno_error("the kernel gives no random bytes");
}

Status Life::read() {
  const std::string path = directory_ + "/life";
  locked_at_ns_ = changed_at(directory_ + "/lock");
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) return find_home({}, 0);
  std::ifstream file(path);
  if (!file) return Error{"cannot read " + path};
  std::string epoch_word;
  std::string horizon_word;
  Nanoseconds horizon_ns = kLongAgo;
  if (!(file >> epoch_word >> last_epoch_ >> horizon_word >> horizon_ns) || epoch_word != "epoch" ||
      horizon_word != "horizon_tai_ns") {
    return damaged(path);
  }
  horizon_before_ = LeaseHorizon(horizon_ns);
  tokens_end_ = tokens_end_of(last_epoch_);  // unless the record says more
  std::string place;
  std::uint64_t home = 0;
  bool ended = false;
  Written& written = written_before_;
  const std::map<std::string, Nanoseconds*> times{{"written", &written.tai_ns},
                                                  {"latest", &written.latest_ns},
                                                  {"up", &written.up_ns},
                                                  {"ahead", &written.steps.ahead_ns},
                                                  {"behind", &written.steps.behind_ns}};
  for (std::string word, value; file >> word >> value;) {
    if (word == "usual") horizon_before_ = LeaseHorizon(std::strtoll(value.c_str(), nullptr, 10));
    if (word == "longer" && !read_slot_ends(value, horizon_before_)) return damaged(path);
    if (times.contains(word)) *times.at(word) = std::strtoll(value.c_str(), nullptr, 10);
    if (word == "owed") wait_for_unknown_leases(std::strtoll(value.c_str(), nullptr, 10));
    if (word == "standby") standby_ = value;
    if (word == "serial") serial_ = std::strtoull(value.c_str(), nullptr, 10);
    if (word == "locked" && value != std::to_string(locked_at_ns_)) why_unknown_ = kCopied;
    if (word == "doubted") why_unknown_ = "the state directory is older than what others have seen";
    if (word == "tokens") tokens_end_ = std::strtoull(value.c_str(), nullptr, 10);
    if (word == "outdated") may_be_outdated_ = true;
    if (word == "ended") ended = true;
    if (word == "needs") return too_new(path, value);
    if (word == "place") place = value;
    if (word == "home") home = std::strtoull(value.c_str(), nullptr, 10);
    if (word == "map_version") map_version_before_ = std::strtoull(value.c_str(), nullptr, 10);
  }
  const std::string then = place.substr(0, place.find(':'));
  written_before_.this_boot =
      written_before_.up_ns != 0 && !then.empty() && place_of(lock_).starts_with(then + ":");
  map_version_ = recorded_map_version_ = map_version_before_;
  const Status found = find_home(place, home);
  if (!found.ok()) return found;
  if (!ended && !standby_.empty() && (home_ != home || !read_standby()))
    wait_for_unknown_leases(cluster::SingleNode::kFallback.count());
  standby_.clear();
  return done();
}

Status Life::read_secrets() {
  static_assert(std::is_trivially_copyable_v<Secrets>);
  const std::string path = directory_ + "/secrets";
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
  const Status written = replace_file(directory_, "secrets", bytes, 0600);
  unlink((path + ".new").c_str());
  return written;
}

}  // namespace driftlock
