// driftlockd: reads what it is told, starts a Node, waits for the signal to end.
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "src/node/log/log.hpp"
#include "src/node/node.hpp"
#include "src/node/service_manager.hpp"
#include "src/node/settings/restore.hpp"
#include "src/node/start_check.hpp"

namespace driftlock {
namespace {

constexpr const char* kDefaultConfig = "/etc/driftlock/driftlockd.toml";

struct CommandLine {
  std::string config;
  std::vector<std::string> assignments;
  std::string check;
  std::optional<std::string> restore;
  std::uint16_t as_node = 0;
  std::vector<std::string> moves;
  bool is_copy = false;
  bool print = false;
  bool markdown = false;
};

int complain(const std::vector<std::string>& wrong) {
  for (const std::string& message : wrong) {
    std::fprintf(stderr, "driftlockd: %s\n", message.c_str());
  }
  return 2;
}

// File, then --set over it, then what must fit together: all that is wrong at once.
std::vector<std::string> gather(const CommandLine& line, const std::string& file,
                                Options& options) {
  std::vector<std::string> wrong;
  if (!file.empty()) wrong = read_options_file(options, file);
  for (const std::string& assignment : line.assignments) {
    const Status set = set_option(options, assignment);
    if (!set.ok()) wrong.push_back(set.error().message);
  }
  const std::string place = file.empty() ? "" : file + ": ";
  for (const std::string& message : check_together(options)) wrong.push_back(place + message);
  return wrong;
}

int check_config(const CommandLine& line) {
  Options options = default_options();
  std::vector<std::string> wrong = gather(line, line.check, options);
  for (const std::string& message : check_start(options))
    wrong.push_back(line.check + ": " + message);
  if (!wrong.empty()) return complain(wrong);
  for (const std::string& warning : repeated_rules(options.namespaces.rules))
    std::fprintf(stderr, "driftlockd: warning: %s\n", warning.c_str());
  std::printf("%s: good\n", line.check.c_str());
  return 0;
}

int restore(const CommandLine& line) {
  const Result<std::string> restored = restore_node(
      {*line.restore, line.config.empty() ? kDefaultConfig : line.config, line.assignments,
       line.as_node, line.moves, line.is_copy, unix_now_ns(), check_addresses});
  if (!restored.ok()) return complain({"not restored: " + restored.error().message});
  std::fputs(restored->c_str(), stdout);
  return 0;
}

// Signals are taken from a descriptor by the main thread; every other thread has them blocked.
int open_signals() {
  sigset_t taken;
  sigemptyset(&taken);
  sigaddset(&taken, SIGINT);
  sigaddset(&taken, SIGTERM);
  sigaddset(&taken, SIGHUP);
  sigprocmask(SIG_BLOCK, &taken, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  return signalfd(-1, &taken, SFD_CLOEXEC);
}

struct End {
  int signal = 0;
  std::string trouble;  // without a signal: why the node cannot go on
};

// Waits for the signal to end, and tells the service manager meanwhile that the lcores still turn.
// Where one does not, nothing is told, and the manager ends us and starts another.
End wait_for_end(int signals, Node& node) {
  const Nanoseconds every_ns = service_watchdog_ns() / 3;
  constexpr int kSecondMs = 1000;
  using Clock = std::chrono::steady_clock;
  constexpr auto kClientsSentOn = std::chrono::seconds(60);  // to the machine that goes on
  Clock::time_point ended_at{};
  const int timeout_ms =
      every_ns > 0 ? static_cast<int>(std::min<Nanoseconds>(every_ns / kMillisecond + 1, kSecondMs))
                   : kSecondMs;
  for (;;) {
    pollfd waiting{signals, POLLIN, 0};
    const int ready = poll(&waiting, 1, timeout_ms);
    node.record_peers();
    node.note_refused_clients();
    node.inherit_holds();
    node.warn_of_long_leases();
    signalfd_siginfo info{};
    if (ready > 0 && read(signals, &info, sizeof(info)) == sizeof(info)) {
      if (info.ssi_signo != SIGHUP) return {static_cast<int>(info.ssi_signo), {}};
      static_cast<void>(node.reload_keys());  // the log has what was wrong
    }
    if (node.has_turned()) tell_service_manager("WATCHDOG=1");
    for (const Status& status : {node.watch_port(), node.check_past()}) {
      if (!status.ok())
        return {0, status.error().message + "; start the node again, as systemd does"};
    }
    if (!node.has_tokens()) {
      return {
          0,
          "this epoch's fencing tokens are nearly used up; start the node again, as systemd does"};
    }
    if (std::string trouble = node.why_ended(); !trouble.empty()) {
      if (ended_at == Clock::time_point{}) {
        ended_at = Clock::now();
        tell_service_manager("STATUS=" + trouble);
      }
      if (Clock::now() - ended_at >= kClientsSentOn) return {0, std::move(trouble)};
    }
  }
}

// What would be otherwise after a restart, or why there could be none.
std::vector<std::string> edited_options(const CommandLine& line, const std::string& file,
                                        const Options& running) {
  Options read = default_options();
  std::vector<std::string> edited = gather(line, file, read);
  if (!edited.empty()) return edited;
  for (const OptionRow& row : option_rows()) {
    const std::string now = value_text(running, row);
    const std::string then = value_text(read, row);
    if (now != then) edited.push_back(std::string(row.name) + " = " + then + " (now " + now + ")");
  }
  return edited;
}

// A script that starts a node in a fresh directory takes the ready line for leave to lock. Longer
// waits are for /readyz to tell.
void await_first_grants(int signals, const Node& node) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(6500);
  pollfd waiting{signals, POLLIN, 0};
  while (node.waits_for_unknown_past() && std::chrono::steady_clock::now() < until) {
    if (poll(&waiting, 1, 10) > 0) return;
  }
}

int serve(const Options& options, Node::Edited edited) {
  start_log(options.log);
  for (const std::string& warning : repeated_rules(options.namespaces.rules))
    log_line(LogLevel::kWarning, warning);
  const int signals = open_signals();
  Result<std::unique_ptr<Node>> node = Node::start(options, std::move(edited));
  if (!node.ok()) {
    log_line(LogLevel::kError, "not started", {{"trouble", node.error().message}});
    return 1;
  }
  await_first_grants(signals, **node);
  const std::string ready = (*node)->ready_line();
  log_line(LogLevel::kInfo, "serving " + ready);
  std::printf("driftlockd ready: %s\n", ready.c_str());
  std::fflush(stdout);
  tell_service_manager("READY=1\nSTATUS=serving " + ready);
  const End end = wait_for_end(signals, **node);
  tell_service_manager(end.signal != 0 ? "STOPPING=1"
                                       : "STOPPING=1\nSTATUS=ending: " + end.trouble);
  if (end.signal != 0) {
    log_line(LogLevel::kInfo, "ending", {{"signal", strsignal(end.signal)}});
  } else {
    log_line(LogLevel::kWarning, "ending: " + end.trouble);
  }
  node->reset();
  log_line(LogLevel::kInfo, "ended");
  if (end.signal != 0) return 0;
  std::fprintf(stderr, "driftlockd: %s\n", end.trouble.c_str());
  return 1;
}

int run(const CommandLine& line) {
  if (line.markdown) {
    std::fputs(options_markdown().c_str(), stdout);
    return 0;
  }
  if (!line.check.empty()) return check_config(line);
  if (line.restore) return restore(line);
  std::string file = line.config;
  if (file.empty() && access(kDefaultConfig, R_OK) == 0) file = kDefaultConfig;
  Options options = default_options();
  const std::vector<std::string> wrong = gather(line, file, options);
  if (!wrong.empty()) return complain(wrong);
  if (line.print) {
    std::fputs(options_toml(options).c_str(), stdout);
    return 0;
  }
  return serve(options, [=] { return edited_options(line, file, options); });
}

}  // namespace
}  // namespace driftlock

