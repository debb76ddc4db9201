#include "src/node/findings/run_exchange.hpp"

#include <pthread.h>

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

RunExchange::RunExchange(PredictorThread& predictor, ClusterThread& cluster)
    : predictor_(predictor),
      cluster_(cluster),
      thread_([this](const std::stop_token& stopping) { run(stopping); }) {}

void RunExchange::run(const std::stop_token& stopping) {
  pthread_setname_np(pthread_self(), "runs");
  std::unique_lock lock(mutex_);
  while (!stopping.stop_requested()) {
    fetch();
    wake_.wait_for(lock, stopping, std::chrono::seconds(1), [] { return false; });
  }
}

void RunExchange::fetch() {
  const ClusterReport report = cluster_.report();
  std::vector<PeerDesk::Errand> errands;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || !node.alive) continue;
    Copied& copied = copied_[node.record.id];
    if (copied.start != node.record.start) copied = {node.record.start, 0};
    errands.push_back({node.record.id, true, RunsHead{.last_change = copied.last_change}.bytes()});
  }
  if (errands.empty()) return;
  for (const auto& [node, answer] : cluster_.desk().ask(PeerTopic::kRuns, errands)) {
    const std::optional<RunsHead> head = RunsHead::in(answer);
    if (!head) continue;
    copied_[node].last_change = head->last_change;
    std::vector<RunRecord> records;
    for (std::size_t at = sizeof(RunsHead); at + sizeof(RunRecord) <= answer.size();
         at += sizeof(RunRecord)) {
      std::memcpy(&records.emplace_back(), &answer[at], sizeof(RunRecord));
    }
    predictor_.remember_runs(records);
  }
}

}  // namespace driftlock
