#include "src/node/etcd/etcd_members.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

// etcd's own explanation, for people.
std::string etcd_refusal(long http_status, const std::string& body) {
  constexpr std::size_t kTextMax = 200;
  const auto answer = nlohmann::json::parse(body, nullptr, false);
  const bool has_message = answer.contains("message") && answer["message"].is_string();
  const std::string said = has_message ? answer["message"].get<std::string>()
                                       : body.substr(0, std::min(body.find('\n'), kTextMax));
  return "etcd answers " + std::to_string(http_status) +
         (said.empty() ? "" : ": " + printable(said));
}

HttpCall member_call(const std::string& endpoint, const char* action,
                     const nlohmann::json& request = nlohmann::json::object()) {
  return {.url = endpoint + "/v3/cluster/member/" + action,
          .body = request.dump(),
          .on_end = [](const HttpResponse&) {}};
}

HttpCall version_call(const EtcdMember& member) {
  return {.url = member.client_url + "/version"};
}

// etcd tells "3.5.0", or "not_decided".
std::string cluster_release_in(const HttpResponse& response) {
  const auto answer = nlohmann::json::parse(response.body, nullptr, false);
  if (!answer.contains("etcdcluster") || !answer["etcdcluster"].is_string()) return "";
  const std::string version = printable(answer["etcdcluster"].get<std::string>());
  return version.contains('.') ? version.substr(0, version.rfind('.')) : "";
}

Result<EtcdMembers> members_in(const HttpResponse& response) {
  if (!response.failure.empty()) return Error{response.failure};
  if (response.status != 200) return Error{etcd_refusal(response.status, response.body)};
  try {
    const auto answer = nlohmann::json::parse(response.body);
    EtcdMembers members;
    for (const nlohmann::json& each : answer.at("members")) {
      const auto first = [&each](const char* list) {
        return each.contains(list) && !each[list].empty()
                   ? printable(each[list].at(0).get<std::string>())
                   : "";
      };
      members.push_back({each.at("ID").get<std::string>(), printable(each.value("name", "")),
                         first("peerURLs"), first("clientURLs"), each.value("isLearner", false)});
    }
    return members;
  } catch (const nlohmann::json::exception&) {
    return Error{"etcd's answer is no list of members"};
  }
}

}  // namespace

std::vector<std::string> voter_urls(const EtcdMembers& members) {
  std::vector<std::string> urls;
  for (const EtcdMember& member : members) {
    if (!member.is_learner && !member.client_url.empty()) urls.push_back(member.client_url);
  }
  return urls;
}

std::string why_not_joined(const EtcdMember& member, const EtcdMembers& members) {
  const auto telling = std::ranges::find_if(
      members, [](const EtcdMember& each) { return !each.cluster_release.empty(); });
  if (!member.client_url.empty() || telling == members.end()) return "";
  return ", and has never started: it needs etcd " + telling->cluster_release +
         " or later, which `driftlock doctor` checks on that machine";
}

HttpResponse EtcdMembership::await(HttpCall call) {
  HttpResponse answer;
  call.timeout_ns = std::max(call.timeout_ns, limit_ns_);
  call.on_end = [&answer](const HttpResponse& response) { answer = response; };
  http_.start(std::move(call));
  while (http_.under_way() != 0) http_.wait({}, kSecond);
  return answer;
}

Result<EtcdMembers> EtcdMembership::list(const std::vector<std::string>& endpoints) {
  std::string trouble = "no other member of etcd answers";
  for (const std::string& endpoint : endpoints) {
    endpoint_ = endpoint;
    Result<EtcdMembers> members = members_in(await(member_call(endpoint, "list")));
    if (members.ok()) return members;
    trouble += "; " + endpoint + ": " + members.error().message;
  }
  return Error{trouble};
}

bool EtcdMembership::answers(const EtcdMember& member) {
  return !member.client_url.empty() && await(version_call(member)).status == 200;
}

std::string EtcdMembership::cluster_release() {
  return cluster_release_in(await({.url = endpoint_ + "/version"}));
}

