// driftlock-eval memory: replays traces of memory use through the node's own predictor, and tells
// for each run when it would have raised an alert, and when it would have been asked to step down.
//
// The runs of one program follow each other under one lock, and a healthy client waits. A run whose
// last row reaches its limit was killed. A trace goes on after a request to step down, as the
// command of `driftlock run` does.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <optional>

#include "src/base/text_hash.hpp"
#include "src/command/text/cells.hpp"
#include "src/predict/predictor.hpp"
#include "tools/eval/commands.hpp"
#include "tools/eval/csv.hpp"

namespace driftlock::eval {
namespace {

constexpr double kAlertAfterSeconds = 15.0;  // `for` of the alert DriftlockClientSuspect
constexpr double kMebibyte = 1 << 20;

struct MemoryOptions {
  std::string file;
  bool forecasts = false;
};

struct TraceRow {
  double second = 0.0;
  Amount memory;
};

struct Trace {
  std::string program;
  std::string run;
  std::vector<TraceRow> rows;
};

struct Verdict {
  std::optional<double> alert_s;
  std::optional<double> step_down_s;
};

Result<double> number_in(const std::string& cell, std::string_view column) {
  constexpr double kLargest = 4e9;
  double number = 0.0;
  const char* const end = cell.data() + cell.size();
  const auto [stop, error] = std::from_chars(cell.data(), end, number);
  if (error == std::errc() && stop == end && number >= 0.0 && number <= kLargest) return number;
  return Error{std::string(column) + " is \"" + cell + "\", not a number from 0 to 4e9"};
}

constexpr std::array<std::string_view, 5> kColumns{"program", "run", "limit_mib", "second",
                                                   "used_mib"};
using Places = std::array<std::size_t, kColumns.size()>;

Status add_row(const std::vector<std::string>& cells, const Places& places,
               std::vector<Trace>& traces) {
  std::array<double, kColumns.size()> numbers{};
  for (std::size_t i = 2; i < kColumns.size(); ++i) {
    const Result<double> number = number_in(cells[places[i]], kColumns[i]);
    if (!number.ok()) return number.error();
    numbers[i] = number.value();
  }
  const std::string& program = cells[places[0]];
  const std::string& run = cells[places[1]];
  if (run.empty()) return Error{"run is empty"};
  if (!traces.empty() && traces.back().run == run && traces.back().program != program &&
      numbers[3] > traces.back().rows.back().second) {
    return Error{"program changes within run " + run};
  }
  if (traces.empty() || traces.back().run != run || traces.back().program != program)
    traces.push_back({program, run, {}});
  std::vector<TraceRow>& rows = traces.back().rows;
  if (!rows.empty() && numbers[3] < rows.back().second)
    return Error{"second goes back within run " + run};
  rows.push_back(
      {numbers[3],
       {static_cast<float>(numbers[4] * kMebibyte), static_cast<float>(numbers[2] * kMebibyte)}});
  return done();
}

Result<std::vector<Trace>> read_traces(const std::string& path) {
  const Result<Cells> cells = read_cells(path);
  if (!cells.ok()) return cells.error();
  Places places{};
  for (std::size_t i = 0; i < kColumns.size(); ++i) {
    const auto found = std::ranges::find(
        cells->names, kColumns[i], [](const std::string& name) { return table::lower(name); });
    if (found == cells->names.end())
      return Error{path + ": no column is named " + std::string(kColumns[i])};
    places[i] = static_cast<std::size_t>(found - cells->names.begin());
  }
  std::vector<Trace> traces;
  for (std::size_t row = 0; row < cells->rows.size(); ++row) {
    if (const Status added = add_row(cells->rows[row], places, traces); !added.ok())
      return Error{path + ", row " + std::to_string(row + 1) + ": " + added.error().message};
  }
  return traces;
}

class Replay {
 public:
  Verdict run(const Trace& trace) {
    ClientSample sample;
    sample.session_id = sample.run.client_life = ++runs_ << 32U;
    sample.host.state = HostSigns::kRuns;
    sample.run.program = TextHash().add(trace.program).value();
    sample.run.lock = sample.run.holds = sample.run.usage.kernel.process = 1;
    Verdict verdict;
    double suspect_from_s = NAN;
    for (const TraceRow& row : trace.rows) {
      sample.at_ns = began_ns_ + static_cast<Nanoseconds>(row.second * kSecond);
      sample.run.usage.kernel.set_age(row.second + 1.0);
      sample.run.usage.kernel[Resource::kMemory] = row.memory;
      predictor_.judge({&sample, 1});
      const ClientScore& score = predictor_.scores().front();
      suspect_from_s = score.suspect ? std::fmin(suspect_from_s, row.second) : NAN;
      if (!verdict.alert_s && row.second - suspect_from_s >= kAlertAfterSeconds)
        verdict.alert_s = row.second;
      if (!score.is_failing) continue;
      predictor_.note_step_down(sample.session_id);
      if (!verdict.step_down_s) verdict.step_down_s = row.second;
    }
    if (trace.rows.back().memory.share() >= 1.0F) predictor_.note_failure(sample.run.client_life);
    for (int step = 0; step < 3; ++step) predictor_.judge({});  // until the session counts as gone
    began_ns_ = sample.at_ns + kSecond;
    return verdict;
  }

