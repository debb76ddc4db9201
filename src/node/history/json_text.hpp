// JsonText: writes one JSON object field by field. The history's files get thousands of them in a
// batch, and a tree for each would take most of the time.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace driftlock {

class JsonText {
 public:
  // `name` needs no escapes, and `json` is a value's text.
  JsonText& add_raw(std::string_view name, std::string_view json) {
    text_.append(text_.size() == 1 ? "\"" : ",\"").append(name).append("\":").append(json);
    return *this;
  }
  JsonText& add(std::string_view name, std::integral auto number) {
    return add_raw(name, std::to_string(number));
  }
  JsonText& add(std::string_view name, std::string_view text) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    if (!std::ranges::all_of(text, is_plain))
      return add_raw(name, nlohmann::json(text).dump(-1, ' ', false,
                                                     nlohmann::json::error_handler_t::replace));
    add_raw(name, "\"").text_.append(text).push_back('"');
    return *this;
  }
  template <typename Numbers>
  JsonText& add_list(std::string_view name, const Numbers& numbers) {
    add_raw(name, "[");
    for (const auto number : numbers)
      text_.append(text_.back() == '[' ? "" : ",").append(std::to_string(number));
    text_ += ']';
    return *this;
  }
  JsonText& add_bytes(std::string_view name, std::string_view bytes) {
    return add_list(name, std::vector<std::uint8_t>(bytes.begin(), bytes.end()));
  }
  [[nodiscard]] std::string finish() { return std::move(text_) + '}'; }

 private:
  std::string text_ = "{";
};

}  // namespace driftlock
