// `driftlock backup`: asks a node for the service's backup, and writes it to a file.
#include <fcntl.h>

#include <filesystem>

#include "hw/os/whole_file.hpp"
#include "src/answers/tenants.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock::cli {
namespace {

struct BackupSettings : Settings {
  std::string file;
};

Status write_backup(const std::string& path, const std::string& encoded) {
  const std::optional<std::string> bytes = from_base64(encoded);
  if (!bytes) return Error{"the node's answer holds no backup"};
  return write_whole_file(path, *bytes, S_IRUSR | S_IWUSR);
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
  Result<admin::BackupText> made = ask_admin(patient, admin::BackupOrder());
  if (!made.ok()) return report.fail(made.error());
  if (const Status written = write_backup(settings.file, made->backup); !written.ok())
    return report.fail(kExitOutput, "output", written.error().message);
  made->backup = settings.file;
  std::string lines = formatted(
      "{} has {}, the rules, the kept locks and values ({}), and the configuration of {}. Keep it "
      "secret",
      settings.file, counted(made->keys, "key"), made->kept, counted(made->nodes.size(), "node"));
  for (const std::uint16_t node : made->without_configuration)
    lines +=
        formatted("\nwarning: it lacks the configuration of node {}, which does not answer", node);
  report.answer(made.value(), lines);
  return kExitOk;
}

}  // namespace

void add_backup_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("backup", "save keys, rules and kept locks, for `driftlockd --restore FILE`");
  line.option("file", line.runs_with(backup_command).file, "the file to write").required();
}

}  // namespace driftlock::cli
