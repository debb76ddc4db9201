// driftlock-eval warnings: replays a node's `predict.recording` through the node's own predictor,
// and tells for each threshold the false alarms and how long before their failure clients were
// named.
//
// A false alarm is each time that a session becomes suspect before its fault began, or without one.
// A failure is the last datagram of its session; if the fault is `sudden`, its beginning.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>

#include "src/predict/predictor.hpp"
#include "tools/eval/commands.hpp"

namespace driftlock::eval {
namespace {

using nlohmann::ordered_json;

struct WarningOptions {
  std::string recording;
  std::string faults;
  std::string detector = "trend";
  std::vector<std::string> features;
};

[[noreturn]] void refuse_replay(const std::string& message) {
  std::fprintf(stderr, "%s\n", message.c_str());
  throw CLI::RuntimeError(1);
}

// ln of predict.alarm_one_in. The first is the node's default.
std::vector<float> thresholds() {
  std::vector<float> all{static_cast<float>(-std::log(PredictorOptions{}.alarm_rate))};
  for (int step = 0; step < 48; ++step) {
    all.push_back(2.0F * std::exp2(static_cast<float>(step) / 10.0F));
  }
  return all;
}

struct Fault {
  std::string kind;
  bool sudden = false;
  Nanoseconds began_ns = 0;
  Nanoseconds heard_ns = 0;
  std::vector<Nanoseconds> named_ns;  // by threshold
};
using Faults = std::map<std::uint64_t, Fault>;

Faults read_faults(const std::string& path) {
  Faults faults;
  if (path.empty()) return faults;
  std::ifstream file(path);
  std::size_t number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    if (line.find_first_not_of(" \t\r") == std::string::npos || line.front() == '#') continue;
    std::istringstream words(line);
    std::uint64_t session = 0;
    std::string course;
    Fault fault;
    words >> session >> fault.began_ns >> fault.kind >> course;
    if (!words || (course != "sudden" && course != "gradual")) {
      refuse_replay(path + ":" + std::to_string(number) +
                    ": a line is SESSION TAI_NS KIND sudden|gradual");
    }
    fault.sudden = course == "sudden";
    fault.named_ns.assign(thresholds().size(), kNever);
    faults[session] = fault;
  }
  return faults;
}

class WarningTally {
 public:
  explicit WarningTally(Faults faults) : faults_(std::move(faults)) {}

  void add(const ClientSample& sample, const ClientScore& score, Nanoseconds step_ns) {
    const auto found = faults_.find(sample.session_id);
    Fault* fault = found == faults_.end() ? nullptr : &found->second;
    if (fault != nullptr) fault->heard_ns = sample.at_ns - sample.silent_ms * kMillisecond;
    const bool faulty = fault != nullptr && sample.at_ns >= fault->began_ns;
    if (!faulty) healthy_ns_ += step_ns;
    Alarms& alarms = alarms_[sample.session_id];
    count_reports(sample, score, faulty ? fault : nullptr, alarms);
    // Silence and forecasts have no threshold.
    const bool silent = score.suspect && (score.cause == Feature::kSilence ||
                                          (score.warning && score.warning->is_suspect));
    for (std::size_t i = 0; i < thresholds_.size(); ++i) {
      const bool before = alarms.by_trend[i] || alarms.silent;
      alarms.by_trend[i] = is_alarming(score.strangeness, thresholds_[i], alarms.by_trend[i]);
      if (!alarms.by_trend[i] && !silent) continue;
      if (faulty) {
        fault->named_ns[i] = std::min(fault->named_ns[i], sample.at_ns);
      } else if (!before) {
        ++false_alarms_[i][to_string(score.cause)];
      }
    }
    alarms.silent = silent;
  }

  [[nodiscard]] ordered_json result(std::size_t threshold) const {
    const double days = static_cast<double>(healthy_ns_) / 86'400e9;
    double count = 0.0;
    for (const auto& [cause, alarms] : false_alarms_[threshold]) count += alarms;
    return {{"alarm_one_in", std::round(std::exp(static_cast<double>(thresholds_[threshold])))},
            {"default", threshold == 0},
            {"client_days", days},
            {"false_alarms_per_client_day", days > 0.0 ? count / days : 0.0},
            {"false_alarms", false_alarms_[threshold]},
            {"reported", threshold == 0 ? ordered_json(reported_) : ordered_json()},
            {"alerted", threshold == 0 ? ordered_json(alerted_) : ordered_json()},
            {"kinds", kinds(threshold)}};
  }

 private:
  struct Alarms {
    std::bitset<64> by_trend;  // by threshold
    bool silent = false;
    Nanoseconds suspect_from_ns = kNever;
  };

  // The reports at the default threshold. `fault` is null until the fault has begun.
  void count_reports(const ClientSample& sample, const ClientScore& score, const Fault* fault,
                     Alarms& alarms) {
    constexpr Nanoseconds kAlertAfterNs =
        15 * kSecond;  // `for` of the alert DriftlockClientSuspect
    alarms.suspect_from_ns =
        score.suspect ? std::min(alarms.suspect_from_ns, sample.at_ns) : kNever;
    const std::string kind = fault != nullptr ? fault->kind : "healthy";
    if (score.is_noted()) reported_[kind].insert(sample.session_id);
    if (score.suspect && sample.at_ns - alarms.suspect_from_ns >= kAlertAfterNs)
      alerted_[kind].insert(sample.session_id);
  }

