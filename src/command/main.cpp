// The `driftlock` command: what it can be told, and which subcommand does it.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <memory>

#include "src/base/printable.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/admin/live_clock.hpp"
#include "src/command/agent/report_command.hpp"
#include "src/command/arguments.hpp"
#include "src/command/clock_tools.hpp"
#include "src/command/doctor/commands.hpp"
#include "src/command/report.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/settings.hpp"
#include "src/command/setup/cluster_plan.hpp"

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

void add_duration(CLI::App& app, const std::string& name, Nanoseconds& value,
                  const std::string& help) {
  app.add_option_function<std::string>(
      name,
      [&value, name](const std::string& given) {
        const Result<Nanoseconds> parsed = parse_duration(given);
        if (!parsed.ok())
          throw CLI::ValidationError(name.substr(0, name.find(',')), parsed.error().message);
        value = parsed.value();
      },
      help);
}

void add_lock_options(CLI::App& app, Settings& settings) {
  app.add_option("key", settings.key, "the lock's name, 1 to 1024 bytes")->required();
  add_duration(app, "--wait,-w", settings.wait_ns, "how long to wait for the lock [forever]");
  app.add_flag_callback(
      "--try", [&settings] { settings.wait_ns = 0; }, "do not wait: --wait 0");
  app.add_flag("--shared,-s", settings.shared, "a shared lock");
  app.add_option("--permits-max", settings.permits_max,
                 "a semaphore of that many permits instead of a lock");
  app.add_option("--permits", settings.permits, "how many of them [1]");
  add_duration(app, "--term", settings.term_ns, "lease term wanted [the node's default]");
  add_duration(app, "--lock-delay", settings.lock_delay_ns,
               "keep the lock taken so much longer, 60s at most, if the lease runs out [0]");
}

CLI::App& add_clock_wait(CLI::App& clock, Settings& settings) {
  CLI::App& app = *clock.add_subcommand("wait", "until the node's clock is SYNC and narrow enough");
  add_duration(app, "--half-width", settings.half_width_ns, "of the bound, at most [any]");
  add_duration(app, "--wait,-w", settings.wait_ns, "how long; then the exit code is 1 [forever]");
  return *app.fallthrough();
}

void add_common_options(CLI::App& app, Settings& settings, std::string& config) {
  app.add_option("--config", config, "settings file [/etc/driftlock/client.toml]");
  app.add_option("--server", settings.server,
                 "the node, HOST:PORT; or some of a cluster, HOST:PORT,HOST:PORT")
      ->envname("DRIFTLOCK_SERVER");
  app.add_option("--key-file", settings.key_file, "this client's key")
      ->envname("DRIFTLOCK_KEY_FILE");
  app.add_option("--client-id", settings.client_id, "which key, if the file has several")
      ->envname("DRIFTLOCK_CLIENT_ID");
  app.add_option("--namespace,-n", settings.namespace_id, "number of the namespace [0]")
      ->envname("DRIFTLOCK_NAMESPACE");
  app.add_option("--description", settings.description,
                 "for people who ask who has the lock; encrypted if the session is");
  add_duration(app, "--timeout", settings.timeout_ns, "how long to wait for an answer [5s]");
  app.add_option("--admin", settings.admin, "the node's admin socket");
  app.add_flag("--json", settings.json, "one JSON object per line");
}

void add_probe(CLI::App& probe, Settings& settings) {
  probe.add_option("--interface,-i", settings.interface, "where to watch")->required();
  probe.add_option("--hook", settings.hook, "tc, or xdp for what comes in [tc]")
      ->check(CLI::IsMember({"tc", "xdp"}));
  probe.add_option("--ports", settings.ports, "the nodes' UDP ports, FIRST or FIRST-LAST [4780]");
  add_duration(probe, "--interval", settings.interval_ns, "from one report to the next [1s]");
  probe.add_option("--rounds", settings.rounds, "how many intervals [without end]");
  probe.add_flag("--watch-only", settings.watch_only, "print, and report to nobody");
}

