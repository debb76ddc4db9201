// A lock's name is any bytes, and JSON has only Unicode. So a name that is not UTF-8 travels as an
// array of numbers too, under its field's name with "_bytes" appended.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/base/printable.hpp"

namespace driftlock {

[[nodiscard]] inline bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const std::size_t bytes = first_character(text).bytes;
    if (bytes == 0) return false;
    text.remove_prefix(bytes);
  }
  return true;
}

// Call it before the value is written.
template <typename Json>
void add_names_as_bytes(Json& value) {
  if (!value.is_structured()) return;
  for (Json& member : value) add_names_as_bytes(member);
  for (const std::string field : {"key", "prefix"}) {
    const auto found = value.find(field);
    if (found == value.end() || !found->is_string()) continue;
    const auto& name = found->template get_ref<const std::string&>();
    if (!is_utf8(name))
      value[field + "_bytes"] = std::vector<std::uint8_t>(name.begin(), name.end());
  }
}

// Call it after the value is read. Its sender may have nested it without limit.
template <typename Json>
void take_names_from_bytes(Json& value, int depth_max = 8) {
  if (!value.is_structured() || depth_max == 0) return;
  for (Json& member : value) take_names_from_bytes(member, depth_max - 1);
  for (const std::string field : {"key", "prefix"}) {
    const auto found = value.find(field + "_bytes");
    if (found == value.end() || !found->is_array()) continue;
    std::string name;
    for (const Json& byte : *found) {
      if (!byte.is_number_unsigned() || byte > UINT8_MAX) return;
      name += static_cast<char>(byte.template get<std::uint8_t>());
    }
    value.erase(found);
    value[field] = std::move(name);
  }
}

}  // namespace driftlock
