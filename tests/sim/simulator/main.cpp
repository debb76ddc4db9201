// driftlock-sim: runs the lock service in a simulated world under seeds, and says what broke.
#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <map>
#include <print>
#include <set>

#include "src/base/mark.hpp"
#include "src/base/text_lists.hpp"
#include "tests/sim/simulator/mutation.hpp"
#include "tests/sim/simulator/runner.hpp"

namespace {

using namespace driftlock;       // the program, not a library
using namespace driftlock::sim;  // (as above)

// The ceiling on runs with a history that the search for linearizability gives up.
constexpr std::uint64_t kUndecidedFree = 3;
constexpr std::uint64_t kSeedsPerUndecided = 50;

struct Arguments {
  std::uint64_t seeds = 100;
  std::uint64_t first = 1;
  std::uint64_t seed = 0;
  bool one = false;
  std::string faults = "all";
  std::set<std::string> reach;
  std::vector<std::uint64_t> known;  // seeds that have reached those marks before
  std::string keep;
  std::string mutation;
  bool mutations = false;
  bool minimize = false;
  double duration_s = 20;
  std::uint32_t jobs = 1;
  SimOptions options;
};

bool parse_faults(const std::string& text, SimOptions& options) {
  options.faults.fill(text == "all");
  if (text == "all" || text == "none") return true;
  for (const std::string& name : split(text, ',')) {
    const bool up_to = name.starts_with("..");  // new kinds come last, and leave such a run alone
    bool known = false;
    for (std::size_t i = 0; i < kFaultKinds; ++i) {
      if (name.substr(up_to ? 2 : 0) != to_string(static_cast<FaultKind>(i))) continue;
      if (up_to) std::fill_n(options.faults.begin(), i, true);
      options.faults[i] = known = true;
    }
    if (!known) return false;
  }
  return true;
}

int mutation_index(const std::string& name) {
  const auto all = mutation::all();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (name == all[i].name) return static_cast<int>(i);
  }
  return -1;
}

// The arguments that a seed of --mix stands for.
Arguments spelled_out(Arguments arguments, std::uint64_t seed) {
  arguments.options.seed = seed;
  arguments.options = draw_mix(arguments.options);
  arguments.duration_s = static_cast<double>(arguments.options.duration_ns) / 1e9;
  std::vector<std::string> names;
  for (std::size_t i = 0; i < kFaultKinds; ++i) {
    if (arguments.options.faults[i]) names.emplace_back(to_string(static_cast<FaultKind>(i)));
  }
  arguments.faults = joined(names, ",");
  return arguments;
}

std::string replay(const Arguments& arguments, std::uint64_t seed) {
  if (arguments.options.is_mix) return replay(spelled_out(arguments, seed), seed);
  std::string line =
      "driftlock-sim --seed " + std::to_string(seed) + " --faults " + arguments.faults;
  char duration[32];
  std::snprintf(duration, sizeof(duration), " --duration %g", arguments.duration_s);
  line += duration;
  const SimOptions& options = arguments.options;
  if (options.often != 1) line += " --often " + std::to_string(options.often);
  if (options.clients != 0) line += " --clients " + std::to_string(options.clients);
  if (options.nodes != 1) line += " --nodes " + std::to_string(options.nodes);
  if (options.keys != 0) line += " --keys " + std::to_string(options.keys);
  if (!options.core.empty()) line += " --core '" + options.core + "'";
  if (options.survive)
    line += options.confines ? " --confine" : options.compare ? " --compare" : " --survive";
  if (!options.has_safeguards) line += " --no-safeguards";
  if (options.reboots) line += " --wrong-reboots";
  if (options.loses_state) line += " --lose-state";
  if (options.copies) line += " --copies";
  if (options.runs_job) line += " --run";
  if (options.resumes) line += " --resume";
  if (options.maps_at_open) line += " --map-at-open";
  if (options.ranks) line += " --ranks";
  if (options.early_stamps) line += " --early-stamps";
  if (options.keeps_locks) line += " --kept-locks";
  if (options.advances) line += " --advances";
  if (options.predict == PredictionMode::kShadow) line += " --predict shadow";
  if (options.predict == PredictionMode::kAct) line += " --predict act";
  if (!arguments.mutation.empty()) line += " --mutation " + arguments.mutation;
  if (!arguments.keep.empty()) line += " --keep " + arguments.keep;
  return line;
}

