#include "src/command/nic/verdict.hpp"

#include <algorithm>

#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using doctor::Finding;
using doctor::Level;

// A ping may be given the header of a neighbouring reply, and a stamp may meet a step of the PHC.
constexpr std::uint64_t kPingsForOneOdd = 20;
constexpr std::uint64_t kSentForOneRepeated = 100;

std::string latencies_text(const Latencies& times) {
  return formatted("median {}, 99% {}, at most {}", format_duration(times.median_ns),
                   format_duration(times.p99_ns), format_duration(times.max_ns));
}

Finding judge_queues(const NodeAccount& node) {
  const auto idle = std::ranges::find(node.datagrams, 0U);
  if (idle != node.datagrams.end()) {
    return {"queues", Level::kError,
            formatted("lcore {} has received nothing", idle - node.datagrams.begin()),
            "its locks are not served; a longer --duration gives it more chances"};
  }
  return {"queues", Level::kGood,
          formatted("clients at {} UDP ports are answered, by {}", kTrialClients,
                    counted(node.datagrams.size(), "lcore")),
          ""};
}

Finding judge_stamps(const PingFigures& pings, const NodeAccount& node) {
  constexpr const char* kName = "stamps";
  const std::uint64_t odd_max = pings.count / kPingsForOneOdd;
  if (node.stamp_source != to_string(StampSource::kHardware)) {
    return {kName, Level::kNote, "requests have " + node.stamp_source + " stamps, not the NIC's",
            "a request's wait in the NIC counts as delay of the network"};
  }
  if (pings.early_stamps > odd_max) {
    return {kName, Level::kError,
            formatted("the NIC's stamps of {} of {} requests precede their sending",
                      pings.early_stamps, pings.count),
            "the stamps do not agree with the clock that the node maps them by: check "
            "port.stamps_phc, or set port.stamps = \"off\""};
  }
  if (pings.nic_stamps + odd_max < pings.count) {
    return {kName, Level::kWarning,
            formatted("only {} of {} requests have a stamp that fits the NIC's clock",
                      pings.nic_stamps, pings.count),
            "the node stamps the others itself; check port.stamps_phc"};
  }
  return {kName, Level::kGood,
          formatted("{} of {} requests have a stamp of the NIC that lies within their round trip",
                    pings.nic_stamps - pings.early_stamps, pings.count),
          ""};
}

Finding describe_load(const LoadFigures& load) {
  return {
      "locks", Level::kGood,
      formatted("{}: {:.0f} pairs of acquire and release a second", counted(load.clients, "client"),
                static_cast<double>(load.pairs) / load.seconds),
      "acquire: " + latencies_text(load.acquire)};
}

Finding judge_losses(const TrialFigures& figures) {
  const std::string what =
      formatted("{} datagrams sent, {} requests repeated", figures.sent, figures.repeated);
  if (figures.repeated * kSentForOneRepeated <= figures.sent)
    return {"losses", Level::kGood, what, ""};
  return {"losses", Level::kWarning, what,
          "the path loses or delays datagrams, or a machine has no free processor"};
}

}  // namespace

doctor::Findings judge_trial(const TrialFigures& figures, const NodeAccount& node) {
  doctor::Findings findings{
      {"ping", Level::kGood, "round trip: " + latencies_text(figures.pings.round_trip),
       "in the node: " + latencies_text(figures.pings.in_node)},
      judge_queues(node),
      judge_stamps(figures.pings, node)};
  for (const LoadFigures& load : figures.loads) findings.push_back(describe_load(load));
  findings.push_back(judge_losses(figures));
  return findings;
}

}  // namespace driftlock::cli
