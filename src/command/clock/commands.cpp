// driftlock-clock: its subcommands, their options, and main().
#include <CLI/CLI.hpp>
#include <memory>

#include "src/command/clock/analyze.hpp"
#include "src/command/clock/record.hpp"
#include "src/command/clock/replay_command.hpp"
#include "src/command/clock/report_command.hpp"
#include "src/command/clock_tools.hpp"

namespace driftlock::cli {
namespace {

using ClockCommand = std::function<int(bool json)>;
using ChooseClockCommand = std::function<void(ClockCommand)>;

constexpr const char* kFileHelp =
    "a log of chronyd, ntpd, ptpd, ptp4l, phc2sys or ts2phc, a Stable32 or TimeLab file, a table, "
    "a "
    "column of values or a recording; - is the standard input";

void add_series_options(CLI::App& app, SeriesOptions& series) {
  const auto add = [&app](const char* name, auto& value, const char* help) {
    return app.add_option(name, value, help)->group("Where the file does not tell");
  };
  app.add_option("--skip", series.skip_s,
                 "seconds to leave out at the start, while a servo settles")
      ->check(CLI::NonNegativeNumber);
  add("--unit", series.unit, "of the values: s, ms, us, ns, ps; of frequencies: s/s, ppm, ppb, Hz");
  add("--input", series.input,
      "what the values are: phase in seconds, frequency in Hz, relative frequency, "
      "offset in ns, or samples as `record` writes them [phase-s]")
      ->check(CLI::IsMember({"phase-s", "freq-hz", "freq", "offset", "samples"}));
  add("--tau", series.interval_s, "seconds between values [by the times, else 1]")
      ->check(CLI::Range(1e-9, 1e9).description("POSITIVE"));
  add("--nominal-hz", series.nominal_hz, "of freq-hz [the first value, rounded to four digits]");
  add("--scale", series.scale, "factor on each value [1]");
  add("--column", series.column, "of the values: its number from 1, or its name");
  add("--time-column", series.time_column, "of the times: its number or name, or none");
  add("--record", series.record, "one of several servers, ports or columns, by name [all]");
  add("--separator", series.separator, "of a table's cells")
      ->check(CLI::IsMember({"comma", "semicolon", "tab", "space", "none"}));
  add("--decimal", series.decimal, "the decimal mark")->check(CLI::IsMember({"point", "comma"}));
  add("--date-order", series.date_order, "of dates such as 2/3/2026")
      ->check(CLI::IsMember({"dmy", "mdy"}));
}

void add_report(CLI::App& clock, const ChooseClockCommand& choose, const Settings& settings) {
  auto options = std::make_shared<ReportOptions>();
  CLI::App* app = clock.get_subcommand("report");
  app->add_option("files", options->files, kFileHelp);
  app->add_option("--out,-o", options->out, "the page; the picture is beside it, as .png")
      ->capture_default_str();
  app->add_option("--lease-ms", options->lease_ms, "the lease that the clock is judged for")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app->add_flag("--no-png", options->no_png, "the page alone");
  app->add_option("--font", options->font, "TrueType file for the picture [DejaVu Sans]");
  add_series_options(*app, options->series);
  app->parse_complete_callback([choose, options, &settings] {
    choose([options, &settings](bool) { return report_command(*options, settings); });
  });
}

void add_analyze(CLI::App& clock, const ChooseClockCommand& choose) {
  auto options = std::make_shared<AnalyzeOptions>();
  CLI::App* app = clock.get_subcommand("analyze");
  app->add_option("file", options->series.file, kFileHelp)->required();
  add_series_options(*app, options->series);
  app->add_option("--averaging", options->averaging, "averaging factors, 1,2,10 [octaves]")
      ->delimiter(',');
  app->add_option("--svg", options->svg, "draw the deviations into this file");
  app->parse_complete_callback([choose, options] {
    choose([options](bool json) { return analyze_command(*options, json); });
  });
}

void add_replay(CLI::App& clock, const ChooseClockCommand& choose) {
  auto options = std::make_shared<ReplayCommandOptions>();
  auto outliers = std::make_shared<std::vector<double>>();
  CLI::App* app = clock.get_subcommand("replay");
  app->add_option("file", options->series.file, kFileHelp)->required();
  add_series_options(*app, options->series);
  ReplayOptions& replay = options->replay;
  app->add_option("--noise", replay.noise_ns, "Gaussian noise on each sample, ns")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  app->add_option("--outliers", *outliers, "P,NS: that share of samples is off by NS, one-sided")
      ->delimiter(',')
      ->expected(2);
  app->add_option("--horizons", replay.horizons_s, "seconds ahead [10,100,1000,3600]")
      ->delimiter(',')
      ->check(CLI::PositiveNumber);
  app->add_option("--warmup", replay.warmup_s,
                  "errors count after this many seconds, or a fifth of the record")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  app->add_option("--max-drift", replay.worst_case_drift_ppb, "worst-case drift, ppb")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  app->add_option("--seed", replay.seed, "of the noise")->capture_default_str();
  app->add_flag("--baselines", replay.baselines, "also PI servos and regressions");
  app->parse_complete_callback([choose, options, outliers, app] {
    options->forecasts = app->count("--horizons") != 0 || options->replay.baselines;
    if (outliers->size() == 2) {
      options->replay.outlier_probability = (*outliers)[0];
      options->replay.outlier_ns = (*outliers)[1];
    }
    choose([options](bool json) { return replay_command(*options, json); });
  });
}

void add_simulate(CLI::App& clock, const ChooseClockCommand& choose) {
  auto options = std::make_shared<SimulateOptions>();
  CLI::App* app = clock.get_subcommand("simulate");
  app->add_option("--samples", options->run.samples, "how many")->capture_default_str();
  app->add_option("--noise-type", options->noise,
                  "all, white-phase, white-frequency, flicker-frequency, random-walk-frequency or "
                  "drift")
      ->capture_default_str();
  app->add_option("--faults", options->run.faults_per_sample, "faults per sample")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
  app->add_option("--seed", options->run.seed, "of everything")->capture_default_str();
  app->parse_complete_callback([choose, options] {
    choose([options](bool json) { return simulate_command(*options, json); });
  });
}

void add_record(CLI::App& clock, const ChooseClockCommand& choose) {
  auto options = std::make_shared<RecordOptions>();
  CLI::App* app = clock.get_subcommand("record");
  app->add_option("--ptp4l-events", options->ptp4l_events,
                  "also ptp4l's event timestamps: the path in its slave_event_monitor");
  app->add_option("--source", options->source, "system, chrony, or phc:/dev/ptpN")
      ->capture_default_str();
  app->add_option("--interval", options->interval_s, "seconds between samples")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app->add_option("--count", options->count, "how many [until Ctrl-C]");
  app->add_option("--out", options->out, "file; - is the standard output")->capture_default_str();
  app->add_flag("--append", options->append, "go on in a file that exists, as after a reboot");
  app->add_flag("--compact", options->compact,
                "the binary format of the node's clock.recording; always appends")
      ->excludes("--ptp4l-events");
  app->parse_complete_callback(
      [choose, options] { choose([options](bool) { return record_command(*options); }); });
}

int run_clock_tool(int argc, char** argv) {
  Settings settings;
  CLI::App clock("Record, analyze and replay clocks.", "driftlock clock");
  clock.require_subcommand(1);
  clock.add_flag("--json", settings.json, "one JSON object per line");
  clock.add_option("--admin", settings.admin, "the node's admin socket");
  clock.add_option("--key-file", settings.key_file, "with --admin tls://HOST: an operator's key");
  clock.add_option("--client-id", settings.client_id, "which key, if the file has several");
  clock.add_option("--timeout-ns", settings.timeout_ns, "how long to wait for its answer");
  for (const ClockTool& tool : kClockTools)
    clock.add_subcommand(tool.name, tool.help)->fallthrough();
  ClockCommand chosen;
  const ChooseClockCommand choose = [&chosen](ClockCommand command) {
    chosen = std::move(command);
  };
  add_report(clock, choose, settings);
  add_analyze(clock, choose);
  add_replay(clock, choose);
  add_simulate(clock, choose);
  add_record(clock, choose);
  try {
    clock.parse(argc, argv);
    return chosen(settings.json);
  } catch (const CLI::ParseError& error) {
    return clock.exit(error) == 0 ? kExitOk : kExitUsage;
  } catch (const std::bad_alloc&) {
    return Report(false).fail(kExitUsage, "memory", "the record does not fit in memory");
  }
}

}  // namespace
}  // namespace driftlock::cli

int main(int argc, char** argv) {
  return driftlock::cli::after_output(driftlock::cli::run_clock_tool(argc, argv));
}
