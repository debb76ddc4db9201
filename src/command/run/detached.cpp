#include "src/command/run/detached.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <ranges>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/whole_file.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_hash.hpp"
#include "src/command/report.hpp"
#include "src/command/shell_word.hpp"
#include "src/command/words.hpp"
#include "src/wire/byte_text.hpp"
#include "src/wire/long_name.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kUnlockedName = "unlocked";

using nlohmann::json;

constexpr const char* kOwnPlaceVariable = "DRIFTLOCK_DETACHED";

std::string environment(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr && *value == '/' ? value : "";
}

// Where states may lie, the best first. A cron job has no XDG_RUNTIME_DIR, a service perhaps no
// home: what one of them has left is found by a terminal all the same.
std::vector<std::string> places() {
  if (const std::string own = environment(kOwnPlaceVariable); !own.empty()) return {own};
  const std::string user = std::to_string(geteuid());
  std::vector<std::string> found;
  const std::string runtime = environment("XDG_RUNTIME_DIR");
  if (!runtime.empty()) found.push_back(runtime + "/driftlock");
  found.push_back(geteuid() == 0 ? "/run/driftlock-detached" : "/run/user/" + user + "/driftlock");
  const std::string home = environment("HOME");
  if (!home.empty()) found.push_back(home + "/.driftlock");
  found.push_back("/tmp/driftlock-" + user);
  return found;
}

// A directory of the user's own: anyone could prepare one with a name that is known in advance.
Status check_place(const std::string& directory) {
  struct stat status {};
  if (lstat(directory.c_str(), &status) != 0) {
    return Error{directory + ": " + std::strerror(errno)};
  }
  const bool own = S_ISDIR(status.st_mode) && status.st_uid == geteuid() &&
                   (status.st_mode & (S_IRWXG | S_IRWXO)) == 0;
  if (!own) return Error{directory + " is not a directory that you alone can use"};
  return done();
}

Result<std::string> place_to_write() {
  std::string trouble;
  for (const std::string& each : places()) {
    const bool made = mkdir(each.c_str(), S_IRWXU) == 0 || errno == EEXIST;
    const Status usable = made ? check_place(each) : Error{each + ": " + std::strerror(errno)};
    if (usable.ok() && access(each.c_str(), W_OK) == 0) return each;
    if (trouble.empty()) {
      trouble = usable.ok() ? each + ": " + std::strerror(errno) : usable.error().message;
    }
  }
  return Error{trouble + " (XDG_RUNTIME_DIR says where the state of detached locks may lie)"};
}

// If a lock of another service has the first name, the second one is used.
std::array<std::string, 2> file_names(std::uint16_t namespace_id, const std::string& key,
                                      const std::string& server) {
  const std::string name = std::to_string(namespace_id) + "-" + to_hex(key_of_name(key));
  return {name + ".json", name + "@" + std::to_string(TextHash().add(server).value()) + ".json"};
}

// Empty if there is no such file.
std::string existing_path(const std::vector<std::string>& directories, const std::string& name) {
  for (const std::string& each : directories) {
    const std::string path = each + "/" + name;
    if (check_place(each).ok() && access(path.c_str(), F_OK) == 0) return path;
  }
  return "";
}

// Prefers the file for that server.
std::string existing_path(std::uint16_t namespace_id, const std::string& key,
                          const std::string& server) {
  const auto [first, second] = file_names(namespace_id, key, server);
  const std::string path = existing_path(places(), second);
  return path.empty() ? existing_path(places(), first) : path;
}

// The places above do not all survive a reboot, so a copy lies here. Hosts may share a home.
std::string lasting_place() {
  if (!environment(kOwnPlaceVariable).empty()) return "";
  std::string state = environment("XDG_STATE_HOME");
  if (const std::string home = environment("HOME"); state.empty() && !home.empty())
    state = home + "/.local/state";
  std::array<char, HOST_NAME_MAX + 1> host{};
  if (state.empty() || gethostname(host.data(), host.size() - 1) != 0) return "";
  return state + "/driftlock-" + host.data();
}

Status write_state(const std::string& path, const std::string& text) {
  return write_whole_file(path, text, S_IRUSR | S_IWUSR);
}

