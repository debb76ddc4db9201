#include "src/command/agent/kernel_files.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "hw/os/descriptor.hpp"

namespace driftlock::cli {

std::string read_kernel_file(const std::string& path) {
  std::array<char, 8192> text;
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  const ssize_t length = file.is_open() ? read(file.get(), text.data(), text.size()) : 0;
  return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(length, 0))};
}

std::string_view take_until(std::string_view& rest, char separator) {
  const std::string_view part = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

std::uint64_t leading_number(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::uint64_t number_after(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    const std::string_view line = take_until(text, '\n');
    if (line.starts_with(key)) return leading_number(line.substr(key.size()));
  }
  return 0;
}

}  // namespace driftlock::cli
