#include "src/command/setup/private_node.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <utility>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/small_file.hpp"
#include "src/command/settings.hpp"
#include "src/command/setup/keygen.hpp"

namespace driftlock::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kLongestFolder = 90;  // the path of a socket in it must fit sockaddr_un
constexpr std::size_t kLogMibMax = 16;
// Beside the ports of an installed node, so that neither is taken for the other.
constexpr std::uint16_t kDevUdpPort = 4779;
constexpr std::uint16_t kDevPagePort = 9477;

fs::path own_program() {
  std::error_code ignored;
  return fs::read_symlink("/proc/self/exe", ignored);
}

// Beside this program, where the packages or a build put it; else by PATH.
std::string find_daemon() {
  const fs::path own = own_program().parent_path();
  for (const char* folder : {".", "../sbin", "../../src/node"}) {
    const fs::path daemon = own / folder / "driftlockd";
    if (!own.empty() && access(daemon.c_str(), X_OK) == 0) return daemon;
  }
  return "driftlockd";
}

// The usual port, so that clients find a restarted node. If it is taken, the node chooses one.
std::string port_if_free(int type, std::uint16_t port) {
  const Descriptor probe(socket(AF_INET, type | SOCK_CLOEXEC, 0));
  if (!probe.is_open()) return "0";
  const int on = 1;
  if (type == SOCK_STREAM) setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  const bool is_free =
      bind(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  return std::to_string(is_free ? port : 0);
}

// The files that a crashed single node would leave in memory; see Life::memory_stem().
void remove_memory_of(const fs::path& state) {
  std::string place;
  std::string home;
  std::ifstream life(state / "life");
  for (std::string word, value; life >> word >> value;) {
    if (word == "standby") place = value;
    if (word == "home") home = value;
  }
  if (place.empty()) return;
  const std::string stem = place + "/lease-horizon-" + home;
  unlink(stem.c_str());
  for (int lcore = 0; unlink((stem + ".roster" + std::to_string(lcore)).c_str()) == 0;) ++lcore;
}

}  // namespace

void execute(std::vector<std::string> words) {
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  execvp(arguments[0], arguments.data());
  const int error = errno;
  std::fprintf(stderr, "driftlock: %s: %s\n", arguments[0], std::strerror(error));
  _exit(error == ENOENT ? kExitRunNotFound : kExitRunNotExecutable);
}

PrivateNode::~PrivateNode() {
  for (const pid_t id : {agent_.id, node_.id}) {
    if (id > 0 && kill(id, is_temporary_ ? SIGKILL : SIGTERM) == 0) waitpid(id, nullptr, 0);
  }
  if (!is_temporary_ || folder_.empty()) return;
  remove_memory_of(folder_ / "state");
  std::error_code ignored;
  fs::remove_all(folder_, ignored);
}

PrivateNode::Child PrivateNode::spawn(std::vector<std::string> words) const {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  Child child{fork(), Descriptor(ends[0]), ""};
  if (child.id == 0) {
    prctl(PR_SET_PDEATHSIG, drives_device_ ? SIGTERM : SIGKILL);
    setsid();  // Ctrl-C is for the command, which may still need its locks
    dup2(ends[1], STDOUT_FILENO);
    if (drives_device_)
      dup2(open((folder_ / "log").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600), STDERR_FILENO);
    execute(std::move(words));
  }
  close(ends[1]);
  for (char letter = 0; read(child.output.get(), &letter, 1) == 1 && letter != '\n';)
    child.first_line += letter;
  return child;
}

Status PrivateNode::start(const std::vector<std::string>& options) {
  if (Status made = make_folder(); !made.ok()) return made;
  if (access((folder_ / "client.key").c_str(), F_OK) != 0) {
    Status written = write_file(
        "client.key", key_entry(1, "dev", format_key(random_seed()), !is_temporary_) + "\n");
    if (!written.ok()) return written;
  }
  node_ = spawn(command_line(options));
  if (told("address").empty())
    return Error{"the private node does not start; the line above has the cause"};
  return write_file("client.toml", "admin = " + in_quotes(folder_ / "admin.sock") + "\n");
}

Status PrivateNode::start_on_device(const std::vector<std::string>& options) {
  drives_device_ = true;
  return start(options);
}

