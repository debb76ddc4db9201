#include "src/node/admin/etcd_answers.hpp"

#include "src/node/admin/cluster_problems.hpp"

namespace driftlock {

void judge_etcd_members(const ClusterReport& report, Problems& problems) {
  const EtcdMembers& members = report.etcd_members;
  std::string text;
  for (const EtcdMember& member : members) {
    if (!member.is_silent && !member.is_learner) continue;
    text += (text.empty() ? "etcd's member " : "; ") + member.name +
            (member.name.empty() ? "at " : " at ") + member.peer_url +
            (member.is_silent ? " does not answer" : " has no vote yet") +
            why_not_joined(member, members);
  }
  // With so few members, the next restart would cost etcd its majority.
  const bool is_fragile = text.empty() && !members.empty() && members.size() < 3;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    const std::string name = OwnEtcd::name_of(node.record.id);
    if (is_fragile && node.alive && std::ranges::count(members, name, &EtcdMember::name) == 0)
      text += (text.empty() ? "etcd's member " : "; ") + name + " has not joined";
  }
  if (text.empty()) return;
  problems.push_back({"etcd_member", Problem::Weight::kWarning, text,
                      "stop no other machine; see `systemctl status driftlock-etcd` on that "
                      "machine, or replace or remove its node"});
}

bool has_asked_etcd_members(const Options& options, const ClusterReport& report) {
  return !OwnEtcd(options.cluster).is_used() ||
         (!report.etcd_members.empty() &&
          std::ranges::all_of(report.etcd_members, &EtcdMember::was_asked));
}

void judge_etcd_certificate(const Options& options, Problems& problems) {
  const std::optional<OwnEtcd::Expiry> expiry = OwnEtcd(options.cluster).expiry();
  if (!expiry || !expiry->is_near) return;
  problems.push_back({"etcd_certificate",
                      expiry->has_passed ? Problem::Weight::kStopsLocks : Problem::Weight::kWarning,
                      expiry->text, expiry->remedy});
}

Result<admin::NodeFiles> with_etcd_files(const NodeView& view, admin::NodeFiles files) {
  const Result<std::string> authority = OwnEtcd(view.options.cluster).read_authority();
  if (!authority.ok()) return authority.error();
  if (authority->empty()) return files;
  files.etcd_authority = authority.value();
  std::string endpoints;
  for (const std::string& url : voter_urls(view.cluster.report().etcd_members))
    endpoints += (endpoints.empty() ? "" : ",") + url;
  if (!endpoints.empty()) files.options["cluster.etcd_endpoints"] = endpoints;
  return files;
}

// etcd stalls for seconds if it removes a member whose machine has just died: it waits for its
// connections to that member. The other nodes serve through such a stall only once they no longer
// need the dead node's promises, which is one renewal after the end of its standing.
Nanoseconds wait_before_removal(const ClusterReport& report, const ClockReading& now,
                                std::int64_t node_id) {
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id != node_id || node.alive || report.etcd_members.empty()) continue;
    const Nanoseconds left_ns = saturating_add(node.record.stands_until(), -now.tai.earliest);
    const bool is_ahead = left_ns > node.record.grace_ns + kOwnershipMaxNs;
    if (report.serving && !is_ahead) return std::max<Nanoseconds>(0, left_ns + kSecond);
  }
  return 0;
}

// The member may be left from a removal that etcd refused, or from a node that never started.
void remove_etcd_member(const NodeView& view, std::int64_t node_id,
                        Result<admin::Removing>& answer) {
  if (!answer.ok() && answer.error().code != ErrorCode::kNoSuchNode) return;
  EtcdMembers members = view.cluster.report().etcd_members;
  auto found = std::ranges::find(members, OwnEtcd::name_of(node_id), &EtcdMember::name);
  if (found == members.end() && answer.ok())
    found = std::ranges::find(members, "", &EtcdMember::name);
  if (found == members.end()) return;
  const EtcdMember member = *found;
  std::erase_if(members,
                [&](const EtcdMember& each) { return each.is_silent || each.id == member.id; });
  EtcdMembership etcd{OwnEtcd(view.options.cluster)};
  Result<EtcdMembers> left = etcd.list(voter_urls(members));
  if (left.ok() && std::ranges::count(left.value(), member.id, &EtcdMember::id) != 0)
    left = etcd.remove(member);
  answer = admin::Removing{{}, node_id};
  if (!left.ok()) {
    answer->etcd_keeps_member = true;
    answer->warning =
        "etcd still has the node's member, so repeat the command: " + left.error().message;
  } else if (left->size() < 3) {
    answer->warning = "etcd has fewer than three members now, and stops if one of them fails";
  }
}

}  // namespace driftlock