Result<EtcdMembers> EtcdMembership::add_learner(const std::string& peer_url) {
  return members_in(await(member_call(
      endpoint_, "add", {{"peerURLs", nlohmann::json::array({peer_url})}, {"isLearner", true}})));
}

Result<EtcdMembers> EtcdMembership::remove(const EtcdMember& member) {
  return members_in(await(member_call(endpoint_, "remove", {{"ID", member.id}})));
}

Result<nlohmann::json> EtcdMembership::ask(const std::string& url, const nlohmann::json& request) {
  const HttpResponse response =
      await({.url = url, .body = request.dump(), .timeout_ns = 120 * kSecond});
  if (!response.failure.empty()) return Error{url + ": " + response.failure};
  auto answer = nlohmann::json::parse(response.body, nullptr, false);
  if (response.status == 200 && answer.is_object()) return answer;
  return Error{url + ": " + etcd_refusal(response.status, response.body)};
}

Status EtcdMembership::free_space(const EtcdMembers& members) {
  using nlohmann::json;
  const Result<json> read = ask(endpoint_ + "/v3/kv/range", {{"key", to_base64("/")}});
  if (!read.ok()) return read.error();
  const Result<json> compacted =
      ask(endpoint_ + "/v3/kv/compaction",
          {{"revision", read->value("/header/revision"_json_pointer, json())}, {"physical", true}});
  if (!compacted.ok() && compacted.error().message.find("been compacted") == std::string::npos)
    return compacted.error();
  for (const std::string& url : voter_urls(members)) {
    if (const auto shrunk = ask(url + "/v3/maintenance/defragment", json::object()); !shrunk.ok())
      return shrunk.error();
  }
  // An alarm stays even if its member is removed.
  const std::string alarms_url = endpoint_ + "/v3/maintenance/alarm";
  const Result<json> alarms = ask(alarms_url, {{"action", "GET"}, {"alarm", "NOSPACE"}});
  if (!alarms.ok()) return alarms.error();
  for (json alarm : alarms->value("alarms", json::array())) {
    alarm["action"] = "DEACTIVATE";
    if (const auto ended = ask(alarms_url, alarm); !ended.ok()) return ended.error();
  }
  return done();
}

void EtcdMemberWatch::start(HttpClient& http, HttpCall call) const {
  call.timeout_ns = limit_ns_;
  http.start(std::move(call));
}

void EtcdMemberWatch::turn(HttpClient& http, const std::string& endpoint) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_at_) return;
  next_at_ = now + std::chrono::nanoseconds(limit_ns_ + kSecond);  // calls must not pile up
  HttpCall call = member_call(endpoint, "list");
  call.on_end = [this, &http, endpoint](const HttpResponse& response) {
    if (Result<EtcdMembers> listed = members_in(response); listed.ok())
      take_list(http, endpoint, std::move(listed).value());
  };
  start(http, std::move(call));
}

void EtcdMemberWatch::take_list(HttpClient& http, const std::string& endpoint, EtcdMembers listed) {
  for (EtcdMember& member : listed) {
    const auto known = std::ranges::find(members_, member.id, &EtcdMember::id);
    member.is_silent = member.client_url.empty() || (known != members_.end() && known->is_silent);
    member.was_asked = known != members_.end() && known->was_asked;
    if (known != members_.end()) member.cluster_release = known->cluster_release;
    if (member.client_url.empty()) continue;
    HttpCall call = version_call(member);
    call.on_end = [this, &http, endpoint, id = member.id](const HttpResponse& response) {
      const auto asked = std::ranges::find(members_, id, &EtcdMember::id);
      if (asked == members_.end()) return;
      asked->is_silent = response.status != 200;
      asked->was_asked = true;
      asked->cluster_release = cluster_release_in(response);
      // etcd refuses the promotion while the learner is behind.
      if (asked->is_learner && !asked->is_silent)
        start(http, member_call(endpoint, "promote", {{"ID", id}}));
    };
    start(http, std::move(call));
  }
  members_ = std::move(listed);
}

}  // namespace driftlock
