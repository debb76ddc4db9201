// `driftlock dev -- COMMAND`: runs a command, such as a test suite, with a private node.
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/descriptor.hpp"
#include "src/command/commands.hpp"
#include "src/command/setup/keygen.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {
namespace {

namespace fs = std::filesystem;

struct DevSettings : Settings {
  std::vector<std::string> node_options;
  std::vector<std::string> words;
};

// Beside this program, where the packages or a build put it; else by PATH.
std::string find_daemon() {
  std::error_code ignored;
  const fs::path own = fs::read_symlink("/proc/self/exe", ignored).parent_path();
  for (const char* folder : {".", "../sbin", "../../src/node"}) {
    const fs::path daemon = own / folder / "driftlockd";
    if (!own.empty() && access(daemon.c_str(), X_OK) == 0) return daemon;
  }
  return "driftlockd";
}

[[noreturn]] void execute(std::vector<std::string> words) {
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  execvp(arguments[0], arguments.data());
  const int error = errno;
  std::fprintf(stderr, "driftlock: %s: %s\n", arguments[0], std::strerror(error));
  _exit(error == ENOENT ? kExitRunNotFound : kExitRunNotExecutable);
}

Status write_private_file(const fs::path& path, const std::string& text) {
  const Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.is_open() && write(file.get(), text.data(), text.size()) == std::ssize(text))
    return done();
  return Error{path.string() + ": " + std::strerror(errno)};
}

// The node says "driftlockd ready: address=ADDRESS ..." once it serves. Empty if it ends before.
std::string read_address(int output) {
  std::string line;
  for (char letter = 0; read(output, &letter, 1) == 1 && letter != '\n';) line += letter;
  constexpr std::string_view kMark = "address=";
  const std::size_t mark = line.find(kMark);
  if (mark == std::string::npos) return {};
  return line.substr(mark + kMark.size(), line.find(' ', mark) - mark - kMark.size());
}

// A node on loopback with a key and a folder of its own. Both end with this object.
class PrivateNode {
 public:
  PrivateNode() = default;
  PrivateNode(const PrivateNode&) = delete;
  PrivateNode& operator=(const PrivateNode&) = delete;
  ~PrivateNode() {
    if (process_ > 0 && kill(process_, SIGKILL) == 0) waitpid(process_, nullptr, 0);
    std::error_code ignored;
    if (!folder_.empty()) fs::remove_all(folder_, ignored);
  }

  Status start(const std::vector<std::string>& options) {
    if (Status made = make_folder(); !made.ok()) return made;
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return Error{std::strerror(errno)};
    output_ = Descriptor(ends[0]);
    process_ = fork();
    if (process_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      setsid();  // Ctrl-C is for the command, which may still need its locks
      dup2(ends[1], STDOUT_FILENO);
      execute(command_line(options));
    }
    close(ends[1]);
    address_ = read_address(output_.get());
    if (address_.empty())
      return Error{"the private node does not start; the line above has the cause"};
    return write_private_file(folder_ / "client.toml",
                              "admin = " + in_quotes(folder_ / "admin.sock") + "\n");
  }

  // Hides the host's own service from the programs that this process starts.
  void export_settings() const {
    setenv("DRIFTLOCK_SERVER", address_.c_str(), 1);
    setenv("DRIFTLOCK_KEY_FILE", (folder_ / "client.key").c_str(), 1);
    setenv("DRIFTLOCK_CONFIG", (folder_ / "client.toml").c_str(), 1);
    setenv("DRIFTLOCK_DETACHED", (folder_ / "detached").c_str(), 1);
    unsetenv("DRIFTLOCK_CLIENT_ID");
  }

 private:
  Status make_folder() {
    std::error_code ignored;
    std::string name = fs::absolute(fs::temp_directory_path(ignored) / "driftlock-dev-XXXXXX");
    constexpr std::size_t kLongest = 90;  // the path of the admin socket must fit sockaddr_un
    if (ignored || name.size() > kLongest) name = "/tmp/driftlock-dev-XXXXXX";
    if (mkdtemp(name.data()) == nullptr) return Error{name + ": " + std::strerror(errno)};
    folder_ = name;
    return write_private_file(folder_ / "client.key",
                              key_entry(1, "dev", format_key(random_seed()), false) + "\n");
  }

  [[nodiscard]] std::vector<std::string> command_line(
      const std::vector<std::string>& options) const {
    const std::string folder = folder_;
    std::vector<std::string> all{"auth.keys_file=" + folder + "/client.key",
                                 "admin.socket=" + folder + "/admin.sock",
                                 "node.state_directory=" + folder + "/state",
                                 "node.new_service=true",
                                 "port.address=127.0.0.1",
                                 "port.udp_port=0",
                                 "metrics.address=",
                                 "clock.trust_unsynchronized=true",
                                 "log.level=error"};
    all.insert(all.end(), options.begin(), options.end());
    std::vector<std::string> words{find_daemon(), "--config", "/dev/null"};
    for (const std::string& option : all) words.insert(words.end(), {"--set", option});
    return words;
  }

  fs::path folder_;
  std::string address_;
  Descriptor output_;
  pid_t process_ = -1;
};

int wait_for(pid_t command, Signals& signals) {
  int status = 0;
  while (waitpid(command, &status, WNOHANG) == 0) {
    const auto signal = signals.wait(kSecond);
    if (signal && signal->by_process && ends_program(signal->number)) kill(command, signal->number);
  }
  return WIFSIGNALED(status) ? kExitSignal + WTERMSIG(status) : WEXITSTATUS(status);
}

int dev_command(const DevSettings& settings, const Report& report) {
  std::vector<std::string> words = settings.words;
  words.insert(words.end(), settings.command.begin(), settings.command.end());
  Signals signals;
  PrivateNode node;
  if (const Status started = node.start(settings.node_options); !started.ok())
    return report.fail(kExitRunFailed, "no_node", started.error().message);
  node.export_settings();
  const pid_t command = fork();
  if (command < 0) return report.fail(kExitRunFailed, "failed", std::strerror(errno));
  if (command > 0) return wait_for(command, signals);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  signals.restore();
  execute(words);
}

}  // namespace

void add_dev_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("dev", "run a command with a private node, for tests: dev -- COMMAND");
  auto& own = line.runs_with(dev_command);
  line.option("--set", own.node_options, "an option of the node: SECTION.KEY=VALUE")
      .one_word_each();
  line.option("command", own.words,
              "the command; it gets DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE and DRIFTLOCK_CONFIG")
      .required();
}

}  // namespace driftlock::cli