void print_failure(const Arguments& arguments, std::uint64_t seed, const Verdict& verdict) {
  std::printf("seed %llu FAILED at %.6f s: %s: %s\n  replay: %s\n",
              static_cast<unsigned long long>(seed), static_cast<double>(verdict.at_ns) / 1e9,
              verdict.check.c_str(), verdict.message.c_str(), replay(arguments, seed).c_str());
  std::fflush(stdout);
}

void print_totals(const SimTotals& totals, double wall_s) {
  std::printf("operations %llu, grants %llu, datagrams %llu, sessions lost %llu\n",
              static_cast<unsigned long long>(totals.operations),
              static_cast<unsigned long long>(totals.grants),
              static_cast<unsigned long long>(totals.datagrams),
              static_cast<unsigned long long>(totals.sessions_lost));
  std::printf("histories of locks linearizable %llu, undecided %llu\n",
              static_cast<unsigned long long>(totals.histories - totals.undecided),
              static_cast<unsigned long long>(totals.undecided));
  if (totals.advances + totals.orders > 0) {
    std::printf("grants in advance %llu, of these used without asking %llu; orders obeyed %llu\n",
                static_cast<unsigned long long>(totals.advances),
                static_cast<unsigned long long>(totals.advances_used),
                static_cast<unsigned long long>(totals.orders));
  }
  if (totals.passes + totals.items > 0) {
    std::println("passes {}, requests to yield {}, switch-overs {}, items {}", totals.passes,
                 totals.yields, totals.switch_overs, totals.items);
  }
  if (totals.resumed > 0)
    std::printf("%llu holds were resumed\n", static_cast<unsigned long long>(totals.resumed));
  if (totals.kept > 0) {
    std::printf("locks kept or extended %llu, groups over several nodes %llu\n",
                static_cast<unsigned long long>(totals.kept),
                static_cast<unsigned long long>(totals.split_groups));
  }
  if (totals.harmed_anyway > 0) {
    std::printf("runs that lose availability without the safeguards too: %llu\n",
                static_cast<unsigned long long>(totals.harmed_anyway));
  }
  if (totals.tokens_excused > 0) {
    std::printf("runs in which a token fell after a lost state and a wrong clock: %llu\n",
                static_cast<unsigned long long>(totals.tokens_excused));
  }
  std::printf("faults injected:");
  for (std::size_t i = 0; i < kFaultKinds; ++i) {
    if (totals.injected[i] == 0) continue;
    std::printf(" %s %llu", to_string(static_cast<FaultKind>(i)),
                static_cast<unsigned long long>(totals.injected[i]));
  }
  std::printf("\nsimulated time %.0f s, wall time %.1f s\n",
              static_cast<double>(totals.simulated_ns) / 1e9, wall_s);
}

class Stopwatch {
 public:
  [[nodiscard]] double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin_).count();
  }

 private:
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

int run_one(Arguments& arguments) {
  SimOptions& options = arguments.options;
  options.seed = arguments.seed;
  mutation::activate(mutation_index(arguments.mutation));
  const Stopwatch stopwatch;
  const Verdict verdict = run_seed(options);
  if (verdict.ok) {
    std::printf("seed %llu passed\n", static_cast<unsigned long long>(arguments.seed));
  } else {
    print_failure(arguments, arguments.seed, verdict);
  }
  print_totals(verdict.totals, stopwatch.seconds());
  if (verdict.ok || !arguments.minimize) return verdict.ok ? 0 : 1;
  arguments.keep.clear();
  for (const std::uint32_t fault : minimize(options, verdict)) {
    arguments.keep += (arguments.keep.empty() ? "" : ",") + std::to_string(fault);
  }
  if (arguments.keep.empty()) arguments.keep = "none";
  std::printf("of %u faults these suffice: %s\n  replay: %s --trace\n", verdict.faults_planned,
              arguments.keep.c_str(), replay(arguments, arguments.seed).c_str());
  return 1;
}

