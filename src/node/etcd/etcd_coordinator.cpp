#include "src/node/etcd/etcd_coordinator.hpp"

#include <algorithm>
#include <fstream>
#include <initializer_list>
#include <utility>

#include "src/base/printable.hpp"
#include "src/base/text_lists.hpp"
#include "src/node/config/private_file.hpp"
#include "src/node/etcd/etcd_grpc.hpp"

namespace driftlock {
namespace {

using cluster::CoordinatorAnswer;
using cluster::CoordinatorRequest;

constexpr std::size_t kUnderWayMax = 64;
constexpr std::size_t kLongPageBytes = 32'768;  // takes about a millisecond to decode
constexpr auto kCopyGapMin = std::chrono::milliseconds(50);
constexpr auto kPause = std::chrono::milliseconds(500);
constexpr auto kMeasuredEach = std::chrono::seconds(15);

Result<std::string> first_line(const std::string& path) {
  const Status secret = check_private_file(path);
  if (!secret.ok()) return secret.error();
  std::ifstream file(path);
  std::string line;
  if (!std::getline(file, line)) return Error{path + " is empty"};
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

bool says(const std::string& trouble, std::initializer_list<const char*> any) {
  return std::ranges::any_of(
      any, [&](const char* words) { return trouble.find(words) != std::string::npos; });
}

// The three after which etcd's own client fetches a new token; older versions word one otherwise.
bool is_old_token(const std::string& trouble) {
  return says(trouble, {"invalid auth token", "revision of auth store is old",
                        "revision in header is old", "user name is empty"});
}

bool was_not_applied(const HttpResponse& response, const std::string& trouble) {
  return response.unconnected || response.status == 404 || is_old_token(trouble) ||
         says(trouble, {"for learner"});
}

std::string trouble_of(const HttpResponse& response) {
  if (response.grpc_status == "0" && response.failure.empty()) return "";
  if (!response.grpc_message.empty()) return printable(response.grpc_message);
  if (!response.failure.empty()) return response.failure;
  if (response.status == 200) return "etcd has ended the call without a result";
  return "the answer has the HTTP status " + std::to_string(response.status) +
         "; a proxy before etcd must pass gRPC on";
}

std::string with_advice(const std::string& trouble, bool is_own) {
  if (says(trouble, {"space exceeded"})) return trouble + "; " + etcd_full_advice(is_own);
  if (is_own) return trouble + "; see `systemctl status driftlock-etcd` on each node";
  if (says(trouble, {"permission denied"}))
    return trouble + "; the node's user needs readwrite on the prefix /driftlock/";
  if (says(trouble, {"authentication failed", "user name is empty"}))
    return trouble + "; see cluster.etcd_user and cluster.etcd_password_file";
  if (says(trouble, {"certificate"}))
    return trouble + "; see cluster.etcd_ca_file and cluster.etcd_cert_file";
  return trouble;
}

}  // namespace

Result<EtcdOptions> etcd_options(const Options::Cluster& options) {
  if (!HttpClient::is_installed()) return Error{"etcd needs libcurl.so.4, which is not installed"};
  EtcdOptions etcd;
  etcd.endpoints = split(options.etcd_endpoints, ',');
  for (std::string& endpoint : etcd.endpoints) {
    if (endpoint.ends_with('/')) endpoint.pop_back();
  }
  etcd.user = options.etcd_user;
  if (!options.etcd_user.empty()) {
    Result<std::string> password = first_line(options.etcd_password_file);
    if (!password.ok()) return Error{"cluster.etcd_password_file: " + password.error().message};
    etcd.password = *password;
  }
  if (!options.etcd_key_file.empty()) {
    if (const Status is_private = check_private_file(options.etcd_key_file); !is_private.ok())
      return Error{"cluster.etcd_key_file: " + is_private.error().message};
  }
  const OwnEtcd own(options);
  if (const Result<std::string> authority = own.read_authority(); !authority.ok())
    return authority.error();
  if (own.is_used() && options.peer_address.empty())
    return Error{"cluster.etcd_authority_file needs cluster.peer_address, where etcd listens"};
  etcd.tls = own.tls();
  etcd.is_own = own.is_used();
  if (etcd.is_own) {
    Result<std::vector<std::string>> endpoints = own.endpoints(etcd.endpoints);
    if (!endpoints.ok()) return endpoints.error();
    etcd.endpoints = std::move(endpoints).value();
    etcd.endpoints_file = own.endpoints_file();
  }
  etcd.timeout_ns = options.etcd_timeout_ms * kMillisecond;
  etcd.patience_ns = std::max(options.etcd_timeout_ms, options.grace_ms) * kMillisecond;
  etcd.watch_prefix = "/driftlock/" + options.name + "/";
  etcd.compacts = options.etcd_compact;
  return etcd;
}

EtcdCoordinator::EtcdCoordinator(EtcdOptions options)
    : options_(std::move(options)), http_(options_.tls), needs_token_(!options_.user.empty()) {}

HttpCall EtcdCoordinator::make_call(const char* method, std::string body, std::size_t ahead) const {
  HttpCall call{.url = options_.endpoints[(endpoint_ + ahead) % options_.endpoints.size()] + method,
                .body = std::move(body),
                .grpc = true,
                .timeout_ns = slow_call_ns(options_.timeout_ns)};
  call.headers = {"Expect:", "Content-Type: application/grpc", "TE: trailers"};
  if (!token_.empty()) call.headers.push_back("token: " + token_);
  return call;
}

void EtcdCoordinator::send(HttpCall call, const Then& then, std::size_t ahead) {
  call.on_end = [this, then, route = route_,
                 asked = options_.endpoints[(endpoint_ + ahead) % options_.endpoints.size()]](
                    const HttpResponse& response) {
    const std::string trouble = trouble_of(response);
    if (!trouble.empty() && route == route_ && asked == endpoint()) react(trouble);
    const std::size_t open = transactions_.size();
    then(response, trouble.empty() ? "" : asked + ": " + with_advice(trouble, options_.is_own));
    const bool has_won = trouble.empty() && transactions_.size() < open;
    const auto winner = std::ranges::find(options_.endpoints, asked);
    if (!has_won || asked == endpoint() || winner == options_.endpoints.end()) return;
    change_route();
    endpoint_ = winner - options_.endpoints.begin();
  };
  http_.start(std::move(call));
}

void EtcdCoordinator::change_route() {
  ++route_;
  http_.end_streams();
  watch_at_ = {};
}

void EtcdCoordinator::react(const std::string& trouble) {
  change_route();
  if (is_old_token(trouble)) {
    token_.clear();
    needs_token_ = !options_.user.empty();
  } else {
    endpoint_ = (endpoint_ + 1) % options_.endpoints.size();
  }
}

void EtcdCoordinator::begin(const CoordinatorRequest& request) {
  transactions_[request.id] = {
      .request = request, .begun_at = Steady::now(), .tries_left = options_.endpoints.size()};
  if (http_.under_way() >= kUnderWayMax) return fail(request.id, "etcd is too slow");
  transact(request.id);
}

// etcd answers no request that it has forwarded to a dead leader, and the cluster's own etcd has a
// new leader in less than `timeout`. So the requests on which ownership depends are copied sooner.
EtcdCoordinator::Steady::duration EtcdCoordinator::copy_gap(const Transaction& open) const {
  const std::chrono::nanoseconds timeout(options_.timeout_ns);
  if (!options_.is_own || !open.request.is_urgent) return timeout;
  const auto waited = Steady::now() - open.begun_at;
  return std::min(timeout, std::max<Steady::duration>({kCopyGapMin, 3 * round_trip_, waited / 8}));
}

void EtcdCoordinator::transact(std::uint64_t id, std::size_t ahead) {
  const auto found = transactions_.find(id);
  if (found == transactions_.end()) return;
  Transaction& open = found->second;
  open.copy_at = Steady::time_point::max();
  if (needs_token_) {
    if (Steady::now() < authenticate_at_) return fail(id, why_no_token_);
    held_back_.push_back(id);
    if (held_back_.size() == 1) authenticate(options_.endpoints.size());
    return;
  }
  const Steady::time_point now = Steady::now();
  const auto timeout = std::chrono::nanoseconds(options_.timeout_ns);
  const auto given_up_at = open.begun_at + std::chrono::nanoseconds(options_.patience_ns);
  if (now + timeout < given_up_at) open.copy_at = now + copy_gap(open);
  ++open.calls;
  HttpCall call = make_call("/etcdserverpb.KV/Txn", etcd_grpc::transaction(open.request), ahead);
  call.timeout_ns = std::max<std::chrono::nanoseconds>(timeout, given_up_at - now).count();
  send(
      std::move(call),
      [this, id, now](const HttpResponse& response, const std::string& trouble) {
        if (trouble.empty() && transactions_.contains(id)) round_trip_ = Steady::now() - now;
        call_ended(id, response, trouble);
      },
      ahead);
}

// If a copy is refused because an earlier one was applied, the answer reads what that one wrote.
void EtcdCoordinator::call_ended(std::uint64_t id, const HttpResponse& response,
                                 const std::string& trouble) {
  const auto found = transactions_.find(id);
  if (found == transactions_.end()) return;
  Transaction& open = found->second;
  const CoordinatorRequest& request = open.request;
  if (trouble.empty()) {
    answering_ = true;
    if (request.page_keys != 0 && response.body.size() > kLongPageBytes) {
      long_pages_.push_back(std::async(etcd_grpc::answer, request, response.body));
    } else {
      revision_ = answers_.emplace_back(etcd_grpc::answer(request, response.body)).revision;
    }
    transactions_.erase(found);
    return;
  }
  if (--open.calls != 0) return;
  if (!was_not_applied(response, trouble) || open.tries_left == 0) return fail(id, trouble);
  --open.tries_left;
  transact(id);
}

void EtcdCoordinator::send_copies() {
  std::vector<std::pair<std::uint64_t, std::size_t>> due;
  for (auto& [id, open] : transactions_) {
    if (Steady::now() >= open.copy_at && http_.under_way() < kUnderWayMax)
      due.emplace_back(id, ++open.copies);
  }
  for (const auto& [id, ahead] : due) transact(id, ahead);
}

void EtcdCoordinator::fail(std::uint64_t id, const std::string& trouble) {
  transactions_.erase(id);
  answering_ = false;
  CoordinatorAnswer& answer = answers_.emplace_back();
  answer.id = id;
  answer.trouble = trouble;
}

void EtcdCoordinator::authenticate(std::size_t tries_left) {
  HttpCall call = make_call("/etcdserverpb.Auth/Authenticate",
                            etcd_grpc::authenticate(options_.user, options_.password));
  send(std::move(call),
       [this, tries_left](const HttpResponse& response, const std::string& trouble) {
         if (tries_left > 0 && was_not_applied(response, trouble))
           return authenticate(tries_left - 1);
         if (trouble.empty()) token_ = etcd_grpc::token(response.body);
         needs_token_ = !trouble.empty() && !says(trouble, {"authentication is not enabled"});
         why_no_token_ = trouble;
         if (needs_token_)
           authenticate_at_ =
               Steady::now() + (says(trouble, {"authentication failed"}) ? 10 : 1) * kPause;
         for (const std::uint64_t id : std::exchange(held_back_, {})) transact(id);
       });
}

void EtcdCoordinator::keep_watching() {
  if (options_.watch_prefix.empty() || Steady::now() < watch_at_) return;
  watch_at_ = Steady::time_point::max();
  HttpCall call = make_call("/etcdserverpb.Watch/Watch", etcd_grpc::watch(options_.watch_prefix));
  call.on_data = [this, is_new = true](std::string& stream) mutable {
    while (const auto message = etcd_grpc::take_frame(stream)) {
      CoordinatorAnswer answer;
      if (!etcd_grpc::watched(*message, answer)) return false;
      for (const cluster::KeyValue& pair : answer.read) {
        if (auto up_to =
                written_.add(pair.mod_revision, pair.key.size() + pair.value.size(), space_))
          outgrown_ = up_to;
        const bool was_outdated = space_.is_outdated();
        space_.written_bytes += std::ssize(pair.key) + std::ssize(pair.value);
        if (space_.is_outdated() && !was_outdated) measure_at_ = {};
      }
      answer.begins_watch = std::exchange(is_new, false);
      if (answer.begins_watch || !answer.read.empty() || !answer.deleted.empty())
        answers_.push_back(std::move(answer));
    }
    return true;
  };
  call.on_end = [this](const HttpResponse&) { watch_at_ = Steady::now() + kPause; };
  http_.start(std::move(call));
}

void EtcdCoordinator::keep_space() {
  if (Steady::now() >= measure_at_) {
    measure_at_ = Steady::now() + kMeasuredEach;
    if (!why_not_compacted_.empty()) compacted_.reset();
    if (options_.compacts && !options_.is_own && users_ != EtcdUsers::kOthersToo)
      look_for_other_users();
    http_.start({.url = endpoint() + "/metrics",
                 .timeout_ns = slow_call_ns(options_.timeout_ns),
                 .on_end = [this](const HttpResponse& response) {
                   if (response.failure.empty() && response.status == 200)
                     space_ = EtcdSpace::from_metrics(response.body);
                   space_.written_bytes = 0;
                   measured_ = true;
                 }});
  }
  if (!options_.compacts || !measured_) return;
  // The first one removes nothing. It tells at once whether etcd allows it, not when etcd is full.
  const bool may_compact = space_.may_be_compacted(users_);
  const std::optional<std::int64_t> up_to =
      may_compact ? space_.compaction(revision_, compacted_.value_or(0)) : std::nullopt;
  if (up_to || !compacted_) compact(compacted_.emplace(up_to.value_or(kNoRevision)));
  if (outgrown_ && may_compact) compact(*std::exchange(outgrown_, std::nullopt));
}

// Reads the first key before /driftlock/, and the first one after it.
void EtcdCoordinator::look_for_other_users() {
  CoordinatorRequest request;
  request.read_after = {{"/driftlock./", ""}, {"\xff/", "/driftlock/\xff"}};
  request.then = {"/driftlock./", "\xff/"};
  request.page_keys = 1;
  HttpCall call = make_call("/etcdserverpb.KV/Txn", etcd_grpc::transaction(request));
  call.on_end = [this, request](const HttpResponse& response) {
    if (!trouble_of(response).empty()) return;
    if (const CoordinatorAnswer answer = etcd_grpc::answer(request, response.body); answer.reached)
      users_ = answer.read.empty() ? EtcdUsers::kOnlyDriftlock : EtcdUsers::kOthersToo;
  };
  http_.start(std::move(call));
}

void EtcdCoordinator::follow_members() {
  member_watch_.turn(http_, endpoint());
  std::vector<std::string> urls = voter_urls(members());
  const auto current = std::ranges::find(urls, endpoint());
  if (current == urls.end()) return;
  endpoint_ = current - urls.begin();
  options_.endpoints = std::move(urls);
  if (saved_endpoints_ == options_.endpoints) return;
  saved_endpoints_ = options_.endpoints;
  std::ofstream file(options_.endpoints_file);
  for (const std::string& url : saved_endpoints_) file << url << '\n';
}

void EtcdCoordinator::compact(std::int64_t revision) {
  HttpCall call = make_call("/etcdserverpb.KV/Compact", etcd_grpc::compact(revision));
  call.on_end = [this](const HttpResponse& response) {
    why_not_compacted_ = trouble_of(response);
    // Only a refusal is worth a warning: after silence or a stale token the next try may succeed.
    if (says(why_not_compacted_, {"has been compacted"})) why_not_compacted_.clear();
    if (!response.failure.empty() || is_old_token(why_not_compacted_)) why_not_compacted_.clear();
    has_tried_compaction_ = true;
  };
  http_.start(std::move(call));
}

std::string EtcdCoordinator::warning() const {
  if (space_.nearly_full()) {
    return "etcd has used " + std::to_string(space_.percent()) +
           "% of its quota, at which it refuses all writes: " + etcd_full_advice(options_.is_own);
  }
  if (space_.room() != cluster::StoreRoom::kPlenty)
    return std::string("etcd has little room, so kept locks and values are stored slowly: ") +
           etcd_full_advice(options_.is_own);
  if (why_not_compacted_.empty()) return "";
  const bool needs_root = says(why_not_compacted_, {"permission denied"});
  return "etcd's history cannot be compacted, so etcd will fill up (" + why_not_compacted_ +
         (needs_root ? "; since 3.4.42, 3.5.28 and 3.6.9 only the role root may compact" : "") +
         "): start etcd with --auto-compaction-retention=1h, and set cluster.etcd_compact = false";
}

bool EtcdCoordinator::next(CoordinatorAnswer& answer) {
  if (answers_.empty()) return false;
  answer = std::move(answers_.front());
  answers_.pop_front();
  return true;
}

bool EtcdCoordinator::wait(std::span<const int> descriptors, Nanoseconds timeout_ns) {
  send_copies();
  if (answering_) {
    keep_watching();
    keep_space();
    if (options_.is_own) follow_members();
  }
  if (!long_pages_.empty()) {
    timeout_ns = std::min(timeout_ns, kMillisecond);
    if (long_pages_.front().wait_for(Steady::duration::zero()) != std::future_status::timeout) {
      answers_.push_back(long_pages_.front().get());
      long_pages_.pop_front();
    }
  }
  return http_.wait(descriptors, answers_.empty() ? timeout_ns : 0) || !answers_.empty();
}

}  // namespace driftlock
