// `driftlock report`: a script tells the agent of its progress, or of a resource of its own.
#include <charconv>
#include <cstdlib>

#include "hw/client/program_reports.hpp"
#include "src/base/printable.hpp"
#include "src/command/commands.hpp"

namespace driftlock::cli {
namespace {

struct ReportSettings : Settings {
  std::vector<std::string> words;
  Nanoseconds within_ns = 0;
};

Result<double> parse_amount(const std::string& word) {
  double number = 0.0;
  const char* const end = word.data() + word.size();
  const auto [stop, error] = std::from_chars(word.data(), end, number);
  if (error == std::errc() && stop == end) return number;
  return Error{"\"" + printable(word) + "\" is not a number: write it without a unit, as 812.5"};
}

Result<ProgramReport> parse_report(const std::vector<std::string>& words, Nanoseconds within_ns) {
  if (words.size() == 1 && words[0] == "progress") return ProgramReport::of_progress(within_ns);
  if (words.size() != 3 || words[0] == "progress" || within_ns != 0) {
    return Error{
        "use `driftlock report progress [--within TIME]` or `driftlock report NAME USED LIMIT`"};
  }
  const Result<double> used = parse_amount(words[1]);
  const Result<double> limit = parse_amount(words[2]);
  if (!used.ok()) return used.error();
  if (!limit.ok()) return limit.error();
  return ProgramReport::of_usage(words[0], used.value(), limit.value());
}

}  // namespace

int report_command(const ReportSettings& settings, const Report& report) {
  const Result<ProgramReport> parsed = parse_report(settings.words, settings.within_ns);
  if (!parsed.ok()) return report.fail(kExitUsage, "usage", parsed.error().message);
  const Result<ProgramReport::Answer> answer =
      deliver_report(parsed.value(), std::min(settings.timeout_ns, kSecond));
  if (answer.ok() && answer.value() == ProgramReport::Answer::kTaken) return kExitOk;
  if (answer.ok() && answer.value() == ProgramReport::Answer::kTooManyResources) {
    return report.fail(
        kExitUsage, "usage",
        "a program may report " + std::to_string(kOwnResources) + " resources at most");
  }
  // An agent that is down or has just restarted must not end a job that runs under `set -e`.
  const bool is_in_job = std::getenv("DRIFTLOCK_TOKEN") != nullptr;
  if (!answer.ok())
    return report.fail(is_in_job ? kExitOk : kExitUnreachable, "no_agent", answer.error().message);
  return report.fail(is_in_job ? kExitOk : kExitUsage, "not_watched",
                     is_in_job
                         ? "the agent does not watch this job yet, or cannot see its processes"
                         : "`driftlock report` works only within a command of `driftlock "
                           "run` or `lead`, or below a program that has a client");
}

void add_report_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "report", "within a command of `run` or `lead`: tell the agent of progress or a resource");
  auto& own = line.runs_with(report_command);
  line.option("what", own.words, "progress; or NAME USED LIMIT").required();
  line.duration("--within", own.within_ns,
                "progress: the next report is due within this time [learned from earlier reports]");
  line.suggest({"progress"});
}

}  // namespace driftlock::cli
