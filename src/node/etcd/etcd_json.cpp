#include "src/node/etcd/etcd_json.hpp"

#include <sodium.h>

#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"

namespace driftlock {
namespace {

using cluster::CoordinatorAnswer;
using cluster::CoordinatorRequest;
using cluster::KeyValue;
using nlohmann::json;

// The first key past all that begin with `prefix`.
std::string end_of(std::string prefix) {
  ++prefix.back();  // '/' at its end, which is not 0xFF
  return prefix;
}

json range_of(const std::string& name) {
  json range{{"key", to_base64(name)}};
  if (name.back() == '/') range["range_end"] = to_base64(end_of(name));
  return range;
}

json reads(const CoordinatorRequest& request, const std::vector<std::string>& names) {
  json operations = json::array();
  for (const std::string& name : names) {
    json range = range_of(name);
    if (request.page_keys != 0) {
      range["key"] = to_base64(request.first_key_of(name));
      range["limit"] = std::to_string(request.page_keys);
    }
    operations.push_back({{"request_range", std::move(range)}});
  }
  return operations;
}

// Numbers of 64 bits are texts in this gateway.
std::int64_t number(const json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) return 0;
  return found->is_string() ? std::stoll(found->get<std::string>()) : found->get<std::int64_t>();
}

// The gateway leaves an empty list out.
const json& list_in(const json& object, const char* name) {
  static const json empty = json::array();
  const auto found = object.find(name);
  return found == object.end() ? empty : *found;
}

KeyValue pair_of(const json& kv) {
  return {from_base64(kv.value("key", "")), from_base64(kv.value("value", "")),
          number(kv, "mod_revision")};
}

// Empty where there is none. What answers may be a proxy before etcd, with errors of another shape.
std::string text(const json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

}  // namespace

std::string to_base64(const std::string& bytes) {
  std::string text(sodium_base64_ENCODED_LEN(bytes.size(), sodium_base64_VARIANT_ORIGINAL), '\0');
  sodium_bin2base64(text.data(), text.size(), reinterpret_cast<const unsigned char*>(bytes.data()),
                    bytes.size(), sodium_base64_VARIANT_ORIGINAL);
  text.pop_back();  // its closing 0
  return text;
}

std::string from_base64(const std::string& text) {
  std::string bytes(text.size(), '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), text.data(),
                        text.size(), nullptr, &size, nullptr,
                        sodium_base64_VARIANT_ORIGINAL) != 0) {
    return {};
  }
  bytes.resize(size);
  return bytes;
}

std::string etcd_transaction(const CoordinatorRequest& request) {
  json compare = json::array();
  for (const auto& expected : request.expected) {
    compare.push_back({{"key", to_base64(expected.key)},
                       {"target", "MOD"},
                       {"result", "EQUAL"},
                       {"mod_revision", std::to_string(expected.mod_revision)}});
  }
  json success = json::array();
  for (const KeyValue& put : request.puts) {
    success.push_back(
        {{"request_put", {{"key", to_base64(put.key)}, {"value", to_base64(put.value)}}}});
  }
  for (const std::string& key : request.deletes) {
    success.push_back({{"request_delete_range", {{"key", to_base64(key)}}}});
  }
  for (const json& read : reads(request, request.then)) success.push_back(read);
  return json{
      {"compare", compare}, {"success", success}, {"failure", reads(request, request.otherwise)}}
      .dump();
}

std::string etcd_watch(const std::string& prefix) {
  return json{{"create_request", range_of(prefix)}}.dump();
}

std::string etcd_authenticate(const std::string& user, const std::string& password) {
  return json{{"name", user}, {"password", password}}.dump();
}

std::string etcd_compact(std::int64_t revision) {
  return json{{"revision", std::to_string(revision)}}.dump();
}

std::string etcd_refusal(long http_status, const std::string& body) {
  constexpr std::size_t kTextMax = 200;
  const json answer = json::parse(body, nullptr, false);
  std::string said = text(answer, "message");
  if (said.empty()) said = text(answer, "error");
  if (answer.is_discarded()) said = body.substr(0, std::min(body.find('\n'), kTextMax));
  return "etcd answers " + std::to_string(http_status) +
         (said.empty() ? "" : ": " + printable(said));
}

std::optional<std::string> etcd_take_line(std::string& stream) {
  const std::size_t end = stream.find('\n');
  if (end == std::string::npos) return std::nullopt;
  std::string line = stream.substr(0, end);
  stream.erase(0, end + 1);
  return line;
}

std::string etcd_token(const std::string& body) {
  return text(json::parse(body, nullptr, false), "token");
}

CoordinatorAnswer etcd_answer(const CoordinatorRequest& request, long http_status,
                              const std::string& body) {
  CoordinatorAnswer answer;
  answer.id = request.id;
  const json said = json::parse(body, nullptr, false);
  if (http_status != 200 || !said.is_object()) {
    answer.trouble = etcd_refusal(http_status, body);
    return answer;
  }
  try {
    answer.succeeded = said.value("succeeded", false);
    answer.revision = number(said.at("header"), "revision");
    answer.read_names = answer.succeeded ? request.then : request.otherwise;
    for (const json& response : list_in(said, "responses")) {
      const auto range = response.find("response_range");
      if (range == response.end()) continue;
      for (const json& kv : list_in(*range, "kvs")) answer.read.push_back(pair_of(kv));
    }
    answer.reached = true;
  } catch (const std::exception& error) {
    answer.trouble = std::string("etcd's answer is not understood: ") + error.what();
  }
  return answer;
}

bool etcd_watched(const std::string& line, CoordinatorAnswer& answer) {
  answer = {};
  const json said = json::parse(line, nullptr, false);
  if (!said.is_object() || !said.contains("result")) return false;
  try {
    const json& result = said["result"];
    if (result.value("canceled", false)) return false;
    answer.reached = answer.succeeded = true;
    answer.revision = number(result.at("header"), "revision");
    for (const json& event : list_in(result, "events")) {
      KeyValue pair = pair_of(event.at("kv"));
      if (event.value("type", "PUT") == "PUT") {
        answer.read.push_back(std::move(pair));
      } else {
        answer.deleted.push_back(std::move(pair.key));
      }
    }
  } catch (const std::exception&) {
    return false;
  }
  return true;
}

}  // namespace driftlock
