#include "src/node/admin/remote_operators.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

#include "hw/tls/tls_link.hpp"
#include "src/answers/codec.hpp"
#include "src/node/admin/admin.hpp"

namespace driftlock {
namespace {

struct NamedKey {
  ClientKey client;
  SecretKey secret;  // the client's key, or a former one
};

std::uint64_t id_of_identity(const std::string& identity) {
  std::uint64_t id = 0;
  std::from_chars(identity.data(), identity.data() + identity.size(), id);
  return id;
}

std::optional<NamedKey> key_named_by(const Tenants& tenants, const std::string& identity) {
  const auto key = tenants.keys.find(id_of_identity(identity));
  if (key == tenants.keys.end() || key->second.is_revoked) return std::nullopt;
  const ClientKey& client = key->second.client;
  std::vector<SecretKey> secrets = client.former_keys;
  secrets.push_back(client.key);
  for (const SecretKey& secret : secrets) {
    if (tls_identity(client.id, secret) == identity) return NamedKey{client, secret};
  }
  return std::nullopt;
}

std::string asker_of(const NodeView& view, const std::string& identity, const std::string& host) {
  const std::uint64_t id = id_of_identity(identity);
  return "key " + view.names.of(id) + " (id " + std::to_string(id) + ") from " + host;
}

// Leaves out what is deeply nested, since copying and writing JSON are recursive.
nlohmann::json flat_question(const std::string& line) {
  const auto is_flat = [](int depth, nlohmann::json::parse_event_t, const nlohmann::json&) {
    return depth < 4;
  };
  const nlohmann::json question = nlohmann::json::parse(line, is_flat, false);
  return question.is_object() ? question : nlohmann::json::object();
}

}  // namespace

std::optional<SecretKey> RemoteOperators::find_key(const std::string& identity) const {
  const std::optional<NamedKey> key = key_named_by(*view_.settings.tenants(), identity);
  return key ? std::optional(key->secret) : std::nullopt;
}

std::string RemoteOperators::answer(const std::string& line, const std::string& identity,
                                    const std::string& host) {
  // A node that has just started learns from etcd which keys are revoked.
  while (!view_.spread.has_caught_up() &&
         std::chrono::steady_clock::now() < opened_at_ + std::chrono::seconds(2))
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  const std::optional<NamedKey> key = key_named_by(*view_.settings.tenants(), identity);
  const std::string asker = asker_of(view_, identity, host);
  if (!key) return refuse(asker, line, "this key is no longer accepted");
  const std::string name = "the key " + view_.names.of(key->client.id);
  const Result<const admin::QuestionRow*> row = find_question_row(line);
  const bool is_order = !row.ok() || row.value()->is_order();
  const bool is_team = key->client.operate == OperatorRight::kNone;
  if (!view_.spread.has_caught_up()) {
    if (const std::string why = view_.spread.trouble(); !why.empty())
      return refuse(asker, line, why);
    if (is_order || is_team) {
      return refuse(
          asker, line,
          "this node has not reached etcd since its start, so it does not know which keys "
          "are revoked: use another node, or this node's admin socket");
    }
  }
  if (is_team) {
    if (!row.ok() || row.value()->effect != admin::Effect::kAsksForTeam)
      return refuse(asker, line,
                    name + " may not operate the service: it lacks the right `operate`");
    Result<std::string> answer = answer_team(line, key->client);
    if (!answer.ok()) return refuse(asker, line, name + answer.error().message);
    note_question(asker);
    return std::move(answer).value();
  }
  if (!is_order) {
    note_question(asker);
  } else if (key->client.operate != OperatorRight::kAct) {
    return refuse(asker, line, name + " may look, but not act");
  }
  const bool acts = key->client.operate == OperatorRight::kAct;
  return answer_admin(line, view_, metrics_url_, asker,
                      acts ? AdminRole::kRemoteOperator : AdminRole::kWatcher);
}

// Operators wait for the same thread, so a key gets a fifth of its time, and four seconds at once.
Result<std::string> RemoteOperators::answer_team(const std::string& line, const ClientKey& key) {
  nlohmann::json question = flat_question(line);
  const nlohmann::json space = question.value("namespace", nlohmann::json());
  if (space.is_number_unsigned() && !key.access.allow(space, Access::kWatch))
    return Error{" may not watch the namespace " + space.dump()};
  if (key.access.restricted()) question["namespaces"] = nlohmann::json::array();
  for (const AccessRules::Range& range : key.access.ranges()) {
    if (range.access >= Access::kWatch) question["namespaces"].push_back({range.first, range.last});
  }
  const auto began = std::chrono::steady_clock::now();
  auto& paid_at = paid_at_[key.id];
  if (paid_at > began + std::chrono::seconds(20) && question["command"] != "namespaces")
    return Error{" has asked too much: wait some seconds"};
  std::string answer = answer_admin(question.dump(), view_, metrics_url_, "", AdminRole::kWatcher);
  paid_at = std::max(paid_at, began) + 5 * (std::chrono::steady_clock::now() - began);
  return answer;
}

void RemoteOperators::note_failed_handshake(const std::string& identity,
                                            const std::string& host) const {
  view_.audit.note("operator_refused", {{"by", asker_of(view_, identity, host)},
                                        {"why", "the key is unknown, revoked or not proven"}});
}

std::string RemoteOperators::refuse(const std::string& asker, const std::string& line,
                                    const std::string& why) const {
  view_.audit.note("operator_refused",
                   {{"by", asker}, {"why", why}, {"order", line.substr(0, 200)}});
  return admin::write(Error{why, ErrorCode::kDenied}, admin::Encoding::kJson) + "\n";
}

// Monitors and `top` ask again and again, so each asker is noted once a minute.
void RemoteOperators::note_question(const std::string& asker) {
  const auto now = std::chrono::steady_clock::now();
  std::erase_if(noted_,
                [now](const auto& each) { return now - each.second > std::chrono::minutes(1); });
  if (noted_.try_emplace(asker, now).second) view_.audit.note("looked", {{"by", asker}});
}

}  // namespace driftlock
