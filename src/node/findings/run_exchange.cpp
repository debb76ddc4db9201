#include "src/node/findings/run_exchange.hpp"

#include <cstring>

namespace driftlock {
namespace {

constexpr std::size_t kRunsPerAnswer = 1024;

// A question is this head, and an answer is this head and records. A node of an earlier version
// answers with an error that has no such head.
struct RunsHead {
  std::array<char, 8> magic{'d', 'l', 'r', 'u', 'n', 's', '1', '\n'};
  std::uint64_t last_change = 0;

  [[nodiscard]] std::string bytes() const {
    return {reinterpret_cast<const char*>(this), sizeof(*this)};
  }
  [[nodiscard]] static std::optional<RunsHead> in(const std::string& bytes) {
    if (bytes.size() < sizeof(RunsHead)) return std::nullopt;
    const auto head = wire::load<RunsHead>(reinterpret_cast<const std::uint8_t*>(bytes.data()));
    return head.magic == RunsHead{}.magic ? std::optional(head) : std::nullopt;
  }
};

}  // namespace

std::string answer_runs(const PredictorThread& predictor, const std::string& question) {
  const RunMemory::Changes changes =
      predictor.runs_since(RunsHead::in(question).value_or(RunsHead{}).last_change, kRunsPerAnswer);
  std::string answer = RunsHead{.last_change = changes.last}.bytes();
  for (const RunRecord& each : changes.records)
    answer.append(reinterpret_cast<const char*>(&each), sizeof(each));
  return answer;
}

CopyJob copy_runs(PredictorThread& predictor, const ClusterThread& cluster) {
  struct Copied {
    std::uint64_t start = 0;  // of the other node: it numbers its changes anew at each start
    std::uint64_t last_change = 0;
    bool is_asked = false;
    cluster::CopyPace pace;
  };
  const auto all = std::make_shared<std::map<cluster::NodeId, Copied>>();
  const auto ask = [all, &cluster] {
    const ClusterReport report = cluster.report();
    std::vector<PeerDesk::Errand> errands;
    for (const ClusterReport::NodeLine& node : report.nodes) {
      Copied& copied = (*all)[node.record.id];
      const cluster::QuietPeriod& period = node.quiet_of(cluster::Copied::kRuns);
      if (node.record.id == report.self || !node.alive || copied.pace.is_complete(period) ||
          std::exchange(copied.is_asked, true))
        continue;
      copied.pace.asked(period);
      if (std::exchange(copied.start, node.record.start) != node.record.start)
        copied.last_change = 0;
      errands.push_back(
          {node.record.id, true, RunsHead{.last_change = copied.last_change}.bytes()});
    }
    return errands;
  };
  const auto take = [all, &predictor](cluster::NodeId node, const std::string& answer) {
    (*all)[node].is_asked = false;
    const std::optional<RunsHead> head = RunsHead::in(answer);
    if (!head) return;
    (*all)[node].last_change = head->last_change;
    (*all)[node].pace.answered(head->last_change);
    std::vector<RunRecord> records;
    for (std::size_t at = sizeof(RunsHead); at + sizeof(RunRecord) <= answer.size();
         at += sizeof(RunRecord)) {
      std::memcpy(&records.emplace_back(), &answer[at], sizeof(RunRecord));
    }
    predictor.remember_runs(records);
  };
  return {.topic = PeerTopic::kRuns, .turn = ask, .take = take};
}

}  // namespace driftlock
