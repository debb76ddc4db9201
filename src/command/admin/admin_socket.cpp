#include "src/command/admin/admin_socket.hpp"

#include "src/base/json_names.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/same_service.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

// Whether the question changes the node that gets it, and no other.
bool changes_one_node(const json& question) {
  const std::string command = question.value("command", "");
  const std::string action = question.value("action", "");
  return command == "log_level" || command == "reload_keys" ||
         (command == "predict" && question.contains("mode")) ||
         ((action == "drain" || action == "undrain") && !question.contains("node"));
}

bool gives_order(const json& question) {
  const std::string command = question.value("command", "");
  const std::string action = question.value("action", "list");
  return changes_one_node(question) || command == "force_release" || command == "take_back" ||
         command == "node_files" || command == "backup" ||
         (action != "list" && action != "show" && action != "where" && action != "busiest");
}

// A team's host has a server and a key, but no admin socket.
Settings with_way_for(const json& question, Settings settings) {
  const std::string command = question.value("command", "");
  if ((command == "history" || command == "holders" || command == "namespaces") &&
      !gives_order(question) && lacks_admin(settings) && settings.server_origin != Origin::kDefault)
    settings.admin = std::string(kRemoteAdmin) + settings.server;
  return settings;
}

std::string question_line(json question) {
  add_names_as_bytes(question);
  return question.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
}

}  // namespace

AdminAnswer ask_admin(const Settings& settings, const json& question) {
  if (settings.admin.starts_with(kRemoteAdmin) && settings.admin.find(',') != std::string::npos &&
      changes_one_node(question)) {
    return {Error{question.contains("action")
                      ? "nothing was changed: name the node by its id"
                      : "nothing was changed: this command is for one node; name it with --admin "
                        "tls://HOST"},
            kExitUsage, "ambiguous"};
  }
  constexpr std::size_t kLineBytesMax = 8192;  // a node closes the connection beyond that
  if (question_line(question).size() > kLineBytesMax)
    return {Error{"the arguments are too long: a node takes 8 KiB at most"}, kExitUsage, "usage"};
  AdminLink link;
  if (const Status opened = link.open(with_way_for(question, settings)); !opened.ok())
    return {opened.error(), link.exit_code(),
            link.exit_code() == kExitUsage ? "usage" : "no_answer"};
  if (const Status same = gives_order(question) ? check_same_service(settings, link) : done();
      !same.ok())
    return {Error{"nothing was changed: " + same.error().message}, kExitUsage, "ambiguous"};
  const Result<std::string> line = link.exchange(question_line(question));
  if (!line.ok()) return {line.error(), kExitUnreachable, "no_answer"};
  Result<json> answer = json::parse(line.value(), nullptr, false);
  if (line->find("_bytes\"") != std::string::npos) take_names_from_bytes(*answer);
  if (answer->is_discarded())
    return {Error{"the node's answer is not JSON"}, kExitUnreachable, "no_answer"};
  if (!answer->is_object() || !answer->contains("error")) return {std::move(answer), kExitOk, ""};
  const json& why = answer->at("error");
  return {Error{why.is_string() ? why.get<std::string>() : why.dump()}, kExitRefused,
          answer->value("reason", "refused")};
}

int AdminAnswer::fail(const Report& report) const {
  return report.fail(exit_code_, reason_, answer_.error().message);
}

std::string text(const json& object, const char* name) {
  if (!object.is_object() || !object.contains(name)) return "-";
  const json& value = object[name];
  return value.is_string() ? value.get<std::string>() : value.dump();
}

std::string shown(const json& object, const char* name) {
  return printable(text(object, name));
}

std::string lock_label(const json& lock) {
  return shown(lock, lock.contains("namespace_name") ? "namespace_name" : "namespace") + ":" +
         shown(lock, "key");
}

std::int64_t number(const json& object, const char* name) {
  if (!object.is_object() || !object.contains(name) || !object[name].is_number()) return 0;
  return object[name].get<std::int64_t>();
}

json member(const json& object, const char* name) {
  return object.is_object() && object.contains(name) ? object[name] : json::object();
}

}  // namespace driftlock::cli