void add_agent(CLI::App& agent, Settings& settings) {
  agent.add_option("--socket", settings.socket,
                   "where to listen [DRIFTLOCK_AGENT, else /run/driftlock-agent/agent.sock]");
  agent.add_option("--interface,-i", settings.interface,
                   "also time the clients' requests there, by eBPF");
  agent.add_option("--ports", settings.ports, "the nodes' UDP ports, FIRST or FIRST-LAST [4780]");
  agent.add_flag("!--no-run-queue", settings.run_queue, "attach no eBPF program to the scheduler");
}

using Command = std::function<int(const Settings&, const Report&)>;

// Adds a subcommand; `chosen` is set to it where the command line names it.
struct CommandAdder {
  CLI::App& app;
  Command& chosen;

  CLI::App* operator()(const char* name, const char* help, const Command& command) const {
    CLI::App* sub = app.add_subcommand(name, help);
    sub->fallthrough();
    sub->parse_complete_callback([&slot = chosen, command] { slot = command; });
    return sub;
  }
};

void add_lock_commands(const CommandAdder& add, Settings& settings) {
  CLI::App* lock = add("lock", "take a lock and hold it until Ctrl-C", lock_command);
  add_lock_options(*lock, settings);
  lock->add_flag("--detach,-d", settings.detach,
                 "leave it held until `driftlock unlock` or the end of --term");
  CLI::App* unlock = add("unlock", "release a lock that was detached", unlock_command);
  unlock->add_option("key", settings.key, "the lock's name")->required();
  CLI::App* run = add("run", "hold a lock while a command runs: run KEY -- COMMAND", run_command);
  add_lock_options(*run, settings);
  CLI::App* lead =
      add("lead", "run a command while this one leads, anew after each loss: lead KEY -- COMMAND",
          [](const Settings& given, const Report& report) {
            Settings leading = given;
            leading.lead = true;
            return run_command(leading, report);
          });
  add_lock_options(*lead, settings);
  add("extend", "within a command of `run` or `lead`: start its --hold-max anew", extend_command);
  for (CLI::App* each : {run, lead}) {
    add_duration(*each, "--grace", settings.grace_ns,
                 "the time between SIGTERM and SIGKILL if the job must end [1s]");
    add_duration(*each, "--hold-max", settings.hold_max_ns,
                 "stop the command and release the lock after so long without `driftlock extend` "
                 "[no limit]");
    each->add_option("--step-down", settings.step_down_signal,
                     "the signal for a command that seems about to fail while another waits [run: "
                     "none; lead: stop it]")
        ->transform(CLI::Validator(signal_to_number, "SIGNAL"));
    each->add_option_function<std::string>(
            "--children",
            [&settings](const std::string& word) {
              using enum Settings::Children;
              settings.children = word == "wait" ? kWait : (word == "stop" ? kStop : kLeave);
            },
            "processes that outlive the command: wait for them, stop them, or leave them running "
            "without the lock [run: wait; lead: stop]")
        ->check(CLI::IsMember({"wait", "stop", "leave"}));
    each->add_flag("--cut-off", settings.cut_off,
                   "the kernel drops the command's packets once the lease is over, even if "
                   "driftlock is frozen; needs root");
    // For the help alone: arrange() takes it out before options are read.
    each->add_option("command", settings.command, "the command and its arguments");
  }
}

void add_report(const CommandAdder& add, Settings& settings) {
  const auto within_ns = std::make_shared<Nanoseconds>(0);
  CLI::App* command =
      add("report", "within a command of `run` or `lead`: tell the agent of progress or a resource",
          [within_ns](const Settings& given, const Report& report) {
            return report_command(given, *within_ns, report);
          });
  command->add_option("what", settings.words, "progress; or NAME USED LIMIT")->required();
  add_duration(*command, "--within", *within_ns,
               "progress: the next report is due within this time [learned from earlier reports]");
}

void add_search_options(CLI::App& app, Settings& settings) {
  app.add_option("--client", settings.of_client, "only this client: its key's name or id");
  app.add_option("--host", settings.of_host, "only clients on this host: its name or address");
  app.add_option("--search", settings.search,
                 "a part of the name of a lock, client, program or host");
  app.add_flag("--local", settings.local, "this node alone, not the whole cluster");
}

