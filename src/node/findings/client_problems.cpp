#include "src/node/findings/client_problems.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kHungHoldersNamed = 8;

// A job of some minutes that others wait for is no problem, unless it is usually much quicker.
bool seems_stuck(const ClientFinding& finding) {
  constexpr Nanoseconds kLongHoldNs = 300 * kSecond;
  if (finding.cause != "long_wait") return finding.kind == ClientFinding::Kind::kSuspect;
  return finding.predicted_ns > 0 ? finding.for_ns / 10 >= finding.predicted_ns
                                  : finding.for_ns >= kLongHoldNs;
}

std::uint64_t serving_lcores(const NodeView& view) {
  std::uint64_t lcores = 0;
  for (const ClusterReport::NodeLine& node : view.cluster.report().nodes) {
    if (node.slots != 0) lcores += node.record.shards;
  }
  return lcores;
}

}  // namespace

Problems judge_clients(const NodeView& view) {
  Problems problems;
  std::vector<std::string> hung;
  for (const ClientFinding& finding : view.predictor.report().findings) {
    if (seems_stuck(finding) && finding.waiters != 0 && hung.size() < kHungHoldersNamed)
      hung.push_back(finding.sentence());
  }
  if (!hung.empty()) {
    problems.push_back({"holder_hangs", Problem::Weight::kWarning,
                        "clients wait for a holder that seems to hang or to fail",
                        "check that program; `driftlock clients` has more", 0, std::move(hung)});
  }
  if (std::vector<std::string> refused = view.refused.describe(view.names); !refused.empty()) {
    problems.push_back({"client_refused", Problem::Weight::kWarning,
                        "a client was refused for its key in the last five minutes",
                        "give that program its current key, or stop it if its key is revoked", 0,
                        std::move(refused)});
  }
  return problems;
}

std::vector<admin::Quota> quota_answers(const NodeView& view) {
  std::vector<admin::Quota> answers;
  const std::uint64_t lcores = serving_lcores(view);
  const auto add = [&](const std::string& whose, const auto& quotas) {
    for (const auto& [name, each] :
         {std::pair("locks_max", quotas.locks_max), std::pair("sessions_max", quotas.sessions_max),
          std::pair("acquires_per_second_max", quotas.acquires_per_second_max)}) {
      if (each == 0 || lcores < 2) continue;
      answers.push_back({whose, name, each, each * lcores});
    }
  };
  const std::shared_ptr<const Tenants> tenants = view.settings.tenants();
  for (const NamespaceOptions& space : tenants->namespace_options(view.options)) {
    const std::string name = tenants->name_of_namespace(space.id);
    add("namespace " + (name.empty() ? std::to_string(space.id) : name), space);
  }
  for (const auto& [id, key] : tenants->keys) {
    if (!key.is_revoked) add("key " + view.names.of(id), key.client.quotas);
  }
  return answers;
}

}  // namespace driftlock
