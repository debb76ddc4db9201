// `driftlock dev`: a private node, until Ctrl-C or for one command such as a test suite.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "src/command/admin/admin_link.hpp"
#include "src/command/commands.hpp"
#include "src/command/setup/private_node.hpp"
#include "src/command/shell_word.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {
namespace {

namespace fs = std::filesystem;

struct DevSettings : Settings {
  std::vector<std::string> node_options;
  std::string folder;
  std::vector<std::string> words;
};

int wait_for(pid_t command, Signals& signals) {
  int status = 0;
  while (waitpid(command, &status, WNOHANG) == 0) {
    const auto signal = signals.wait(kSecond);
    if (signal && signal->by_process && ends_program(signal->number)) kill(command, signal->number);
  }
  return WIFSIGNALED(status) ? kExitSignal + WTERMSIG(status) : WEXITSTATUS(status);
}

int run_with(const PrivateNode& node, const std::vector<std::string>& words, Signals& signals,
             const Report& report) {
  for (const auto& [name, value] : node.variables()) setenv(name.c_str(), value.c_str(), 1);
  unsetenv("DRIFTLOCK_CLIENT_ID");
  const pid_t command = fork();
  if (command < 0) return report.fail(kExitRunFailed, "failed", std::strerror(errno));
  if (command > 0) return wait_for(command, signals);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  signals.restore();
  execute(words);
}

std::string shell_settings(const PrivateNode& node) {
  std::error_code ignored;
  std::string text = "unset DRIFTLOCK_CLIENT_ID\n";
  for (const auto& [name, value] : node.variables())
    text += "export " + name + "=" + shell_word(value) + "\n";
  const std::string own = fs::read_symlink("/proc/self/exe", ignored).parent_path();
  const std::string clients = shell_word(own + "/driftlock-clients.env");  // from tools/use
  text += "[ ! -f " + clients + " ] || . " + clients + "\n";
  return text + "command -v driftlock >/dev/null || PATH=" + shell_word(own) + ":$PATH\n";
}

int serve(PrivateNode& node, const fs::path& folder, Signals& signals, const Report& report) {
  Status ready = node.start_agent();
  if (ready.ok()) ready = node.write_file("env", shell_settings(node));
  if (!ready.ok()) return report.fail(kExitRunFailed, "no_node", ready.error().message);
  const std::string metrics = node.told("metrics");
  std::printf("A private node serves at %s until Ctrl-C.\n", node.told("address").c_str());
  if (metrics != "off")
    std::printf("Its status page: %s\n", metrics.substr(0, metrics.rfind('/') + 1).c_str());
  std::printf(
      "To use it, paste this line into another terminal:\n\n  . %s && driftlock run first -- echo "
      "it works\n\n",
      shell_word(folder / "env").c_str());
  std::fflush(stdout);
  while (node.runs()) {
    const auto signal = signals.wait(kSecond);
    if (signal && ends_program(signal->number)) return kExitOk;
  }
  return report.fail(kExitRunFailed, "no_node", "the private node has ended");
}

bool is_served(const fs::path& folder) {
  Settings settings;
  settings.admin = folder / "admin.sock";
  return AdminLink().open(settings).ok();
}

int dev_command(const DevSettings& settings, const Report& report) {
  std::vector<std::string> words = settings.words;
  words.insert(words.end(), settings.command.begin(), settings.command.end());
  fs::path folder = settings.folder;
  if (folder.empty() && words.empty()) {
    const char* const home = std::getenv("HOME");
    if (home == nullptr || *home == 0)
      return report.fail(kExitUsage, "usage", "HOME is not set; name a folder with --folder");
    folder = fs::path(home) / ".driftlock-dev";
  }
  std::error_code ignored;
  if (!folder.empty()) folder = fs::absolute(folder, ignored);
  if (!folder.empty() && is_served(folder)) {
    return report.fail(
        kExitRunFailed, "no_node",
        "a private node runs already; another one needs a --folder. To use this one: . " +
            shell_word(folder / "env"));
  }
  Signals signals;
  PrivateNode node(folder);
  if (const Status started = node.start(settings.node_options); !started.ok())
    return report.fail(kExitRunFailed, "no_node", started.error().message);
  return words.empty() ? serve(node, folder, signals, report)
                       : run_with(node, words, signals, report);
}

}  // namespace

void add_dev_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("dev", "run a private node until Ctrl-C, or for one command: dev -- COMMAND");
  auto& own = line.runs_with(dev_command);
  line.option("--set", own.node_options, "an option of the node: SECTION.KEY=VALUE")
      .one_word_each();
  line.option("--folder", own.folder,
              "for its key and state [~/.driftlock-dev; with a command, a temporary one]");
  line.option("command", own.words,
              "the command; it gets DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE and DRIFTLOCK_CONFIG");
}

}  // namespace driftlock::cli