void add_cluster_init(CLI::App& cluster, Command& chosen) {
  const auto wish = std::make_shared<ClusterWish>();
  CLI::App& init =
      *cluster.add_subcommand("init", "write the configuration and keys of a new cluster")
           ->fallthrough();
  init.add_option(
          "nodes", wish->nodes,
          "each as "
          "ADDRESS[,interface=NAME][,serve=ADDRESS][,name=NAME][,phc=DEVICE][,device=DPDK's]")
      ->required();
  init.add_option("--etcd", wish->etcd, "URLs of etcd's members, with commas between")->required();
  init.add_option("--directory,-o", wish->directory, "a new directory for the files [cluster]");
  init.add_option("--interface,-i", wish->interface, "of the nodes that name none");
  init.add_flag("--dpdk", wish->dpdk, "serve by AF_XDP, not by kernel sockets");
  init.add_option(
          "--ptp", wish->ptp,
          "time by ptp4l, which keeps the NIC's clock, keeps the kernel's, or only measures")
      ->check(CLI::IsMember({"hardware", "software", "measure"}));
  init.add_option("--set", wish->assignments, "section.key=value for every node; may be repeated")
      ->allow_extra_args(false);
  init.add_flag("!--no-encrypt", wish->encrypts, "the nodes and the first client only sign");
  init.add_flag("--in-place", wish->in_place, "the nodes run from that directory, not from /etc");
  // A parent's callback comes after its child's.
  cluster.parse_complete_callback([&chosen, &init, wish] {
    chosen = cluster_command;
    if (init.parsed())
      chosen = [wish](const Settings&, const Report& report) {
        return cluster_init_command(*wish, report);
      };
  });
}

