#include "src/node/findings/finding_words.hpp"

#include <algorithm>
#include <cmath>

#include "src/base/formatted.hpp"
#include "src/base/printable.hpp"

namespace driftlock {
namespace {

std::string amount(Feature feature, float value) {
  const auto number = static_cast<double>(value);
  switch (feature) {
    case Feature::kPace:
      return formatted("{:.0f}", std::exp2(number) - 1.0);
    case Feature::kRepeats:
    case Feature::kPressure:
    case Feature::kProbeUnanswered:
      return formatted("{:.0f}%", 100.0 * number);
    default:
      return duration_words(static_cast<Nanoseconds>(std::exp2(number)));
  }
}

std::string percent_of_whole(std::uint16_t share) {
  const double percent = 100.0 * share / HostSigns::kWhole;
  return percent < 10.0 ? formatted("{:.2g}%", percent) : formatted("{:.0f}%", percent);
}

const char* if_stopped(const HostSigns& host) {
  if (host.state == HostSigns::kFrozen) return " (its control group is frozen)";
  return host.state == HostSigns::kStopped ? " (its process is stopped)" : "";
}

std::string bytes_words(double bytes) {
  constexpr double kMebibyte = 1 << 20;
  return bytes < 10'000 * kMebibyte ? formatted("{:.0f} MiB", bytes / kMebibyte)
                                    : formatted("{:.0f} GiB", bytes / kMebibyte / 1024);
}

// Rounded outwards, so that the words contain the interval.
std::string interval_words(const Forecast& forecast) {
  constexpr std::array<std::pair<double, const char*>, 3> kUnits{
      {{86'400.0, " days"}, {3600.0, " hours"}, {60.0, " minutes"}}};
  std::pair unit(1.0, " s");
  const auto* const fitting = std::ranges::find_if(
      kUnits, [&](const auto& each) { return forecast.earliest_s >= 3.0 * each.first; });
  if (fitting != kUnits.end()) unit = *fitting;
  return formatted("{:.0f} to ", std::floor(forecast.earliest_s / unit.first)) +
         formatted("{:.0f}", std::ceil(forecast.latest_s / unit.first)) + unit.second;
}

std::string use_words(const Warning& warning) {
  const Amount& use = warning.amount;
  if (warning.cause == Feature::kDescriptors || warning.cause == Feature::kThreads)
    return formatted("{:.0f} of ", use.used) + formatted("{:.0f}", use.limit);
  if (warning.cause == Feature::kReported)
    return formatted("{:.7g} of ", use.used) + formatted("{:.7g}", use.limit);
  std::string share = formatted("{:.1f}%", std::floor(1000.0 * use.share()) / 10.0);
  return share + " of " + bytes_words(use.limit);
}

std::string trait_words(Trait trait, float value) {
  const double number = in_units(trait, value);
  switch (trait) {
    case Trait::kMemory:
      return bytes_words(number);
    case Trait::kMemoryGrowth:
    case Trait::kDescriptorGrowth:
      return formatted("{:+.0f}% a minute", 100.0 * number);
    case Trait::kDescriptors:
    case Trait::kThreads:
    case Trait::kFaults:
      return formatted("{:.0f}", number);
    case Trait::kProcessor:
    case Trait::kStall:
      return formatted("{:.0f}%", 100.0 * number);
    case Trait::kPace:
      return formatted("{:.1f}", number);
    default:
      return duration_words(static_cast<Nanoseconds>(std::min(number, 1e18)));
  }
}

}  // namespace

std::string duration_words(Nanoseconds duration_ns) {
  const auto ms = static_cast<double>(duration_ns) / 1e6;
  if (ms < 1000.0) return ms < 10.0 ? formatted("{:.2g} ms", ms) : formatted("{:.0f} ms", ms);
  return formatted("{:.{}f} s", ms / 1e3, ms < 10'000.0 ? 1 : 0);
}

std::string resource_name(const Warning& warning) {
  constexpr std::array<const char*, kKernelResources> kNames{"memory",
                                                             "its parent group's memory",
                                                             "its host's memory",
                                                             "address space",
                                                             "descriptors",
                                                             "threads",
                                                             "disk space"};
  return warning.resource < kKernelResources ? kNames[warning.resource]
                                             : printable(warning.name.view());
}

std::string forecast_words(const Warning& warning) {
  const Forecast forecast = warning.forecast.value_or(Forecast{});
  const std::string in_use = use_words(warning) + " in use";
  if (forecast.latest_s == 0.0F) return "has run out of " + resource_name(warning) + "; " + in_use;
  return "runs out of " + resource_name(warning) + " in " + interval_words(forecast) +
         formatted(" ({:.0f}%); ", 100.0 * Forecast::kConfidence) + in_use +
         formatted(", a failure is {:.0f}% likely", std::floor(100.0 * forecast.probability));
}

std::string difference_words(const Difference& difference) {
  constexpr std::array<const char*, kTraits> kNames{"memory",
                                                    "growth of memory",
                                                    "descriptors",
                                                    "growth of descriptors",
                                                    "threads",
                                                    "page faults a second",
                                                    "processor time",
                                                    "processor time for each operation",
                                                    "time stalled",
                                                    "length of holds",
                                                    "operations between two scorings",
                                                    "pauses",
                                                    "latency"};
  return std::string("differs from its peers in ") +
         kNames[static_cast<std::size_t>(difference.trait)] + ": " +
         trait_words(difference.trait, difference.value) + " against " +
         trait_words(difference.trait, difference.usual);
}

std::string failure_words(ClientScore score) {
  score.cause = score.warning.value().cause;
  return cause_words(score, static_cast<Nanoseconds>(score.warning->lasted_s) * kSecond);
}

std::string cause_words(const ClientScore& score, Nanoseconds for_ns) {
  if (score.cause == Feature::kSilence)
    return "silent for " + duration_words(for_ns) + if_stopped(score.host);
  if (score.cause == Feature::kProgress)
    return "has reported no progress for " + duration_words(for_ns);
  if (score.cause == Feature::kPeers)
    return score.difference ? difference_words(*score.difference) : "differs from its peers";
  if (score.warning && score.warning->forecast && score.cause == score.warning->cause)
    return forecast_words(*score.warning);
  if (score.cause == Feature::kStopped)
    return "has been stopped for much of the last " + duration_words(for_ns) +
           if_stopped(score.host);
  if (score.cause == Feature::kThrottled) {
    if (score.host.processor_limit == 0) return "was throttled, and has no quota now";
    return "is throttled to " + percent_of_whole(score.host.processor_limit) +
           " of a processor, since " + duration_words(for_ns) + " ago";
  }
  struct Words {
    const char* before;
    const char* after;
  };
  constexpr std::array<Words, kTrendFeatures> kWords{
      {{"", ""},
       {"pauses for ", ""},
       {"keeps locks for ", ""},
       {"sends ", " operations between two scorings"},
       {"repeats ", " of its requests"},
       {"gets answers after ", ""},
       {"gets no answer to ", " of its requests"},
       {"", ""},
       {"", ""},
       {"is stalled on memory for ", " of the time"},
       {"waits ", " for a processor"},
       {"", ""}}};
  const Words& words = kWords[static_cast<std::size_t>(score.cause)];
  return words.before + amount(score.cause, score.trend.recent) + words.after + " (usually up to " +
         amount(score.cause, score.trend.usual + score.trend.deviation) + "), since " +
         duration_words(for_ns) + " ago";
}

}  // namespace driftlock