Result<DetachedLock> read_state(const std::string& path, std::uint16_t namespace_id,
                                const std::string& key) {
  const Status secret = check_secret_file(path);
  if (!secret.ok()) return secret.error();
  std::ifstream file(path);
  try {
    const json object = json::parse(file);
    DetachedLock lock;
    lock.server = object.at("server");
    lock.namespace_id = namespace_id;
    lock.key = key;
    lock.token = object.at("token");
    lock.handle = object.value("handle", "");
    lock.taker = object.value("taker", Lineage());
    if (!lock.handle.empty()) return lock;
    lock.session.session_id = object.at("session_id");
    lock.session.owner.ipv4 = object.value("owner_ipv4", std::uint32_t{0});
    lock.session.owner.ipv6 = object.value("owner_ipv6", kNoIpv6);
    lock.session.owner.udp_port = object.value("owner_port", std::uint16_t{0});
    lock.session.encrypted = object.value("encrypted", false);
    lock.session.epoch = object.at("epoch");
    lock.session.term_ns = object.at("term_ns");
    lock.session.lease_end_ns = object.at("lease_end_ns");
    lock.session.sequences = object.at("sequences").get<std::vector<std::uint32_t>>();
    const Result<SecretKey> session_key = parse_key(object.at("session_key"));
    if (!session_key.ok()) return Error{path + ": " + session_key.error().message};
    lock.session.key = session_key.value();
    if (lock.session.sequences.size() < 2) return Error{path + ": too few slots"};
    return lock;
  } catch (const json::exception& error) {
    return Error{path + ": " + error.what()};
  }
}

json session_fields(const client::SavedSession& session) {
  return {{"owner_ipv4", session.owner.ipv4},
          {"owner_ipv6", session.owner.ipv6},
          {"owner_port", session.owner.udp_port},
          {"session_id", session.session_id},
          {"session_key", format_key(session.key)},
          {"encrypted", session.encrypted},
          {"epoch", session.epoch},
          {"term_ns", session.term_ns},
          {"lease_end_ns", session.lease_end_ns},
          {"sequences", session.sequences}};
}

// The name for that lock's file in one of those directories.
std::string free_name(const std::vector<std::string>& directories, const DetachedLock& lock) {
  const auto [first, second] = file_names(lock.namespace_id, lock.key, lock.server);
  const std::string path = existing_path(directories, first);
  if (path.empty()) return first;
  const Result<DetachedLock> other = read_state(path, lock.namespace_id, lock.key);
  return other.ok() && !other->handle.empty() ? second : first;
}

// Without a usable home there is no copy.
void write_lasting_copy(const DetachedLock& lock, const std::string& text) {
  const std::filesystem::path place = lasting_place();
  std::error_code ignored;
  std::filesystem::create_directories(place.parent_path(), ignored);
  mkdir(place.c_str(), S_IRWXU);
  if (check_place(place).ok())
    static_cast<void>(write_state(place / free_name({place}, lock), text));
}

