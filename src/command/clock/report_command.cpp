#include "src/command/clock/report_command.hpp"

#include <map>

#include <nlohmann/json.hpp>
#include "hw/os/whole_file.hpp"

#include "src/answers/clock.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/clock/output.hpp"
#include "src/command/clock/report/document.hpp"
#include "src/command/words.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;
constexpr const char* kReportCommand = "report";
constexpr std::size_t kForecastValuesMax =
    250'000;  // of a report: the model takes most of its time

Result<std::string> fetch_clock_recording(const Settings& settings) {
  const auto answer = ask_admin(settings, admin::ClockRecordingQuestion());
  if (!answer.ok()) return answer.error();
  std::optional<std::string> bytes = from_base64(answer->recording);
  if (!bytes) return Error{"the node's answer holds no recording"};
  return *std::move(bytes);
}

Result<ClockRecords> read_files(const ReportOptions& options) {
  ClockRecords all;
  SeriesOptions series = options.series;
  for (const std::string& file : options.files) {
    series.file = file;
    Result<ClockRecords> records = read_clock_records(series);
    if (!records.ok()) return records;
    std::move(records->begin(), records->end(), std::back_inserter(all));
  }
  return all;
}

// An NTP daemon also logs its offset from sources that it rejects. That is not its clock's error.
// If no log names the selected source, the nearest one is the likeliest, since the clock follows
// it.
void put_selected_first(std::vector<Assessment>& clocks) {
  std::set<std::string> selected;
  std::map<std::string, int> sources;  // by file
  for (const Assessment& clock : clocks) {
    selected.insert(clock.record.selected.begin(), clock.record.selected.end());
    sources[clock.record.file] += clock.record.is_of_source ? 1 : 0;
  }
  const auto is_doubted = [&](const ClockRecord& record) {
    return record.is_of_source && sources[record.file] > 1 && !selected.contains(record.name);
  };
  std::ranges::stable_sort(clocks, {}, [&](const Assessment& clock) {
    return is_doubted(clock.record) ? std::fabs(clock.error.constant) : -1.0;
  });
  for (Assessment& clock : clocks) {
    if (!is_doubted(clock.record)) continue;
    LeaseVerdict& verdict = clock.verdict;
    if (selected.empty()) {
      verdict.reasons.emplace_back(
          "This holds only if the daemon has selected this source. The log does not say so: add "
          "chrony's tracking.log.");
      continue;
    }
    verdict.good.reset();
    verdict.headline = "No verdict";
    verdict.reasons = {"The daemon never selected this source, which was up to " +
                       time_text(clock.error.max_abs) + " from its clock."};
  }
}

std::vector<Assessment> assess_all(ClockRecords& records, double lease_ns) {
  const std::size_t share = std::max<std::size_t>(kForecastValuesMax / records.size(), 1000);
  std::vector<Assessment> clocks;
  for (ClockRecord& record : records) {
    tell_reading(kReportCommand, record);
    const std::size_t stride = (record.readings.size() + share - 1) / share;
    clocks.push_back(assess(std::move(record), lease_ns, stride));
  }
  put_selected_first(clocks);
  return clocks;
}

// The endings keep a slip such as `--out *.log` from replacing a log.
Result<std::vector<std::string>> write_files(const Document& document,
                                             const ReportOptions& options) {
  const bool has_ending = options.out.ends_with(".html") || options.out.ends_with(".png");
  const std::string stem = has_ending ? options.out.substr(0, options.out.rfind('.')) : options.out;
  std::vector<std::string> paths{stem + ".html"};
  if (Status page = write_whole_file(paths[0], write_html(document), 0666); !page.ok())
    return page.error();
  if (options.no_png) return paths;
  const Result<std::string> png = write_png(document, options.font);
  const Status picture =
      png.ok() ? write_whole_file(paths.emplace_back(stem + ".png"), png.value(), 0666)
               : png.error();
  if (!picture.ok()) return Error{paths[0] + " is written, but " + picture.error().message};
  return paths;
}

json clock_json(const Assessment& clock) {
  const auto estimate = [](const Estimate& each) {
    return json{{"value", each.value}, {"low", each.low}, {"high", each.high}};
  };
  const LeaseVerdict& verdict = clock.verdict;
  json object{{"read", reading_json(clock.record)},
              {"good_enough", verdict.good ? json(*verdict.good) : json()},
              {"reasons", verdict.reasons},
              {"error_ns", verdict.error_ns},
              {"shortest_lease_ns", verdict.shortest_lease_ns},
              {"max_abs_te_ns", clock.error.max_abs},
              {"constant_te_ns", clock.error.constant},
              {"dynamic_te_ns", clock.error.dynamic},
              {"steps", clock.count(ClockEvent::Kind::kStep)},
              {"outliers", clock.count(ClockEvent::Kind::kOutlier)},
              {"reference_changes", clock.reference_changes().value_or(0)},
              {"failed_forecasts", clock.forecasts.misses.size()}};
  for (const MaskResult& result : clock.masks)
    object["masks"][result.mask->name] = result.outcome();
  for (const StabilityPoint& at : clock.stability) {
    object["stability"].push_back({{"tau_s", at.tau_s},
                                   {"noise", noise_name(at.noise)},
                                   {"oadev", estimate(at.adev)},
                                   {"ohdev", estimate(at.hdev)},
                                   {"tdev_ns", estimate(at.tdev_ns)},
                                   {"mtie_ns", at.mtie_ns},
                                   {"mtie95_ns", estimate(at.mtie95_ns)}});
  }
  return object;
}

int report(Result<ClockRecords> records, const ReportOptions& options, bool as_json) {
  if (!records.ok()) return refuse(kReportCommand, records.error());
  const std::vector<Assessment> clocks = assess_all(*records, options.lease_ms * 1e6);
  const Document document = compose_report(clocks);
  const auto paths = write_files(document, options);
  if (!paths.ok()) return refuse(kReportCommand, paths.error());
  if (as_json) {
    json all{{"files", paths.value()}, {"lease_ms", options.lease_ms}};
    for (const Assessment& clock : clocks) all["clocks"].push_back(clock_json(clock));
    print_json(all);
    return 0;
  }
  for (const Document::Finding& finding : document.findings) {
    std::printf("%s\n  %s.\n  %s\n", printable(finding.clock).c_str(),
                finding.verdict.headline.c_str(), joined(finding.verdict.reasons, "\n  ").c_str());
  }
  std::printf("wrote %s\n", printable(joined(paths.value(), " and ")).c_str());
  return 0;
}

}  // namespace

int report_command(const ReportOptions& options, const Settings& settings) {
  if (!options.files.empty()) return report(read_files(options), options, settings.json);
  Result<std::string> recording = fetch_clock_recording(settings);
  if (!recording.ok()) {
    tell(kReportCommand, "no file is named (- is the standard input), so the node was asked: " +
                             recording.error().message);
    return kExitUnreachable;
  }
  SeriesOptions series = options.series;
  series.file = "live node";
  return report(ClockFile(series, std::move(*recording)).read(), options, settings.json);
}

}  // namespace driftlock::cli