void add_question_commands(const CommandAdder& add, Settings& settings) {
  add("status", "the health of the node and of its cluster", status_command)
      ->add_flag("--local", settings.local, "this node alone");
  CLI::App* holders = add("holders", "who holds what, from the admin socket", holders_command);
  holders->add_option("name", settings.key, "one lock alone");
  holders->add_option("--prefix", settings.prefix, "locks whose names begin so");
  holders->add_option("--limit", settings.limit, "locks shown at most [100]")
      ->check(CLI::Range(1, 100'000));
  holders->add_option("--skip", settings.skip, "so many are left out first [0]");
  holders->add_flag("--waiting", settings.waiting, "who waits for whom");
  holders->add_flag(
      "--mine", settings.by_protocol,
      "what this client's key holds, asked by the protocol, in a cluster of all nodes");
  CLI::App* watch = add("watch", "who has a lock, and from then on every change", watch_command);
  watch->add_option("key", settings.key, "the lock's name")->required();
  watch->add_flag("--once", settings.once, "as it is now, and no more");
  CLI::App* top =
      add("top", "the node at work: its hottest locks, clients, clock, traffic", top_command);
  top->add_flag("--once", settings.once, "one sample, as plain text");
  add_duration(*top, "--interval", settings.interval_ns, "from one sample to the next [1s]");
  CLI::App* clients =
      add("clients", "who asks how much, is silent, or is suspect", clients_command);
  clients->add_option("--limit", settings.limit, "clients shown at most [100]");
  CLI::App* history = add("history", "who held a lock when, and how that ended", history_command);
  history->add_option("name", settings.key, "the lock [all]");
  history->add_option("--at", settings.at,
                      "holds at that time: 03:12, \"2026-03-02 03:12:45\", \"10m ago\"");
  history->add_option("--limit", settings.limit, "the newest holds shown [100]")
      ->check(CLI::Range(1, 10'000));
  for (CLI::App* each : {holders, top, clients, history}) add_search_options(*each, settings);
}

void add_operator_commands(const CommandAdder& add, Settings& settings) {
  CLI::App* force = add("force-release",
                        "take a lock from its holders at once: safe only where what it guards "
                        "refuses old tokens, or they are gone",
                        force_release_command);
  force->add_option("key", settings.key, "the lock's name, or NAMESPACE:NAME as lists print it")
      ->required();
  force->add_option("--token", settings.token, "only from the holder with this token");
  CLI::App* log_level = add("log-level", "what the node says from now on", log_level_command);
  log_level->add_option("level", settings.mode, "debug, info, warning, error or off")
      ->required()
      ->check(CLI::IsMember({"debug", "info", "warning", "error", "off"}));
  add("reload-keys", "have the node read its clients' keys again", reload_keys_command);
  CLI::App* predict =
      add("predict", "what prediction does, from the admin socket; or its kill switch",
          predict_command);
  predict->add_option("mode", settings.mode, "off, shadow or act, from now on")
      ->check(CLI::IsMember({"off", "shadow", "act"}));
  CLI::App* cluster =
      add("cluster", "the cluster's nodes and slots; init, drain, undrain, move", cluster_command);
  cluster->add_option("action", settings.words,
                      "nodes; slots; epochs; where LOCK; busiest; settled; drain; undrain; move "
                      "FIRST[-LAST] NODE; remove NODE [nodes]");
  add_duration(*cluster, "--wait", settings.wait_ns, "settled: at most so long [forever]");
  cluster->add_flag("--clocks", settings.clocks, "everyone's clocks instead");
  add_cluster_init(*cluster, add.chosen);
}

void add_clock(const CommandAdder& add, Settings& settings) {
  Command& chosen = add.chosen;
  CLI::App* clock = add("clock", "the node's clock; with a subcommand, any clock", clock_command);
  clock->add_flag("--remote", settings.by_protocol,
                  "ask by the protocol, and compare this machine's clock, instead of at the admin "
                  "socket");
  clock->add_flag("--watch", settings.watch, "a sample at each interval, until interrupted");
  add_duration(*clock, "--interval", settings.interval_ns, "from one sample to the next [1s]");
  // A parent's callback comes after its child's.
  for (const ClockTool& tool : kClockTools)
    CommandAdder{*clock, chosen}(tool.name, tool.help, clock_tool_command);
  add_clock_wait(*clock, settings).parse_complete_callback([&chosen] {
    chosen = clock_wait_command;
  });
  clock->parse_complete_callback([&chosen, clock] {
    if (clock->get_subcommands().empty()) chosen = clock_command;
  });
}

void add_commands(CLI::App& app, Settings& settings, Command& chosen) {
  const CommandAdder add{app, chosen};
  add_lock_commands(add, settings);
  add_report(add, settings);
  add_question_commands(add, settings);
  add_operator_commands(add, settings);
  add_clock(add, settings);
  CLI::App* keygen = add("keygen", "a new client's key", keygen_command);
  keygen->add_option("--name", settings.name,
                     "for people; --client-id gives the number [a free one]");
  keygen->add_flag("!--no-encrypt", settings.encrypts,
                   "sessions are only signed, as release 0.1.0 needs");
  keygen->add_option("--add", settings.add_to, "also append it to this key file of the nodes");
  add_probe(*add("probe", "watch the answers to this host's clients, and report to their nodes",
                 probe_command),
            settings);
  add_agent(*add("agent", "free the locks of this host's processes when they die, and warn before",
                 agent_command),
            settings);
  CLI::App* ping = add("ping", "round trip to the node and back", ping_command);
  ping->add_option("--count,-c", settings.count, "how many [5]");
}

// What looks at the machine and not at a node's locks.
void add_machine_commands(CLI::App& app, const std::shared_ptr<doctor::DoctorSettings>& machine,
                          Command& chosen) {
  const auto add = [&](const char* name, const char* help,
                       int (*command)(const doctor::DoctorSettings&, bool)) {
    CLI::App* sub = app.add_subcommand(name, help);
    sub->fallthrough();
    sub->add_option("--node-config", machine->config,
                    "the node's options [/etc/driftlock/driftlockd.toml]");
    sub->add_option("--interface,-i", machine->interface, "the NIC [the node's]");
    sub->add_option("--only", machine->only, "one check, by its name");
    sub->add_option("--etcd", machine->etcd, "HOST:PORT of the cluster's etcd");
    sub->parse_complete_callback([&chosen, machine, command] {
      chosen = [machine, command](const Settings& given, const Report&) {
        if (given.admin != Settings().admin) machine->admin = given.admin;
        return command(*machine, given.json);
      };
    });
    return sub;
  };
  CLI::App* doctor =
      add("doctor", "what is wrong with this machine, why it matters, and what fixes it",
          doctor::doctor_command);
  doctor->add_flag("--selftest", machine->selftest, "try the PTP clock and ptp4l instead, for 4 s");
  CLI::App* setup =
      add("setup", "what doctor can fix by itself: shows it, and does it with --apply",
          doctor::setup_command);
  setup->add_flag("--apply,!--dry-run", machine->apply, "do it");
}

// The settings file is read before the options, which override it, so it must be known first.
std::string config_path(int argc, char** argv, bool& named) {
  named = true;
  for (int i = 1; i < argc && std::string(argv[i]) != "--"; ++i) {
    const std::string argument = argv[i];
    if (argument == "--config" && i + 1 < argc) return argv[i + 1];
    if (argument.rfind("--config=", 0) == 0) return argument.substr(9);
  }
  named = false;
  return "/etc/driftlock/client.toml";
}

int check(const Settings& settings, const Arguments& arguments, const Report& report) {
  const auto refuse = [&report](const std::string& why) {
    return report.fail(kExitUsage, "usage", why);
  };
  const std::string& what = arguments.subcommand;
  const bool names_lock = what == "lock" || what == "run" || what == "unlock" || what == "watch" ||
                          what == "lead" || what == "force-release";
  const Status named = check_lock_name(settings.key);
  if (names_lock && !named.ok()) {
    return refuse(named.error().message + (settings.key.empty() ? " (an unset variable?)" : ""));
  }
  if (settings.shared && settings.permits_max > 0) {
    return refuse("--shared and --permits-max exclude each other");
  }
  if (settings.permits_max == 0 && settings.permits != 1) {
    return refuse("--permits is of a semaphore: say its size with --permits-max");
  }
  if (settings.permits_max > 0 &&
      (settings.permits == 0 || settings.permits > settings.permits_max)) {
    return refuse("--permits is 1 to --permits-max");
  }
  if (settings.cut_off && settings.children == Settings::Children::kLeave) {
    return refuse("--cut-off and --children leave exclude each other");
  }
  if ((what == "run" || what == "lead") && settings.command.empty()) {
    return refuse("what is to run while the lock is held? driftlock " + what + " " +
                  printable(settings.key) + " -- COMMAND");
  }
  return kExitOk;
}

int no_such_command(const CLI::App& app, const std::string& word) {
  const std::string nearest = nearest_command(app, word);
  const std::string hint = nearest.empty() ? "`driftlock --help` lists them"
                                           : "did you mean `driftlock " + nearest + "`?";
  return Report(false).fail(kExitUsage, "usage",
                            "there is no command \"" + printable(word) + "\": " + hint);
}

int main_with(int argc, char** argv) {
  Settings settings;
  bool named = false;
  std::string config = config_path(argc, argv, named);
  const Status loaded = load_settings(config, named, settings);
  if (!loaded.ok()) {
    return Report(false).fail(kExitUsage, "configuration", loaded.error().message);
  }
  CLI::App app("Distributed locks from a terminal or a script.", "driftlock");
  app.set_version_flag("--version", kVersionText);
  app.footer(kFooter);
  app.require_subcommand(1);
  add_common_options(app, settings, config);
  Command chosen;
  add_commands(app, settings, chosen);
  add_machine_commands(app, std::make_shared<doctor::DoctorSettings>(), chosen);
  Arguments arguments = arrange(app, {argv + 1, argv + argc});
  if (!arguments.subcommand.empty() && find_subcommand(app, arguments.subcommand) == nullptr) {
    return no_such_command(app, arguments.subcommand);
  }
  // In `cluster where init`, the last word is a lock's name.
  app.get_subcommand("cluster")->get_subcommand("init")->disabled(
      std::ranges::count(arguments.own, "where") != 0);
  try {
    std::reverse(arguments.own.begin(), arguments.own.end());  // as parse() wants them
    app.parse(arguments.own);
  } catch (const CLI::ParseError& error) {
    return after_output(app.exit(error) == 0 ? kExitOk : kExitUsage);
  }
  settings.command = std::move(arguments.command);
  settings.has_namespace = settings.namespace_id != 0 || app.count("--namespace") != 0;
  settings.timeout_behind = arguments.timeout_behind;
  const Report report(settings.json);
  const int refused = check(settings, arguments, report);
  return after_output(refused != kExitOk ? refused : chosen(settings, report));
}

}  // namespace
}  // namespace driftlock::cli

int main(int argc, char** argv) {
  return driftlock::cli::main_with(argc, argv);
}
