// The lock path beside a bare echo over the same port, in one process and one run: a client lcore
// and a server lcore, the server echoing and serving in turn by slices of 10 ms. The client does
// the same work in both (it builds and signs every request). A ratio of two neighbouring slices
// says what the lock path costs, whatever the machine was doing in that second. A third slice has
// the lock path with the profiles of the clients off, a fourth the echo with the protocol's MACs.
//
//   bench_over_port [--outstanding N ...] [--batch N] [--json FILE] PORTS
#include <sodium.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "tools/bench/bench_server.hpp"
#include "tools/bench/load_client.hpp"

namespace driftlock::bench {
namespace {

constexpr std::size_t kKeys = 1000;
constexpr double kSliceMs = 10.0;
constexpr double kSettleMs = 1.0;     // of each slice, not counted: requests of the one before
constexpr int kFillSlicesMax = 6000;  // a minute: the machine may be busy

struct Options {
  std::vector<std::string> ports;
  std::vector<std::size_t> outstanding = {1, 32};  // datagrams
  std::size_t batch = 1;                           // operations in each
  int slices = 150;                                // of each kind
  bool encrypted = false;
  bool contention = false;
  bool standby = false;
  bool installed = false;
  std::string json;
};

// What one slice showed. Rates are of datagrams.
struct Slice {
  double answers_per_second = 0.0;
  double server_ticks_per_datagram = 0.0;
};

template <Port P>
Slice run_slice(BenchServer<P>& server, LoadClient<P>& client, Mode mode) {
  server.turn_to(mode);
  static_cast<void>(client.run_until(read_ticks() + ticks_of_ms(kSettleMs)));
  const std::uint64_t busy_before = server.busy.ticks.read();
  const std::uint64_t datagrams_before = server.busy.datagrams.read();
  const std::uint64_t begin = read_ticks();
  const std::uint64_t answers = client.run_until(begin + ticks_of_ms(kSliceMs - kSettleMs));
  const auto seconds =
      static_cast<double>(read_ticks() - begin) * nominal_ns_per_tick() / double{kSecond};
  const std::uint64_t datagrams = server.busy.datagrams.read() - datagrams_before;
  return {static_cast<double>(answers) / seconds,
          static_cast<double>(server.busy.ticks.read() - busy_before) /
              static_cast<double>(std::max<std::uint64_t>(datagrams, 1))};
}

struct Comparison {
  std::vector<Slice> echo;
  std::vector<Slice> lock;
  std::vector<Slice> unprofiled;
  std::vector<Slice> echo_with_macs;
};

std::vector<double> each(const std::vector<Slice>& slices, double Slice::*figure) {
  std::vector<double> values;
  for (const Slice& slice : slices) values.push_back(slice.*figure);
  return values;
}

// Answers a second of each slice over those of its neighbour.
std::vector<double> ratios(const std::vector<Slice>& slices, const std::vector<Slice>& to) {
  std::vector<double> ratios;
  for (std::size_t i = 0; i < slices.size(); ++i) {
    ratios.push_back(slices[i].answers_per_second / std::max(to[i].answers_per_second, 1.0));
  }
  return ratios;
}

std::vector<double> added_ticks(const std::vector<Slice>& slices, const std::vector<Slice>& to) {
  std::vector<double> added;
  for (std::size_t i = 0; i < slices.size(); ++i) {
    added.push_back(slices[i].server_ticks_per_datagram - to[i].server_ticks_per_datagram);
  }
  return added;
}

nlohmann::json spread(const std::vector<double>& values) {
  return {{"p25", quantile(values, 0.25)},
          {"p50", quantile(values, 0.5)},
          {"p75", quantile(values, 0.75)}};
}

nlohmann::json summary(const Options& options, std::size_t outstanding, const Comparison& found,
                       std::uint64_t lost) {
  return {{"ports", options.ports},
          {"outstanding", outstanding},
          {"batch", options.batch},
          {"echo_per_second", spread(each(found.echo, &Slice::answers_per_second))},
          {"lock_per_second", spread(each(found.lock, &Slice::answers_per_second))},
          {"unprofiled_per_second", spread(each(found.unprofiled, &Slice::answers_per_second))},
          {"lock_over_echo", spread(ratios(found.lock, found.echo))},
          {"lock_over_unprofiled", spread(ratios(found.lock, found.unprofiled))},
          {"macs_over_echo", spread(ratios(found.echo_with_macs, found.echo))},
          {"echo_cycles", spread(each(found.echo, &Slice::server_ticks_per_datagram))},
          {"lock_cycles_added", spread(added_ticks(found.lock, found.echo))},
          {"profile_cycles_added", spread(added_ticks(found.lock, found.unprofiled))},
          {"lost", lost}};
}

void print_rate(const char* what, const nlohmann::json& line, const char* field) {
  const double rate = line[field]["p50"];
  std::printf("  %-10s %8.0f/s (%.2f us)", what, rate,
              1e6 * line["outstanding"].get<double>() / rate);
}

void print_spread(const char* what, const nlohmann::json& spread, int digits) {
  std::printf("  %s %.*f (p25 %.*f, p75 %.*f)", what, digits, spread["p50"].get<double>(), digits,
              spread["p25"].get<double>(), digits, spread["p75"].get<double>());
}

void print(const nlohmann::json& line) {
  const auto batch = line["batch"].get<std::size_t>();
  std::printf("outstanding %-4zu", line["outstanding"].get<std::size_t>());
  print_rate("echo", line, "echo_per_second");
  print_rate("lock", line, "lock_per_second");
  print_rate("unprofiled", line, "unprofiled_per_second");
  if (batch > 1) {
    std::printf("\n  %zu operations a datagram: %.0f operations/s", batch,
                static_cast<double>(batch) * line["lock_per_second"]["p50"].get<double>());
  }
  std::printf("\n ");
  print_spread("lock/echo", line["lock_over_echo"], 3);
  print_spread("lock/unprofiled", line["lock_over_unprofiled"], 3);
  print_spread("echo with MACs/echo", line["macs_over_echo"], 3);
  std::printf("\n  server cycles per datagram: echo %.0f",
              line["echo_cycles"]["p50"].get<double>());
  print_spread("added by the lock path", line["lock_cycles_added"], 0);
  print_spread("by the profile", line["profile_cycles_added"], 0);
  std::printf("  lost %lu\n", line["lost"].get<std::uint64_t>());
  std::fflush(stdout);
}

template <Port P>
nlohmann::json compare(PortPair<P>& ports, const Options& options, std::size_t outstanding,
                       bool encrypt, EngineOptions engine = {}) {
  engine.sessions = {1024, wire::kOpsMax};
  BenchServer<P> server(*ports.server, engine);
  LoadClient<P> client(*ports.client, ports.server_address,
                       {.lanes = outstanding,
                        .batch = options.batch,
                        .keys = std::max(kKeys, outstanding * options.batch),
                        .seed = outstanding,
                        .client_key = kClientKey,
                        .client_id = kClientId,
                        .encrypt = encrypt});
  client.open_sessions();
  for (int slices = 0; !client.filled(); ++slices) {
    if (slices == kFillSlicesMax) give_up("the load does not get under way");
    static_cast<void>(run_slice(server, client, Mode::kLock));
  }
  Comparison found;
  for (int i = 0; i < options.slices; ++i) {
    found.echo_with_macs.push_back(run_slice(server, client, Mode::kEchoWithMacs));
    found.echo.push_back(run_slice(server, client, Mode::kEcho));
    found.lock.push_back(run_slice(server, client, Mode::kLock));
    found.unprofiled.push_back(run_slice(server, client, Mode::kUnprofiled));
  }
  client.drain();
  return summary(options, outstanding, found, client.lost());
}

// A node of a cluster without standbys, then with them. Each is measured against the echo.
template <Port P>
void compare_standby(PortPair<P>& ports, const Options& options, std::size_t outstanding,
                     nlohmann::json& lines) {
  EngineOptions engine;
  engine.clustered = engine.has_peers = true;
  for (const bool has_standby : {false, true}) {
    engine.has_standby = has_standby;
    lines.push_back(compare(ports, options, outstanding, false, engine));
    lines.back()["standby"] = has_standby;
    std::printf("in a cluster, %s standby: ", has_standby ? "with" : "without");
    print(lines.back());
  }
}

// The lock path with a setting, as a share of the path without it. The two take short turns,
// because the machine's speed changes from second to second. Returns the last turn with the
// setting.
template <Port P>
nlohmann::json compare_by_turns(PortPair<P>& ports, Options options, std::size_t outstanding,
                                const std::string& name, bool encrypt,
                                const EngineOptions& engine) {
  constexpr int kSlicesPerTurn = 3;
  const int turns = std::max(std::exchange(options.slices, kSlicesPerTurn) / kSlicesPerTurn, 1);
  std::vector<double> shares;
  std::vector<double> rates;
  std::vector<double> plain_rates;
  nlohmann::json line;
  for (int turn = 0; turn < turns; ++turn) {
    const double plain = compare(ports, options, outstanding, false)["lock_per_second"]["p50"];
    plain_rates.push_back(plain);
    line = compare(ports, options, outstanding, encrypt, engine);
    shares.push_back(rates.emplace_back(line["lock_per_second"]["p50"]) / std::max(plain, 1.0));
  }
  line["lock_per_second"] = spread(rates);
  line["plain_per_second"] = spread(plain_rates);
  line[name + "_over_plain"] = quantile(shares, 0.5);
  print_rate(name.c_str(), line, "lock_per_second");
  print_rate("plain", line, "plain_per_second");
  print_spread("of plain", spread(shares), 3);
  std::printf("  %d rounds\n", turns);
  return line;
}

int run(const Options& options) {
  nlohmann::json lines = nlohmann::json::array();
  with_ports(options.ports, [&]<typename P>(PortPair<P>& ports) {
    const PollingThread<P> thread(kClientCpu);
    for (const std::size_t outstanding : options.outstanding) {
      EngineOptions engine;
      engine.clustered = engine.has_peers = options.installed;
      engine.has_standby = engine.has_trail = options.installed;
      lines.push_back(compare(ports, options, outstanding, options.installed, engine));
      lines.back()["installed"] = options.installed;
      print(lines.back());
      if (options.standby) compare_standby(ports, options, outstanding, lines);
      if (options.encrypted)
        lines.push_back(compare_by_turns(ports, options, outstanding, "encrypted", true, {}));
      if (!options.contention) continue;
      EngineOptions learning;
      learning.lock_events_max = 4096;
      lines.push_back(
          compare_by_turns(ports, options, outstanding, "forecasting", false, learning));
    }
  });
  write_results(options.json, lines);
  return 0;
}

}  // namespace
}  // namespace driftlock::bench

int main(int argc, char** argv) {
  driftlock::bench::Options options;
  CLI::App app("The lock path beside a bare echo over the same port");
  driftlock::bench::add_common_options(app, options.ports, options.json);
  app.add_option("--outstanding", options.outstanding, "datagrams; one comparison for each")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
  app.add_option("--batch", options.batch, "operations in a datagram")
      ->check(CLI::Range(std::size_t{1}, driftlock::wire::kOpsMax))
      ->capture_default_str();
  app.add_option("--slices", options.slices, "of 10 ms, of each kind")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_flag("--encrypted", options.encrypted,
               "each comparison once more, with encrypted sessions");
  app.add_flag("--contention", options.contention,
               "each comparison once more, with contention forecasts");
  app.add_flag("--standby", options.standby,
               "each comparison twice more, in a cluster without and with standbys");
  app.add_flag("--installed", options.installed,
               "the first comparison is encrypted, in a cluster with standbys, and with a history");
  if (sodium_init() < 0) return 1;
  CLI11_PARSE(app, argc, argv);
  return driftlock::bench::run(options);
}
