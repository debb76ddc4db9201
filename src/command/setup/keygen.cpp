#include "src/command/setup/keygen.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/descriptor.hpp"
#include "src/base/printable.hpp"
#include "src/command/commands.hpp"

namespace driftlock::cli {
namespace {

struct KeygenSettings : Settings {
  std::string name = "client";
  std::string add_to;
  std::optional<std::string> namespaces;  // in which it may take locks
  bool encrypts = true;
};

off_t size_of_file(int descriptor) {
  struct stat status {};
  return fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode) ? status.st_size : 0;
}

// Above all others, so that a removed client's id does not come back at once.
std::uint64_t free_id(const std::vector<ClientKey>& keys) {
  return keys.empty() ? 1 : std::ranges::max(keys, {}, &ClientKey::id).id + 1;
}

// For `driftlock keygen >> FILE`.
std::uint64_t free_id_of_output() {
  if (size_of_file(STDOUT_FILENO) == 0) return 1;
  const Result<std::vector<ClientKey>> keys = load_key_file("/proc/self/fd/1");
  return keys.ok() ? free_id(keys.value()) : 1;
}

// A service's first key is its owner's, and there is no other team whose locks it could take.
bool makes_first_key(const KeygenSettings& settings) {
  std::error_code absent;
  const bool has_keys = settings.add_to.empty()
                            ? free_id_of_output() != 1
                            : std::filesystem::file_size(settings.add_to, absent) != 0 && !absent;
  return !has_keys && settings.client_id.value_or(1) == 1;
}

std::string entry_of(const KeygenSettings& settings, std::uint64_t id, const std::string& key) {
  return key_entry(id, settings.name, key, settings.encrypts) +
         (settings.namespaces ? "\nwrite = " + in_quotes(*settings.namespaces) : "");
}

// Appends, so that the file keeps its owner. Returns the id. After an error the file is as before.
Result<std::uint64_t> add_client(const KeygenSettings& settings, const std::string& key) {
  const std::string& path = settings.add_to;
  const Descriptor file(open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
  if (!file.is_open() || flock(file.get(), LOCK_EX) != 0)
    return Error{path + ": " + std::strerror(errno)};
  if (const Status secret = check_secret_file(path); !secret.ok()) return secret.error();
  const off_t size = size_of_file(file.get());
  Result<std::vector<ClientKey>> keys = size == 0 ? std::vector<ClientKey>() : load_key_file(path);
  if (!keys.ok()) return keys.error();
  if (settings.name != KeygenSettings().name &&
      std::ranges::count(*keys, settings.name, &ClientKey::name) != 0)
    return Error{path + " has a client named " + settings.name + " already"};
  const std::uint64_t id = settings.client_id.value_or(free_id(*keys));
  const std::string entry = (size == 0 ? "" : "\n") + entry_of(settings, id, key) + "\n";
  errno = ENOSPC;  // a short write sets none
  const bool written =
      write(file.get(), entry.data(), entry.size()) == std::ssize(entry) && fsync(file.get()) == 0;
  keys = written ? load_key_file(path) : Error{path + ": " + std::strerror(errno)};
  if (keys.ok()) return id;
  return Error{keys.error().message + (ftruncate(file.get(), size) == 0
                                           ? "; nothing was added"
                                           : "; remove its last entry")};
}

}  // namespace

void protect_output() {
  struct stat out {};
  if (fstat(STDOUT_FILENO, &out) != 0 || !S_ISREG(out.st_mode)) return;
  // A file with earlier keys may be meant for its group.
  fchmod(STDOUT_FILENO, out.st_size == 0 ? 0600 : out.st_mode & (S_IRWXU | S_IRWXG));
}

std::string in_quotes(const std::string& text) {
  return nlohmann::json(text).dump();
}

std::string key_entry(std::uint64_t id, const std::string& name, const std::string& key,
                      bool encrypts) {
  return "[[client]]\nid = " + std::to_string(id) + "\nname = " + in_quotes(name) +
         "\nkey = " + in_quotes(key) + (encrypts ? "\nencrypt = true" : "");
}

int keygen_command(const KeygenSettings& given, const Report& report) {
  KeygenSettings settings = given;
  if (!settings.namespaces && !makes_first_key(settings)) settings.namespaces = "0";
  if (printable(settings.name) != settings.name)
    return report.fail(kExitUsage, "usage", "--name must be UTF-8 without control characters");
  ClientKey trial;
  if (const Status right = set_right(trial, "write", settings.namespaces.value_or("")); !right.ok())
    return report.fail(kExitUsage, "usage", "--" + right.error().message);
  const std::string key = format_key(random_seed());
  protect_output();
  const bool adds = !settings.add_to.empty();
  const bool creates = adds && access(settings.add_to.c_str(), F_OK) != 0;
  const Result<std::uint64_t> id =
      adds ? add_client(settings, key) : settings.client_id.value_or(free_id_of_output());
  if (!id.ok()) return report.fail(kExitUsage, "key_file", id.error().message);
  if (creates) report.note(settings.add_to + " did not exist: it is new, and has only this client");
  report.result({{"id", id.value()}, {"name", settings.name}, {"key", key}},
                entry_of(settings, id.value(), key));
  if (!settings.namespaces)
    report.note("this first key may lock in every namespace; give each team a key of its own");
  report.note(adds ? "this is the client's key file. Copy " + settings.add_to +
                         " to every node, and run `driftlock reload-keys` there"
                   : "for a client, add this to the node's auth.keys_file (--add FILE does that, "
                     "with a free id) and, alone, to the client's key file; a cluster's key goes "
                     "into cluster.key_file only; mode 600, owned by the user who reads it");
  return kExitOk;
}

void add_keygen_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("keygen", "a new client's key");
  auto& own = line.runs_with(keygen_command);
  line.option("--name", own.name,
              "the key's name, for people [client]; --client-id chooses its id");
  line.flag(
      "--no-encrypt", [&own] { own.encrypts = false; }, "sessions are only signed");
  line.callback(
      "--write", [&own](const std::string& list) { own.namespaces = list; },
      "namespaces in which it may take locks, as 7,100-199 or '*' [0; all for a first key]");
  line.option("--add", own.add_to, "also append it to this key file of the nodes");
}

}  // namespace driftlock::cli
