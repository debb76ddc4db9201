// The `driftlock` command: what it can be told, and which subcommand does it.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <string_view>

#include "hw/client/settings_file.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/arguments.hpp"
#include "src/command/commands.hpp"
#include "src/command/common_options.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kVersionText = "driftlock " DRIFTLOCK_VERSION;
constexpr const char* kFooter =
    "Settings come from options, else the environment (DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE,\n"
    "DRIFTLOCK_CLIENT_ID, DRIFTLOCK_NAMESPACE), else /etc/driftlock/client.toml.\n"
    "Exit codes: 0 done; 1 refused (busy, timeout, not held); 2 usage or configuration;\n"
    "3 no answer from the node; 4 the lease was lost; 5 the output cannot be written;\n"
    "128+N ended by signal N.\n"
    "`run` exits as its command does, else 123 the lease was lost and the command stopped;\n"
    "124 another has the lock; 125 the lock was refused for another reason, or driftlock failed;\n"
    "126 the command cannot be executed; 127 it was not found.";

void add_common_options(CommandSyntax& line, Settings& settings, std::string& config,
                        std::string& namespace_name) {
  line.option("--config", config,
              "settings file [DRIFTLOCK_CONFIG, else /etc/driftlock/client.toml]");
  line.option("--server", settings.server,
              "the node, HOST:PORT; or some of a cluster, HOST:PORT,HOST:PORT")
      .or_environment("DRIFTLOCK_SERVER");
  line.option("--key-file", settings.key_file, "this client's key")
      .or_environment("DRIFTLOCK_KEY_FILE");
  line.option("--client-id", settings.client_id, "which key, if the file has several")
      .or_environment("DRIFTLOCK_CLIENT_ID");
  line.option("--namespace,-n", settings.namespace_id,
              "number of the namespace [0]; operators may give its name")
      .translated(
          [&namespace_name](std::string& word) {
            if (begins_with_letter(word)) namespace_name = std::exchange(word, "0");
            return std::string();
          },
          "")
      .or_environment("DRIFTLOCK_NAMESPACE");
  line.option("--description", settings.description,
              "for people who ask who has the lock; encrypted if the session is");
  line.duration("--timeout", settings.timeout_ns, "how long to wait for an answer [5s]");
  line.option("--admin", settings.admin,
              "the node's admin socket; or tls://HOST[:PORT][,HOST...] with an operator's key");
  line.flag("--json", settings.json, "one JSON object per line");
}

// Declaring all commands takes milliseconds. So if `named` is a command, only that one is declared.
void add_commands(CLI::App& app, CommandSyntax& line, const std::string& named) {
  struct Row {
    const char* heading;
    std::string name;
    void (*add)(CommandSyntax&);
  };
#define DRIFTLOCK_ROW(heading, name) Row{heading, #name, add_##name##_command},
  std::array rows{DRIFTLOCK_COMMANDS(DRIFTLOCK_ROW)};
#undef DRIFTLOCK_ROW
  for (Row& row : rows) std::ranges::replace(row.name, '_', '-');
  const bool is_known = std::ranges::count(rows, named, &Row::name) != 0;
  for (const Row& row : rows) {
    if (is_known && row.name != named) continue;
    row.add(line);
    app.get_subcommand(row.name)->group(row.heading);
  }
}

// The settings file is read before the options, which override it, so it must be known first.
std::string config_path(int argc, char** argv, bool& named) {
  named = true;
  for (int i = 1; i < argc && std::string(argv[i]) != "--"; ++i) {
    const std::string argument = argv[i];
    if (argument == "--config" && i + 1 < argc) return argv[i + 1];
    if (argument.rfind("--config=", 0) == 0) return argument.substr(9);
  }
  const SettingsPath usual = settings_path();
  named = usual.is_named;
  return usual.path;
}

int no_such_command(const CLI::App& app, const std::string& word) {
  const std::string nearest = nearest_command(app, word);
  const std::string hint = nearest.empty() ? "`driftlock --help` lists them"
                                           : "did you mean `driftlock " + nearest + "`?";
  return Report(false).fail(kExitUsage, "usage",
                            "there is no command \"" + printable(word) + "\": " + hint);
}

// The parser counts a variable of the environment like its option, but does not list it as parsed.
void note_origins(const CLI::App& app, Settings& settings) {
  const auto is_typed = [&app](const char* name) {
    return std::ranges::count(app.parse_order(), app.get_option(name)) != 0;
  };
  if (app.count("--server") != 0)
    settings.server_origin = is_typed("--server") ? Origin::kOption : Origin::kEnvironment;
  if (is_typed("--admin")) settings.admin_origin = Origin::kOption;
  // The file's id picks an entry of the file's keys.
  if (app.count("--key-file") != 0 && app.count("--client-id") == 0) settings.client_id.reset();
  settings.has_namespace = settings.namespace_id != 0 || app.count("--namespace") != 0;
  settings.has_timeout = is_typed("--timeout");
}

