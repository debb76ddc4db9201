// EtcdCoordinator: the Coordinator over etcd v3, by gRPC: transactions, a watch on all keys of the
// cluster, TLS, user and password, several endpoints, compaction. Owned by the cluster thread,
// which sleeps in wait(). Nothing blocks but wait().
//
// A request goes to one endpoint. If that refuses the connection, the next is asked at once. If it
// is silent, a copy goes to the next endpoint after each `timeout` at most, and the first answer
// counts: a slow etcd still works, and a hanging member is bypassed. Every write is conditional, so
// at most one copy is applied.
#pragma once

#include <chrono>
#include <deque>
#include <future>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/cluster/coordinator.hpp"
#include "src/node/config/options.hpp"
#include "src/node/etcd/etcd_members.hpp"
#include "src/node/etcd/etcd_space.hpp"
#include "src/node/etcd/http_client.hpp"

namespace driftlock {

struct EtcdOptions {
  std::vector<std::string> endpoints;  // "https://192.0.2.1:2379"
  std::string user;                    // empty: no authentication
  std::string password;
  TlsFiles tls;
  Nanoseconds timeout_ns = 500 * kMillisecond;   // until the next copy of a request
  Nanoseconds patience_ns = 500 * kMillisecond;  // until the request is given up
  std::string watch_prefix;                      // empty: nothing is watched
  bool compacts = false;
  bool is_own = false;         // see OwnEtcd: the endpoints follow etcd's members
  std::string endpoints_file;  // see OwnEtcd
};
[[nodiscard]] Result<EtcdOptions> etcd_options(const Options::Cluster& options);

class EtcdCoordinator final : public cluster::Coordinator {
 public:
  explicit EtcdCoordinator(EtcdOptions options);
  EtcdCoordinator(const EtcdCoordinator&) = delete;
  EtcdCoordinator& operator=(const EtcdCoordinator&) = delete;

  void begin(const cluster::CoordinatorRequest& request) override;
  [[nodiscard]] bool next(cluster::CoordinatorAnswer& answer) override;
  // Blocks until one of the descriptors or etcd has data (true), or the timeout passes.
  bool wait(std::span<const int> descriptors, Nanoseconds timeout_ns);
  [[nodiscard]] const std::string& endpoint() const { return options_.endpoints[endpoint_]; }
  [[nodiscard]] const EtcdSpace& space() const { return space_; }
  // Empty unless etcd is the cluster's own.
  [[nodiscard]] const EtcdMembers& members() const { return member_watch_.members(); }
  [[nodiscard]] bool has_measured() const { return measured_; }
  // A problem that will stop the cluster unless an operator acts; empty if none.
  [[nodiscard]] std::string warning() const;
  // Asks for a compaction that removes nothing. warning() tells the outcome once
  // has_tried_compaction().
  void try_compaction() { compact(kNoRevision); }
  [[nodiscard]] bool has_tried_compaction() const { return has_tried_compaction_; }

 private:
  using Steady = std::chrono::steady_clock;
  static constexpr std::int64_t kNoRevision = -1;  // etcd counts it as compacted already
  // `trouble` is empty if etcd has done what was asked.
  using Then = std::function<void(const HttpResponse& response, const std::string& trouble)>;

  struct Transaction {
    cluster::CoordinatorRequest request;
    Steady::time_point begun_at;
    Steady::time_point copy_at = Steady::time_point::max();
    std::size_t copies = 0;  // sent after the first
    std::size_t calls = 0;   // under way
    std::size_t tries_left = 0;
  };

  // `ahead`: how many endpoints after the current one the call goes to.
  [[nodiscard]] HttpCall make_call(const char* method, std::string body,
                                   std::size_t ahead = 0) const;
  void send(HttpCall call, const Then& then, std::size_t ahead = 0);
  void change_route();
  // After a failure, switches the endpoint or token if that may help.
  void react(const std::string& trouble);
  [[nodiscard]] Steady::duration copy_gap(const Transaction& open) const;
  void transact(std::uint64_t id, std::size_t ahead = 0);
  void call_ended(std::uint64_t id, const HttpResponse& response, const std::string& trouble);
  void send_copies();
  void fail(std::uint64_t id, const std::string& trouble);
  void authenticate(std::size_t tries_left);
  void keep_watching();
  void keep_space();
  void look_for_other_users();
  void follow_members();
  void compact(std::int64_t revision);

  EtcdOptions options_;
  HttpClient http_;
  EtcdMemberWatch member_watch_{options_.timeout_ns};
  std::vector<std::string> saved_endpoints_;
  std::deque<cluster::CoordinatorAnswer> answers_;
  // Other threads decode them. On a busy host that would cost this thread its ownership lease.
  std::deque<std::future<cluster::CoordinatorAnswer>> long_pages_;
  std::map<std::uint64_t, Transaction> transactions_;  // without an answer
  Steady::duration round_trip_{};                      // of the last call that has answered one
  std::size_t endpoint_ = 0;
  bool answering_ = false;   // the last transaction was answered
  std::uint64_t route_ = 0;  // rises whenever react() changes the route

  std::string token_;
  bool needs_token_;
  std::vector<std::uint64_t> held_back_;  // transactions, until there is a token
  std::string why_no_token_;
  Steady::time_point authenticate_at_;

  Steady::time_point watch_at_;
  Steady::time_point measure_at_;
  EtcdSpace space_;
  WrittenBytes written_;
  std::optional<std::int64_t> outgrown_;  // the revision to which written_ asks to compact
  bool measured_ = false;                 // also set by a failed attempt
  std::int64_t revision_ = 0;
  std::optional<std::int64_t> compacted_;  // the revision that was last asked for
  bool has_tried_compaction_ = false;
  EtcdUsers users_ = options_.is_own ? EtcdUsers::kOnlyDriftlock : EtcdUsers::kUnknown;
  std::string why_not_compacted_;
};

}  // namespace driftlock
