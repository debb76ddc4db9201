#include "src/command/clock/analyze.hpp"

#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>

#include "src/command/clock/output.hpp"
#include "src/command/clock/replay/stability.hpp"
#include "src/command/clock/report/document.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kCommand = "analyze";

void print(const std::vector<Deviations>& deviations, const NoiseFit& fit) {
  std::printf("%10s %12s %13s %13s %13s %13s %13s %13s\n", "averaging", "tau s", "ADEV", "OADEV",
              "MDEV", "TDEV s", "MTIE s", "OHDEV");
  for (const Deviations& at : deviations) {
    std::printf("%10zu %12.6g", at.averaging, at.tau_s);
    for (const double value : {at.adev, at.oadev, at.mdev, at.tdev_s, at.mtie_s, at.hdev}) {
      std::printf(" %13s", std::isnan(value) ? "-" : formatted("{:.6e}", value).c_str());
    }
    std::printf("\n");
  }
  std::printf(
      "\nfit: white phase noise %.4g ns; q1 %.4g ns^2/s, q2 %.4g (ns/s)^2/s, "
      "q3 %.4g (ns/s^2)^2/s; least OADEV %.3g\n",
      fit.white_phase_ns, fit.process.q1, fit.process.q2, fit.process.q3, fit.flicker_floor);
}

nlohmann::json to_json(const ClockRecord& record, const std::vector<Deviations>& deviations,
                       const NoiseFit& fit) {
  nlohmann::json lines = nlohmann::json::array();
  for (const Deviations& at : deviations) {
    lines.push_back({{"averaging", at.averaging},
                     {"tau_s", at.tau_s},
                     {"adev", at.adev},
                     {"oadev", at.oadev},
                     {"mdev", at.mdev},
                     {"ohdev", at.hdev},
                     {"tdev_s", at.tdev_s},
                     {"mtie_s", at.mtie_s}});
  }
  return {{"read", reading_json(record)},
          {"deviations", lines},
          {"fit",
           {{"white_phase_ns", fit.white_phase_ns},
            {"q1_ns2_per_s", fit.process.q1},
            {"q2_ns2_per_s3", fit.process.q2},
            {"q3_ns2_per_s5", fit.process.q3},
            {"least_oadev", fit.flicker_floor}}}};
}

Result<std::vector<Deviations>> deviations_for(const ClockRecord& record,
                                               const std::vector<std::size_t>& averaging) {
  std::vector<Deviations> wanted;
  for (const std::size_t m : averaging) {
    if (m == 0 || m > longest_of(record.stretches_ns).size() / 3) {
      return Error{formatted("averaging over {} needs {} values", m, 3 * m)};
    }
    wanted.push_back(deviations_at(record.stretches_ns, 1e-9, record.interval_s, m));
  }
  return wanted;
}

// Prints, or adds to `results` where that is an array.
Status analyze(const ClockRecord& record, const AnalyzeOptions& options, nlohmann::json& results) {
  const auto octaves = analyze_stability(record.stretches_ns, 1e-9, record.interval_s);
  if (octaves.empty()) {
    return Error{formatted("{}: no three values are evenly spaced at {:g} s: give another --tau",
                           joined({record.file, record.name}, ": "), record.interval_s)};
  }
  const auto wanted =
      options.averaging.empty() ? octaves : deviations_for(record, options.averaging);
  if (!wanted.ok()) return wanted.error();
  const NoiseFit fit = fit_noise(octaves);
  results.is_array() ? results.push_back(to_json(record, wanted.value(), fit))
                     : print(wanted.value(), fit);
  if (options.svg.empty()) return done();
  std::ofstream file(options.svg);
  file << write_svg(chart_of_noise(octaves, fit, "Stability of " + record.file));
  file.close();
  return file ? done() : Error{"cannot write " + options.svg};
}

}  // namespace

int analyze_command(const AnalyzeOptions& options, bool json) {
  Result<ClockRecords> records = read_clock_records(options.series);
  const Status read = records.ok() ? keep_phase_records(*records) : records.error();
  if (!read.ok()) return refuse(kCommand, read.error());
  for (const ClockRecord& record : *records) tell_reading(kCommand, record);
  if (records->size() > 1 && !options.svg.empty()) {
    return refuse(kCommand,
                  {"--svg draws one clock: choose with --record, or use `driftlock clock report`"});
  }
  int code = 0;
  nlohmann::json results = json ? nlohmann::json::array() : nlohmann::json();
  for (const ClockRecord& record : *records) {
    if (!json) print_heading(*records, record);
    if (const Status status = analyze(record, options, results); !status.ok())
      code = refuse(kCommand, status.error());
  }
  if (!results.empty()) print_results(results);
  return code;
}

}  // namespace driftlock::cli
