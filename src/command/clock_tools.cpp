#include "src/command/clock_tools.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "src/command/admin/admin_link.hpp"

namespace driftlock::cli {

int clock_tool_command(const Settings& settings, const Report& report) {
  std::vector<std::string> words{"driftlock-clock", "--admin", settings.admin, "--timeout-ns",
                                 std::to_string(settings.timeout_ns)};
  if (settings.admin.starts_with(kRemoteAdmin)) {
    words.insert(words.end(), {"--key-file", settings.key_file});
    if (settings.client_id)
      words.insert(words.end(), {"--client-id", std::to_string(*settings.client_id)});
  }
  if (settings.json) words.emplace_back("--json");
  words.insert(words.end(), settings.command.begin(), settings.command.end());
  std::vector<char*> argv(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) argv[i] = words[i].data();
  std::error_code no_proc;
  std::filesystem::path own = std::filesystem::read_symlink("/proc/self/exe", no_proc);
  if (!no_proc) execv(own.replace_filename(words[0]).c_str(), argv.data());
  if (no_proc || errno == ENOENT) execvp(argv[0], argv.data());
  const std::string why = std::strerror(errno);
  return report.fail(kExitUsage, "configuration",
                     "cannot run driftlock-clock, which belongs beside driftlock or in PATH: " +
                         why + " (in a build folder: ninja tools/driftlock/driftlock-clock)");
}

}  // namespace driftlock::cli
