// The members of the cluster's own etcd, by its JSON gateway. A new member joins as a learner,
// which has no vote. So a member that never starts cannot cost etcd its majority.
#pragma once

#include <algorithm>
#include <chrono>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "src/node/etcd/own_etcd.hpp"

namespace driftlock {

// The time limit of any call but a transaction, given cluster.etcd_timeout_ms. Such a call has no
// copies, and may need a TLS handshake or the slow hash of a password.
[[nodiscard]] constexpr Nanoseconds slow_call_ns(Nanoseconds timeout_ns) {
  return std::max(timeout_ns, 2 * kSecond);
}

struct EtcdMember {
  std::string id;
  std::string name;  // empty: a learner that has never started
  std::string peer_url;
  std::string client_url;  // empty: the member has never started
  bool is_learner = false;
  // Only EtcdMemberWatch sets these.
  bool is_silent = false;
  bool was_asked = false;         // false: the first answer is still awaited
  std::string cluster_release{};  // as this member tells it: "3.5"
};
using EtcdMembers = std::vector<EtcdMember>;

// The client URLs of the members that have a vote.
[[nodiscard]] std::vector<std::string> voter_urls(const EtcdMembers& members);

// For a member that has never started: the release that it needs, as a clause that begins with
// a comma. Otherwise empty.
[[nodiscard]] std::string why_not_joined(const EtcdMember& member, const EtcdMembers& members);

// Lists and changes the members. Every call blocks. Requires HttpClient::is_installed().
class EtcdMembership {
 public:
  explicit EtcdMembership(const OwnEtcd& etcd)
      : http_(etcd.tls()), limit_ns_(slow_call_ns(etcd.timeout_ns())) {}

  // Asks the endpoints in turn. The changes below go to the endpoint that has answered.
  [[nodiscard]] Result<EtcdMembers> list(const std::vector<std::string>& endpoints);
  [[nodiscard]] bool answers(const EtcdMember& member);
  // The oldest release that can join: "3.5". Empty if etcd does not tell. Requires list().
  [[nodiscard]] std::string cluster_release();
  // Both return the members after the change.
  [[nodiscard]] Result<EtcdMembers> add_learner(const std::string& peer_url);
  [[nodiscard]] Result<EtcdMembers> remove(const EtcdMember& member);
  // Drops etcd's history, shrinks each member's file in turn, and ends the alarm for a full etcd.
  // Requires list().
  [[nodiscard]] Status free_space(const EtcdMembers& members);

 private:
  [[nodiscard]] HttpResponse await(HttpCall call);
  [[nodiscard]] Result<nlohmann::json> ask(const std::string& url, const nlohmann::json& request);

  HttpClient http_;
  Nanoseconds limit_ns_;
  std::string endpoint_;
};

// Follows the members without blocking, and gives a learner its vote once it has caught up.
class EtcdMemberWatch {
 public:
  explicit EtcdMemberWatch(Nanoseconds timeout_ns) : limit_ns_(slow_call_ns(timeout_ns)) {}

  // `endpoint` has just answered a transaction, so its list is current.
  void turn(HttpClient& http, const std::string& endpoint);
  [[nodiscard]] const EtcdMembers& members() const { return members_; }

 private:
  void take_list(HttpClient& http, const std::string& endpoint, EtcdMembers listed);
  void start(HttpClient& http, HttpCall call) const;

  Nanoseconds limit_ns_;
  std::chrono::steady_clock::time_point next_at_;
  EtcdMembers members_;
};

}  // namespace driftlock