  // Warnings are negative if they came after the failure; null: there was none.
  [[nodiscard]] ordered_json kinds(std::size_t threshold) const {
    ordered_json all = ordered_json::object();
    for (const auto& [session, fault] : faults_) {
      if (fault.heard_ns == 0) continue;
      const Nanoseconds failed_ns = fault.sudden ? fault.began_ns : fault.heard_ns;
      const Nanoseconds named_ns = fault.named_ns[threshold];
      ordered_json& kind = all[fault.kind];
      kind["fault_s"].push_back(static_cast<double>(failed_ns - fault.began_ns) / 1e9);
      kind["warning_s"].push_back(
          named_ns == kNever ? ordered_json()
                             : ordered_json(static_cast<double>(failed_ns - named_ns) / 1e9));
    }
    return all;
  }

  const std::vector<float> thresholds_ = thresholds();
  Faults faults_;
  std::unordered_map<std::uint64_t, Alarms> alarms_;
  std::vector<std::map<std::string, unsigned>> false_alarms_{thresholds_.size()};
  std::map<std::string, std::set<std::uint64_t>> reported_;  // sessions, by the kind of fault
  std::map<std::string, std::set<std::uint64_t>> alerted_;
  Nanoseconds healthy_ns_ = 0;
};

PredictorOptions predictor_options(const WarningOptions& options) {
  PredictorOptions chosen;
  if (options.detector == "trend") chosen.detector = Detector::kTrend;
  if (options.detector == "forest") chosen.detector = Detector::kForest;
  if (options.detector == "svm") chosen.detector = Detector::kSvm;
  if (options.features.empty()) return chosen;
  for (std::size_t i = 0; i < kFeatures; ++i) {
    chosen.features[i] =
        std::ranges::count(options.features, to_string(static_cast<Feature>(i))) != 0;
  }
  if (chosen.detector != Detector::kTrend)
    chosen.features.set(static_cast<std::size_t>(Feature::kPeers));
  return chosen;
}

// Of a process, version 2 of the recording has only the share of its memory limit.
void add_usage(ClientSample& sample, Nanoseconds first_ns) {
  if (sample.host.state == HostSigns::kUnknown) return;
  auto& usage = sample.run.usage.kernel;
  usage.process = 1;
  usage.set_age(static_cast<double>(sample.at_ns - first_ns) / kSecond + 1.0);
  if (sample.host.memory != 0)
    usage[Resource::kMemory] = {static_cast<float>(sample.host.memory) / HostSigns::kWhole, 1.0F};
}

void replay(const WarningOptions& options) {
  std::ifstream file(options.recording, std::ios::binary);
  std::array<char, kSamplesMagic.size()> magic{};
  if (!file.read(magic.data(), magic.size()) ||
      (magic != kSamplesMagic && magic != kSamplesMagic3 && magic != kSamplesMagic2 &&
       magic != kSamplesMagic1)) {
    refuse_replay(options.recording + ": not a file that predict.recording has written");
  }
  std::streamsize bytes = sizeof(ClientSample);
  if (magic == kSamplesMagic3) bytes = offsetof(ClientSample, node_us);
  if (magic == kSamplesMagic2) bytes = offsetof(ClientSample, run);
  if (magic == kSamplesMagic1) bytes = offsetof(ClientSample, host);
  Predictor predictor({}, predictor_options(options));
  WarningTally tally(read_faults(options.faults));
  std::vector<ClientSample> step;
  std::map<std::uint64_t, Nanoseconds> first_ns;  // by session
  Nanoseconds before_ns = 0;
  for (bool more = true; more;) {
    ClientSample sample;
    more = static_cast<bool>(file.read(reinterpret_cast<char*>(&sample), bytes));
    if (magic == kSamplesMagic2)
      add_usage(sample, first_ns.try_emplace(sample.session_id, sample.at_ns).first->second);
    if (!step.empty() && (!more || sample.at_ns != step.front().at_ns)) {
      predictor.judge(step);
      const Nanoseconds at_ns = step.front().at_ns;
      // A gap longer than any interval means that there were no sessions.
      const bool gap = before_ns == 0 || at_ns < before_ns || at_ns - before_ns > 61 * kSecond;
      for (std::size_t i = 0; i < step.size(); ++i) {
        if (step[i].conduct.asked_to_step_down != 0) predictor.note_step_down(step[i].session_id);
        tally.add(step[i], predictor.scores()[i], gap ? 0 : at_ns - before_ns);
      }
      before_ns = at_ns;
      step.clear();
    }
    step.push_back(sample);
  }
  for (std::size_t i = 0; i < thresholds().size(); ++i) std::puts(tally.result(i).dump().c_str());
}

}  // namespace

void add_warnings(CLI::App& app) {
  auto options = std::make_shared<WarningOptions>();
  auto* command = app.add_subcommand(
      "warnings", "false alarms and warning times in a node's recording, a JSON line a threshold");
  command->add_option("recording", options->recording, "of predict.recording")
      ->required()
      ->check(CLI::ExistingFile);
  command->add_option("--faults", options->faults, "lines of SESSION TAI_NS KIND sudden|gradual")
      ->check(CLI::ExistingFile);
  command->add_option("--detector", options->detector)
      ->check(CLI::IsMember({"auto", "trend", "forest", "svm"}))
      ->capture_default_str();
  std::vector<std::string> names;
  names.reserve(kFeatures);
  for (std::size_t i = 0; i < kFeatures; ++i)
    names.emplace_back(to_string(static_cast<Feature>(i)));
  command->add_option("--features", options->features, "instead of all")
      ->delimiter(',')
      ->check(CLI::IsMember(names));
  command->callback([options] { replay(*options); });
}

}  // namespace driftlock::eval
