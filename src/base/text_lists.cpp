#include "src/base/text_lists.hpp"

#include <functional>
#include <ranges>

namespace driftlock {

std::string_view stripped(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const std::size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

std::vector<std::string> split(std::string_view text, char separator) {
  if (text.empty()) return {""};
  const auto to_text = [](auto part) { return std::string(stripped(std::string_view(part))); };
  return text | std::views::split(separator) | std::views::transform(to_text) |
         std::ranges::to<std::vector>();
}

std::string joined(const std::vector<std::string>& parts, std::string_view between) {
  return parts | std::views::filter(std::not_fn(&std::string::empty)) |
         std::views::join_with(between) | std::ranges::to<std::string>();
}

}  // namespace driftlock