bool PrivateNode::stop() {
  const pid_t id = std::exchange(node_.id, -1);
  int status = 0;
  return id > 0 && kill(id, SIGTERM) == 0 && waitpid(id, &status, 0) == id && status == 0;
}

std::string PrivateNode::log() const {
  const Result<std::string> text = read_small_file(folder_ / "log", kLogMibMax);
  return text.ok() ? text.value() : text.error().message;
}

Status PrivateNode::start_agent() {
  agent_ = spawn({own_program(), "--config", "/dev/null", "agent", "--socket",
                  folder_ / "agent.sock", "--no-probe", "--no-run-queue"});
  return agent_.first_line.empty()
             ? Status(Error{"the agent does not start; the line above has the cause"})
             : done();
}

bool PrivateNode::runs() {
  if (node_.id > 0 && waitpid(node_.id, nullptr, WNOHANG) != 0) node_.id = -1;
  return node_.id > 0;
}

PrivateNode::Variables PrivateNode::variables() const {
  Variables all{{"DRIFTLOCK_SERVER", told("address")},
                {"DRIFTLOCK_KEY_FILE", folder_ / "client.key"},
                {"DRIFTLOCK_CONFIG", folder_ / "client.toml"},
                {"DRIFTLOCK_DETACHED", folder_ / "detached"}};
  if (agent_.id > 0) all.emplace_back("DRIFTLOCK_AGENT", folder_ / "agent.sock");
  return all;
}

std::string PrivateNode::told(const std::string& field) const {
  const std::string& line = node_.first_line;
  const std::size_t mark = line.find(" " + field + "=");
  if (mark == std::string::npos) return {};
  const std::size_t first = mark + field.size() + 2;
  return line.substr(first, line.find(' ', first) - first);
}

Status PrivateNode::write_file(const std::string& name, const std::string& text) const {
  const fs::path path = folder_ / name;
  const Descriptor file(
      open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600));
  const bool is_written =
      file.is_open() && write(file.get(), text.data(), text.size()) == std::ssize(text);
  return is_written ? done() : errno_error(path);
}

Status PrivateNode::make_folder() {
  std::error_code ignored;
  if (is_temporary_) {
    std::string name = fs::absolute(fs::temp_directory_path(ignored) / "driftlock-dev-XXXXXX");
    if (ignored || name.size() > kLongestFolder) name = "/tmp/driftlock-dev-XXXXXX";
    if (mkdtemp(name.data()) == nullptr) return errno_error(name);
    folder_ = name;
    return done();
  }
  const std::string remedy = "; name another folder with --folder";
  if (folder_.string().size() > kLongestFolder)
    return Error{folder_.string() + " is too long for the path of a socket" + remedy};
  struct stat status {};
  if ((mkdir(folder_.c_str(), 0700) != 0 && errno != EEXIST) || stat(folder_.c_str(), &status) != 0)
    return Error{errno_error(folder_).message + remedy};
  if (!S_ISDIR(status.st_mode) || status.st_uid != geteuid() ||
      (status.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    return Error{folder_.string() + " is not a folder that only you may change" + remedy};
  return done();
}

std::vector<std::string> PrivateNode::command_line(const std::vector<std::string>& options) const {
  const std::string folder = folder_;
  std::vector<std::string> all{
      "auth.keys_file=" + folder + "/client.key",
      "admin.socket=" + folder + "/admin.sock",
      "node.state_directory=" + folder + "/state",
      "node.new_service=true",
      "port.address=127.0.0.1",
      "port.udp_port=" + (is_temporary_ ? "0" : port_if_free(SOCK_DGRAM, kDevUdpPort)),
      "metrics.address=" +
          (is_temporary_ ? "" : "127.0.0.1:" + port_if_free(SOCK_STREAM, kDevPagePort)),
      "metrics.show_locks=true",
      "clock.trust_unsynchronized=true",
      "log.level=error"};
  all.insert(all.end(), options.begin(), options.end());
  std::vector<std::string> words{find_daemon(), "--config", "/dev/null"};
  for (const std::string& option : all) words.insert(words.end(), {"--set", option});
  return words;
}

}  // namespace driftlock::cli
