// `driftlock backup`: asks a node for the service's backup, and writes it to a file.
#include <fcntl.h>
#include <sodium.h>
#include <unistd.h>

#include <filesystem>

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct BackupSettings : Settings {
  std::string file;
};

bool write_whole(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = write(file, bytes.data(), bytes.size());
    if (count <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return true;
}

// An earlier backup at that path stays until the new one is on the disk.
Status write_backup(const std::string& path, const std::string& encoded) {
  std::string bytes(encoded.size(), '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(),
                        encoded.data(), encoded.size(), nullptr, &size, nullptr,
                        sodium_base64_VARIANT_ORIGINAL) != 0)
    return Error{"the node's answer holds no backup"};
  bytes.resize(size);
  std::string draft = path + ".XXXXXX";
  const Descriptor file(mkostemp(draft.data(), O_CLOEXEC));
  if (file.is_open() && write_whole(file.get(), bytes) && fsync(file.get()) == 0 &&
      rename(draft.c_str(), path.c_str()) == 0)
    return done();
  const Error failure = errno_error("cannot write " + path);
  if (file.is_open()) unlink(draft.c_str());
  return failure;
}

int backup_command(const BackupSettings& settings, const Report& report) {
  std::error_code ignored;
  const std::filesystem::file_status there =
      std::filesystem::symlink_status(settings.file, ignored);
  if (settings.file.empty() || settings.file == "-" || (exists(there) && !is_regular_file(there)))
    return report.fail(kExitUsage, "usage",
                       "\"" + settings.file + "\" is not the name of a regular file");
  BackupSettings patient = settings;
  if (!settings.has_timeout) patient.timeout_ns = 120 * kSecond;
  const AdminAnswer answer = ask_admin(patient, {{"command", "backup"}});
  if (!answer.ok()) return answer.fail(report);
  if (const Status written = write_backup(settings.file, text(answer.value(), "backup"));
      !written.ok())
    return report.fail(kExitOutput, "output", written.error().message);
  nlohmann::json made = answer.value();
  made["backup"] = settings.file;
  std::string lines = settings.file + " has " + counted(number(made, "keys"), "key") +
                      ", the rules, the kept locks and values (" + text(made, "kept") +
                      "), and the configuration of " +
                      counted(member(made, "nodes").size(), "node") + ". Keep it secret";
  for (const nlohmann::json& node : member(made, "without_configuration"))
    lines +=
        "\nwarning: it lacks the configuration of node " + node.dump() + ", which does not answer";
  report.result(made, lines);
  return kExitOk;
}

}  // namespace

void add_backup_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("backup", "save keys, rules and kept locks, for `driftlockd --restore FILE`");
  line.option("file", line.runs_with(backup_command).file, "the file to write").required();
}

}  // namespace driftlock::cli