int run_many(const Arguments& arguments) {
  const Stopwatch stopwatch;
  const Sweep plan{arguments.first, arguments.seeds, arguments.jobs,
                   mutation_index(arguments.mutation), false};
  const SweepResult result = sweep(
      arguments.options, plan,
      [&](std::uint64_t seed, const Verdict& verdict) { print_failure(arguments, seed, verdict); });
  std::printf("seeds %llu to %llu, faults %s: %llu of %llu failed\n",
              static_cast<unsigned long long>(arguments.first),
              static_cast<unsigned long long>(arguments.first + arguments.seeds - 1),
              arguments.faults.c_str(), static_cast<unsigned long long>(result.failed),
              static_cast<unsigned long long>(result.run));
  print_totals(result.totals, stopwatch.seconds());
  // What was asked for has to have happened, or nothing was shown.
  const bool idle = (arguments.options.advances && result.totals.advances_used == 0) ||
                    (arguments.options.resumes && result.totals.resumed == 0) ||
                    (arguments.options.keeps_locks && result.totals.kept == 0) ||
                    (arguments.options.predict == PredictionMode::kAct &&
                     !arguments.options.compare && result.totals.orders == 0);
  if (idle)
    std::fprintf(stderr,
                 "nothing was granted in advance, kept or resumed, or no order was obeyed\n");
  const bool is_decided =
      result.totals.undecided <= kUndecidedFree + result.run / kSeedsPerUndecided;
  if (!is_decided) std::fprintf(stderr, "too many searches for linearizability were given up\n");
  return result.failed == 0 && !idle && is_decided ? 0 : 1;
}

int run_until_reached(const Arguments& arguments) {
  static std::set<std::string> missing = arguments.reach;
  static SimOptions options = arguments.options;
  mark_observer = [](const char* name) {
    if (missing.erase(name) == 0) return;
    std::printf("seed %llu reaches %s\n", static_cast<unsigned long long>(options.seed), name);
  };
  const std::size_t known = arguments.known.size();
  for (std::uint64_t i = 0; i < known + arguments.seeds && !missing.empty(); ++i) {
    options.seed = i < known ? arguments.known[i] : arguments.first + i - known;
    if (const Verdict verdict = run_seed(options); !verdict.ok) {
      print_failure(arguments, options.seed, verdict);
      return 1;
    }
  }
  for (const std::string& name : missing) std::printf("NOT REACHED: %s\n", name.c_str());
  return missing.empty() ? 0 : 1;
}