TypedLine typed_line(const CLI::App& app) {
  const CLI::App& command = *app.get_subcommands().front();
  TypedLine line{command.get_name(), "", {}};
  if (!command.get_subcommands().empty())
    line.action = command.get_subcommands().front()->get_name();
  for (const CLI::App* level : {&app, &command}) {
    for (const CLI::Option* option : level->parse_order()) {
      if (option->nonpositional()) {
        line.options.push_back(option->get_name());
      } else if (line.action.empty() && !option->results().empty()) {
        line.action = option->results().front();
      }
    }
  }
  return line;
}

// As in the libraries, the file's namespace does not apply to a server that the user names.
int settle_namespace(const CLI::App& app, const SettingsFile& file, const std::string& path,
                     Settings& settings) {
  if (settings.server_origin != Origin::kOption || app.count("--namespace") != 0) return kExitOk;
  const TypedLine line = typed_line(app);
  if (!names_locks_at_server(line)) return kExitOk;
  settings.namespace_id = 0;
  settings.has_namespace = false;
  const Status apart = check_own_server(settings.server, file, path);
  if (apart.ok()) return kExitOk;
  return Report(settings.json).fail(usage_code(line), "configuration", apart.error().message);
}

// `name` is empty unless --namespace has given one.
int run_in_namespace(const CommandSyntax& line, Settings settings, const std::string& name) {
  const Report report(settings.json);
  if (!name.empty()) {
    const Result<std::uint16_t> id = namespace_named(settings, name);
    if (!id.ok()) return report.fail(kExitUsage, "usage", id.error().message);
    settings.namespace_id = id.value();
    settings.has_namespace = true;
  }
  return line.run(settings, report);
}

int main_with(int argc, char** argv) {
  Settings settings;
  std::string config = config_path(argc, argv, settings.has_chosen_file);
  const Result<SettingsFile> file = read_settings_file({config, settings.has_chosen_file});
  if (!file.ok()) return Report(false).fail(kExitUsage, "configuration", file.error().message);
  take_settings(file.value(), settings);
  CLI::App app("Distributed locks from a terminal or a script.", "driftlock");
  app.set_version_flag("--version", kVersionText);
  app.footer(kFooter);
  app.require_subcommand(1);
  CommandSyntax line(app);
  std::string namespace_name;
  add_common_options(line, settings, config, namespace_name);
  const bool describes_all = argc > 1 && (std::string_view(argv[1]) == "--complete" ||
                                          std::string_view(argv[1]) == "--manual");
  add_commands(app, line, describes_all ? "" : arrange(app, {argv + 1, argv + argc}).subcommand);
  if (argc > 1 && std::string_view(argv[1]) == "--complete") {  // for the shell's completion
    for (const std::string& word : line.completions({argv + 2, argv + argc}))
      std::puts(word.c_str());
    return after_output(kExitOk);
  }
  if (argc > 1 && std::string_view(argv[1]) == "--manual") {  // for the man page
    std::fputs(line.manual("driftlock").c_str(), stdout);
    return after_output(kExitOk);
  }
  Arguments arguments = arrange(app, {argv + 1, argv + argc});
  if (!arguments.subcommand.empty() && find_subcommand(app, arguments.subcommand) == nullptr) {
    return no_such_command(app, arguments.subcommand);
  }
  if (arguments.subcommand == "cluster" && std::ranges::count(arguments.own, "where") != 0) {
    for (const char* word : {"init", "add"})  // here it is a lock's name
      app.get_subcommand("cluster")->get_subcommand(word)->disabled();
  }
  try {
    std::reverse(arguments.own.begin(), arguments.own.end());  // as parse() wants them
    app.parse(arguments.own);
  } catch (const CLI::ParseError& error) {
    return after_output(app.exit(error) == 0 ? kExitOk : kExitUsage);
  }
  if (arguments.lacks_name) {
    return Report(settings.json)
        .fail(kExitUsage, "usage",
              "no lock is named before \"--\" (an unset variable?): driftlock " +
                  arguments.subcommand + " KEY -- COMMAND");
  }
  settings.command = std::move(arguments.command);
  note_origins(app, settings);
  settings.timeout_behind = arguments.timeout_behind;
  int code = settle_namespace(app, file.value(), config, settings);
  if (code == kExitOk)
    code = check_common_options(typed_line(app), settings, Report(settings.json));
  return after_output(code != kExitOk ? code : run_in_namespace(line, settings, namespace_name));
}

}  // namespace
}  // namespace driftlock::cli

// `driftlock help run` means `driftlock run --help`.
int main(int argc, char** argv) {
  std::string help = "--help";
  if (argc > 1 && std::string_view(argv[1]) == "help") {
    std::rotate(argv + 1, argv + 2, argv + argc);
    argv[argc - 1] = help.data();
  }
  return driftlock::cli::main_with(argc, argv);
}
