#include "src/node/admin/answer_line.hpp"

#include <nlohmann/json.hpp>

#include "src/base/json_ids.hpp"
#include "src/base/json_names.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

void add_namespace_names(const Tenants& tenants, json& answer) {
  if (!answer.is_structured() || tenants.rules.empty()) return;
  for (json& member : answer) add_namespace_names(tenants, member);
  const auto id = answer.find("namespace");
  if (id == answer.end() || !id->is_number_integer()) return;
  if (const std::string name = tenants.name_of_namespace(id->get<std::uint16_t>()); !name.empty())
    answer["namespace_name"] = name;
}

}  // namespace

json unpack_answer(const std::string& bytes) {
  return json::from_msgpack(bytes, true, false);
}

std::string json_line(json value) {
  add_names_as_bytes(value);
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string answer_line(const Tenants& tenants, json answer) {
  add_ids_as_text(answer);
  add_namespace_names(tenants, answer);
  return json_line(std::move(answer)) + "\n";
}

}  // namespace driftlock