int run_mutations(const Arguments& arguments) {
  const auto all = mutation::all();
  if (all.empty()) {
    std::fprintf(stderr, "this build has no mutations: meson configure -Dmutants=true\n");
    return 77;
  }
  std::size_t missed = 0;
  std::size_t count = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all[i].cluster != (arguments.options.nodes > 1)) continue;
    if (!arguments.mutation.empty() && arguments.mutation != all[i].name) continue;
    ++count;
    const Stopwatch stopwatch;
    const Sweep plan{arguments.first, arguments.seeds, arguments.jobs, static_cast<int>(i), true};
    const SweepResult result = sweep(arguments.options, plan, [](std::uint64_t, const Verdict&) {});
    if (result.failed == 0) {
      ++missed;
      std::printf("MISSED %-28s %s (%llu seeds, %.1f s)\n", all[i].name, all[i].what,
                  static_cast<unsigned long long>(result.run), stopwatch.seconds());
    } else {
      std::printf("caught %-28s by seed %-5llu check %-10s after %llu seeds, %.1f s: %s\n",
                  all[i].name, static_cast<unsigned long long>(result.failing_seed),
                  result.failure.check.c_str(), static_cast<unsigned long long>(result.run),
                  stopwatch.seconds(), all[i].what);
    }
    std::fflush(stdout);
  }
  std::printf("%zu of %zu mutations caught\n", count - missed, count);
  return missed == 0 ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments;
  SimOptions& options = arguments.options;
  CLI::App app{
      "Runs driftlock in a simulated world: engine, fast path and client library, with "
      "faults, under seeds; checks its promises with true time."};
  app.add_option("--seeds", arguments.seeds, "how many seeds")->capture_default_str();
  app.add_option("--first", arguments.first, "the first of them")->capture_default_str();
  CLI::Option* seed = app.add_option("--seed", arguments.seed, "one seed");
  app.add_option("--faults", arguments.faults,
                 "all, none, or names with commas; ..NAME: all up to it")
      ->capture_default_str();
  app.add_option("--often", options.often, "times as many faults, and every kind in every seed")
      ->check(CLI::Range(1, 100));
  app.add_flag("--mix", options.is_mix,
               "the seed draws a few kinds of fault, how often they come, the nodes and the modes");
  app.add_option("--keep", arguments.keep, "of one seed's faults, inject only these numbers; none");
  app.add_option("--reach", arguments.reach, "run seeds until each of these marks was reached");
  app.add_option("--try-first", arguments.known, "with --reach: seeds to run before the others");
  app.add_option("--clients", options.clients, "how many clients; 0: the seed's choice");
  app.add_option("--keys", options.keys, "how many locks; 0: the seed's choice");
  app.add_option("--nodes", options.nodes, "how many nodes; more than one: a cluster")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app.add_option("--duration", arguments.duration_s, "with faults, simulated s")
      ->capture_default_str();
  app.add_option("--history", options.history, "write one seed's history to this file");
  app.add_option("--mutation", arguments.mutation, "switch on one deliberate bug");
  app.add_option("-j,--jobs", arguments.jobs, "threads")->capture_default_str();
  app.add_flag("--mutations", arguments.mutations,
               "find every deliberate bug, or that of --mutation");
  app.add_flag("--minimize", arguments.minimize, "reduce a failing seed's faults");
  app.add_flag("--survive", options.survive,
               "default settings and one incident that a cluster survives: no lock may be lost");
  app.add_flag("--compare", options.compare,
               "default settings and harder incidents: no lock may be lost because of a safeguard");
  app.add_flag("--confine", options.confines,
               "teams with hundreds of locks die with nodes: no other namespace may wait");
  app.add_flag("!--no-safeguards", options.has_safeguards,
               "without gossip, client reach and the disk watch");
  app.add_option("--core", options.core, "a command that runs the core of every second client");
  app.add_flag("--trace", options.trace, "print what happens");
  app.add_flag("--wrong-reboots", options.reboots,
               "nodes of a cluster reboot, and one comes back with a wrong time of day");
  app.add_flag("--lose-state", options.loses_state,
               "all disks and etcd are emptied or rolled back together, a few times");
  app.add_flag("--copies", options.copies, "a client is copied, as by a snapshot of its machine");
  app.add_flag("--run", options.runs_job,
               "the decisions of `driftlock run`, against a model of a job");
  app.add_flag("--resume", options.resumes, "three programs in four may resume their locks");
  app.add_flag("--map-at-open", options.maps_at_open,
               "clients fetch the slot map with their first open, as the commands do");
  app.add_flag("--ranks", options.ranks, "draw priorities, yields, switch-overs and pools");
  app.add_flag("--early-stamps", options.early_stamps,
               "some receive stamps are up to a second early, as if their clock had been set");
  app.add_flag("--kept-locks", options.keeps_locks,
               "programs also use kept locks, values and groups over several nodes");
  app.add_flag("--advances", options.advances,
               "grant free locks in advance, to whoever takes that, wantonly");
  const std::map<std::string, PredictionMode> modes = {{"off", PredictionMode::kOff},
                                                       {"shadow", PredictionMode::kShadow},
                                                       {"act", PredictionMode::kAct}};
  app.add_option("--predict", options.predict, "mode of the renewal policy; act: wantonly, too")
      ->transform(CLI::CheckedTransformer(modes).description("off, shadow or act"));
  CLI11_PARSE(app, argc, argv);
  arguments.one = seed->count() > 0;
  options.duration_ns = static_cast<Nanoseconds>(arguments.duration_s * 1e9);
  options.survive = options.survive || options.compare || options.confines;
  if (options.compare && options.has_safeguards) options.predict = PredictionMode::kAct;
  if (options.survive &&
      ((options.nodes < 2 && !options.confines) || options.duration_ns < 20 * kSecond)) {
    std::fprintf(stderr,
                 "--survive and --compare need --nodes 2 or more, and --duration 20 or more\n");
    return 2;
  }
  if (!parse_faults(arguments.faults, options)) {
    std::fprintf(stderr, "unknown fault in --faults %s\n", arguments.faults.c_str());
    return 2;
  }
  if (!arguments.mutation.empty() && mutation_index(arguments.mutation) < 0) {
    std::fprintf(stderr, "no mutation %s in this build\n", arguments.mutation.c_str());
    return 2;
  }
  if (!arguments.keep.empty()) {
    options.kept.emplace();
    for (const std::string& number : split(arguments.keep, ',')) {
      if (number != "none") options.kept->push_back(static_cast<std::uint32_t>(std::stoul(number)));
    }
  }
  if (!arguments.reach.empty()) return run_until_reached(arguments);
  if (arguments.mutations) return run_mutations(arguments);
  return arguments.one ? run_one(arguments) : run_many(arguments);
}