int main(int argc, char** argv) {
  driftlock::CommandLine line;
  CLI::App app("driftlockd: serves locks over UDP, until SIGTERM or SIGINT");
  app.add_option("--config", line.config,
                 std::string("TOML file of options; without it ") + driftlock::kDefaultConfig +
                     ", if that is there");
  app.add_option("--set", line.assignments, "section.key=value, over the file; may be repeated")
      ->allow_extra_args(false);
  app.add_option("--check-config", line.check, "say what is wrong with this file, and end");
  app.add_flag("--print-config", line.print, "print the options in effect, and end");
  app.add_flag("--options-markdown", line.markdown, "print the documentation of all options");
  app.add_option_function<std::string>(
         "--restore", [&line](const std::string& file) { line.restore = file; },
         "write this node's files from a file of `driftlock backup`, and end")
      ->excludes("--check-config", "--print-config", "--options-markdown");
  app.add_option("--as-node", line.as_node,
                 "also write the configuration of the node with this id; a single node is 1")
      ->check(CLI::Range(1, 65535))
      ->needs("--restore");
  app.add_option("--address", line.moves,
                 "OLD=NEW: a machine has another address now; repeat it for each such machine")
      ->allow_extra_args(false)
      ->needs("--as-node");
  app.add_flag("--copy", line.is_copy,
               "restore a copy for a drill, which cannot reach the original service")
      ->needs("--as-node");
  app.set_version_flag("--version", std::string("driftlockd ") + driftlock::version());
  app.footer("Options (section.key = default, and what is allowed):\n\n" +
             driftlock::options_help());
  CLI11_PARSE(app, argc, argv);
  return driftlock::run(line);
}
