// The cluster's coordinator, by the node's own client: its certificates, its user, its keys.
#include <unistd.h>

#include <sstream>
#include <utility>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/command/setup/etcd_release.hpp"
#include "src/node/etcd/etcd_coordinator.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kEtcdCheck = "etcd";

// Empty where etcd does it.
std::string try_request(EtcdCoordinator& etcd, const cluster::CoordinatorRequest& request) {
  etcd.begin(request);
  cluster::CoordinatorAnswer answer;
  while (!etcd.next(answer)) etcd.wait({}, kSecond);
  return answer.trouble;
}

// A write whose condition never holds takes the right, the room and a majority all the same.
std::string try_as_node(EtcdCoordinator& etcd, const std::string& prefix) {
  cluster::CoordinatorRequest request;
  request.then = {prefix + "nodes/"};
  if (std::string trouble = try_request(etcd, request); !trouble.empty()) return trouble;
  request.expected = {{prefix + "doctor", -1}};
  request.puts = {{prefix + "doctor", "never written", 0}};
  return try_request(etcd, request);
}

// HOST:PORT, or a URL of the node's configuration.
Finding check_endpoint(const Site& site, const std::string& endpoint) {
  Options::Cluster cluster = site.options.cluster;
  cluster.etcd_endpoints = endpoint;
  if (endpoint.find("://") == std::string::npos) {
    cluster.etcd_endpoints =
        "http://" + endpoint + (endpoint.find(':') == std::string::npos ? ":2379" : "");
  }
  cluster.etcd_compact = false;
  cluster.etcd_timeout_ms = std::max<std::int64_t>(cluster.etcd_timeout_ms, 2000);
  cluster.grace_ms = 0;  // no copies of a request
  Result<EtcdOptions> options = etcd_options(cluster);
  if (!options.ok())
    return {kEtcdCheck, Level::kError, options.error().message, "driftlockd does not start"};
  const std::string prefix = std::exchange(options->watch_prefix, "");
  const bool is_own = std::exchange(options->is_own, false);
  options->endpoints.resize(1);  // no other member may answer instead
  EtcdCoordinator etcd(*options);
  const std::string command = is_own
                                  ? "journalctl -u driftlock-etcd -n 50   # on that machine"
                                  : "etcdctl --endpoints=" + quoted(endpoint) + " endpoint status";
  if (const std::string trouble = try_as_node(etcd, prefix); !trouble.empty()) {
    const bool learner = trouble.find("for learner") != std::string::npos;
    return {kEtcdCheck,
            learner ? Level::kWarning : Level::kError,
            endpoint + " does not answer the node, or refuses it",
            trouble,
            {command}};
  }
  while (!etcd.has_measured()) etcd.wait({}, kSecond);
  if (!etcd.warning().empty())
    return {kEtcdCheck, Level::kWarning, endpoint + " is nearly full", etcd.warning(), {command}};
  if (site.options.cluster.etcd_compact) {
    etcd.try_compaction();
    while (!etcd.has_tried_compaction()) etcd.wait({}, kSecond);
    if (!etcd.warning().empty())
      return {kEtcdCheck, Level::kWarning, endpoint + " does not let the node compact",
              etcd.warning()};
  }
  return {kEtcdCheck, Level::kGood, endpoint + " is healthy, and lets the node write by gRPC", ""};
}

Findings check_etcd_release(const std::string& needed) {
  const std::string installed = cli::installed_etcd_release();
  if (!cli::is_older_release(installed, needed)) return {};
  return {{kEtcdCheck,
           Level::kError,
           "this machine has etcd " + installed + ", but the cluster runs etcd " + needed,
           "an older etcd cannot join, so this node's member does not start",
           {"# install etcd " + needed + " on this machine", "systemctl restart driftlock-etcd"}}};
}

// The configuration may name members that have been replaced since.
Findings check_own_etcd(const Site& site) {
  const OwnEtcd etcd(site.options.cluster);
  if (access(site.options.cluster.etcd_authority_file.c_str(), R_OK) != 0 && errno == EACCES)
    return {{kEtcdCheck, Level::kNote, "etcd is not checked",
             "only root and the node may read its certificate"}};
  const std::vector<std::string> mend{"systemctl enable --now driftlock-etcd   # on each node",
                                      "journalctl -u driftlock-etcd -n 50"};
  const Result<EtcdOptions> options = etcd_options(site.options.cluster);
  std::optional<EtcdMembership> membership;
  const Result<EtcdMembers> members =
      options.ok() ? membership.emplace(etcd).list(options->endpoints) : options.error();
  if (!members.ok())
    return {{kEtcdCheck, Level::kError, "the node cannot reach the cluster's own etcd",
             members.error().message, mend}};
  Findings findings;
  if (membership &&
      std::ranges::count(members.value(), etcd.peer_url(), &EtcdMember::peer_url) != 0)
    findings = check_etcd_release(membership->cluster_release());
  for (const EtcdMember& member : members.value()) {
    findings.push_back(member.client_url.empty()
                           ? Finding{kEtcdCheck, Level::kWarning,
                                     "the member at " + member.peer_url + " has never started",
                                     "etcd survives fewer failures", mend}
                           : check_endpoint(site, member.client_url));
  }
  if (members->size() < 3)
    findings.push_back({kEtcdCheck, Level::kNote, "etcd has fewer than three members",
                        "etcd stops if one of them fails"});
  return findings;
}

Findings check_certificate(const Site& site) {
  const std::optional<OwnEtcd::Expiry> expiry = OwnEtcd(site.options.cluster).expiry();
  if (!expiry) return {};
  if (!expiry->is_near) return {{kEtcdCheck, Level::kGood, expiry->text, ""}};
  return {{kEtcdCheck,
           expiry->has_passed ? Level::kError : Level::kWarning,
           expiry->text,
           "etcd refuses a certificate that has expired",
           {expiry->remedy}}};
}

}  // namespace

Findings check_etcd(const Site& site) {
  const Options::Cluster& cluster = site.options.cluster;
  std::string endpoints = site.etcd;
  if (endpoints.empty() && cluster.coordinator == "etcd") endpoints = cluster.etcd_endpoints;
  if (endpoints.empty()) {
    return {{kEtcdCheck,
             Level::kNote,
             "no etcd is named: --etcd HOST:PORT has it checked",
             "one node alone needs none",
             {}}};
  }
  Findings findings = check_certificate(site);
  if (site.etcd.empty() && OwnEtcd(cluster).is_used()) {
    std::ranges::move(check_own_etcd(site), std::back_inserter(findings));
    return findings;
  }
  std::istringstream list(endpoints);
  for (std::string endpoint; std::getline(list, endpoint, ',');) {
    findings.push_back(check_endpoint(site, endpoint));
  }
  return findings;
}

}  // namespace driftlock::doctor