  [[nodiscard]] const ForecastTally& forecasts() const { return predictor_.summary().forecasts; }

 private:
  static PredictorOptions options() {
    PredictorOptions chosen;
    chosen.features.reset(
        static_cast<std::size_t>(Feature::kPeers));  // a trace has none of their traits
    return chosen;
  }

  Predictor predictor_{{}, options()};
  std::uint64_t runs_ = 0;
  Nanoseconds began_ns_ = kSecond;
};

std::string cell_of(const std::optional<double>& second) {
  std::array<char, 32> text{};
  return {text.data(), second ? std::to_chars(text.begin(), text.end(), *second).ptr : text.data()};
}

std::string cell_of(const std::string& text) {
  if (text.find_first_of(",\"\r\n") == std::string::npos) return text;
  std::string quoted = "\"";
  for (const char each : text) quoted.append(each == '"' ? 2 : 1, each);
  return quoted + '"';
}

void replay_traces(const MemoryOptions& options) {
  const Result<std::vector<Trace>> traces = read_traces(options.file);
  if (!traces.ok()) {
    std::fprintf(stderr, "%s\n", traces.error().message.c_str());
    throw CLI::RuntimeError(1);
  }
  Replay replay;
  std::puts("run,alert_second,step_down_second");
  for (const Trace& trace : traces.value()) {
    const Verdict verdict = replay.run(trace);
    std::printf("%s,%s,%s\n", cell_of(trace.run).c_str(), cell_of(verdict.alert_s).c_str(),
                cell_of(verdict.step_down_s).c_str());
  }
  for (std::size_t i = 0; options.forecasts && i < kForecastOutcomeNames.size(); ++i) {
    const auto count = replay.forecasts().count(static_cast<ForecastOutcome>(i));
    std::fprintf(stderr, "%s %s\n", kForecastOutcomeNames[i], std::to_string(count).c_str());
  }
  for (const ForecastTally::Quarter& each : replay.forecasts().quarters()) {
    if (!options.forecasts || each.scored == 0) continue;
    const auto scored = static_cast<double>(each.scored);
    std::fprintf(stderr, "of %.0f forecasts with a mean of %.0f%%, %.0f%% came true\n", scored,
                 100 * each.expected / scored, 100 * static_cast<double>(each.came_true) / scored);
  }
}

}  // namespace

void add_memory(CLI::App& app) {
  auto options = std::make_shared<MemoryOptions>();
  auto* command = app.add_subcommand(
      "memory", "alerts and step-downs that traces of memory use would cause, a CSV row a run");
  command->add_option("file", options->file, "CSV: program,run,limit_mib,second,used_mib")
      ->required()
      ->check(CLI::ExistingFile);
  command->add_flag("--forecasts", options->forecasts,
                    "also print what came of the stated forecasts, on standard error");
  command->callback([options] { replay_traces(*options); });
}

}  // namespace driftlock::eval