// One job's `unlock` ends while the next job's `lock` begins.
Descriptor lock_states() {
  const Result<std::string> place = place_to_write();
  Descriptor folder(place.ok() ? open(place->c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
  flock(folder.get(), LOCK_EX);
  return folder;
}

// Calls change(LapsedHolds&) for the holds of that lock at its server, and stores the outcome.
template <typename Change>
void change_lapsed(const DetachedLock& lock, const Change& change) {
  const std::string name = file_names(lock.namespace_id, lock.key, lock.server)[1] + ".lapsed";
  std::string path = existing_path(places(), name);
  std::string before;
  std::getline(std::ifstream(path), before, '\0');
  LapsedHolds lapsed(before, SystemClock().read().tai_ns);
  change(lapsed);
  const std::string text = lapsed.text();
  if (text == before) return;
  if (const Result<std::string> place = place_to_write(); path.empty() && place.ok())
    path = place.value() + "/" + name;
  if (text.empty() || !write_state(path, text).ok()) unlink(path.c_str());
}

// The file `unlocked` has a line for each of the last jobs that have ended a hold. Such a job may
// call `unlock` again, as from a trap, when the next job has the lock.
std::vector<std::string> read_unlocked() {
  std::ifstream file(existing_path(places(), kUnlockedName));
  return std::views::istream<std::string>(file) | std::ranges::to<std::vector>();
}

std::string unlocked_line(const DetachedLock& lock, const std::string& process) {
  return process + "/" + std::to_string(TextHash().add(lock.key).value() + lock.namespace_id);
}

void note_unlocked(const DetachedLock& lock) {
  constexpr std::size_t kLinesMax = 256;
  const Result<std::string> place = place_to_write();
  if (lock.taker.empty() || !place.ok()) return;
  const std::string newest = unlocked_line(lock, lock.taker.front());
  std::string text = newest + "\n";
  for (const std::string& line : read_unlocked() | std::views::take(kLinesMax)) {
    if (line != newest) text += line + "\n";
  }
  static_cast<void>(write_state(place.value() + "/" + kUnlockedName, text));
}

// Whether a process between this command and the job that has `current` has ended a hold before.
bool has_unlocked(const Lineage& caller, const DetachedLock& current) {
  const std::vector<std::string> lines = read_unlocked();
  return std::any_of(caller.begin(), std::ranges::find_first_of(caller, current.taker),
                     [&](const std::string& process) {
                       return std::ranges::contains(lines, unlocked_line(current, process));
                     });
}

// `token`: 0 for any hold of the lock.
void remove_states(const DetachedLock& lock, std::uint64_t token) {
  std::vector<std::string> directories = places();
  directories.push_back(lasting_place());
  for (const std::string& directory : directories) {
    for (const std::string& name : file_names(lock.namespace_id, lock.key, lock.server)) {
      const std::string path = existing_path({directory}, name);
      if (path.empty()) continue;
      const Result<DetachedLock> known = read_state(path, lock.namespace_id, lock.key);
      if (!known.ok() || (known->server == lock.server && (token == 0 || known->token == token)))
        unlink(path.c_str());
    }
  }
}

}  // namespace

Status check_detachable(std::uint16_t namespace_id, const std::string& key,
                        const std::string& server) {
  const Result<std::string> place = place_to_write();
  if (!place.ok()) return place.error();
  const std::string path = existing_path(namespace_id, key, server);
  if (path.empty()) return done();
  const Result<DetachedLock> before = read_state(path, namespace_id, key);
  return before.ok() ? done() : before.error();
}

Result<std::string> save_detached(const DetachedLock& lock) {
  const Result<std::string> place = place_to_write();
  if (!place.ok()) return place;
  const Descriptor turn = lock_states();
  const Lineage taker = lock.taker.empty() ? own_lineage() : lock.taker;
  if (const Result<DetachedLock> before = load_detached(lock.namespace_id, lock.key, lock.server);
      before.ok() && before->server == lock.server && before->token != lock.token) {
    change_lapsed(lock, [&](LapsedHolds& lapsed) { lapsed.add(before->token, before->taker); });
  }
  remove_states(lock, 0);
  const std::string path = place.value() + "/" + free_name(places(), lock);
  json object{{"server", lock.server},
              {"namespace", lock.namespace_id},
              {"key", lock.key},
              {"token", lock.token},
              {"taker", taker}};
  object.update(lock.handle.empty() ? session_fields(lock.session) : json{{"handle", lock.handle}});
  const std::string text = object.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
  if (const Status written = write_state(path, text); !written.ok()) return written.error();
  write_lasting_copy(lock, text);
  return path;
}

Result<DetachedLock> load_detached(std::uint16_t namespace_id, const std::string& key,
                                   const std::string& server) {
  const std::string path = existing_path(namespace_id, key, server);
  Result<DetachedLock> found =
      path.empty()
          ? Error{"no lock on " + printable(key) + " was detached here by this user (namespace " +
                  std::to_string(namespace_id) +
                  "); another lock needs its --handle, or `driftlock force-release`"}
          : read_state(path, namespace_id, key);
  if (found.ok() && found->server == server) return found;
  for (const std::string& name : file_names(namespace_id, key, server)) {
    Result<DetachedLock> copy =
        read_state(existing_path({lasting_place()}, name), namespace_id, key);
    if (copy.ok() && copy->server == server) return copy;
  }
  return found;
}

void forget_detached(const DetachedLock& lock) {
  const Descriptor turn = lock_states();
  remove_states(lock, lock.token);
  note_unlocked(lock);
  change_lapsed(lock, [&lock](LapsedHolds& lapsed) { lapsed.remove(lock.token); });
}

MeantHold find_meant_hold(const DetachedLock& current, bool releases) {
  const Descriptor turn = lock_states();
  const Lineage caller = own_lineage();
  MeantHold meant = MeantHold::kCurrent;
  change_lapsed(current, [&](LapsedHolds& lapsed) {
    meant = lapsed.find_meant(caller, current.token, current.taker, releases);
  });
  const bool is_repeated = !current.taker.empty() && has_unlocked(caller, current);
  return meant == MeantHold::kCurrent && is_repeated ? MeantHold::kUnlocked : meant;
}

std::string unlock_line(std::uint16_t namespace_id, const std::string& key) {
  std::string escaped = "$'";
  for (const unsigned char byte : key)
    escaped += std::isalnum(byte) != 0 ? std::string(1, static_cast<char>(byte))
                                       : formatted("\\x{:02x}", byte);
  const std::string word = printable(key) == key ? shell_word(key) : escaped + "'";
  return "`driftlock " + (namespace_id == 0 ? "" : "-n " + std::to_string(namespace_id) + " ") +
         "unlock " + (key.starts_with('-') ? "-- " : "") + word + "`";
}

}  // namespace driftlock::cli
