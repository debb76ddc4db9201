#include "hw/os/small_file.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>

#include "hw/os/to_utf8.hpp"

namespace driftlock {

Result<std::string> read_small_file(const std::string& path, std::size_t mib_max) {
  const std::size_t bytes_max = mib_max << 20;
  const Error too_large{path + ": is larger than the limit of " + std::to_string(mib_max) + " MiB"};
  std::error_code no_size;  // as of a pipe
  if (std::filesystem::file_size(path, no_size) > bytes_max && !no_size) return too_large;
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::array<char, 4096> chunk{}; file;) {
    const auto bytes = static_cast<std::size_t>(file.read(chunk.data(), chunk.size()).gcount());
    if (text.size() + bytes > bytes_max) return too_large;
    text.append(chunk.data(), bytes);
  }
  if (!file.eof())
    return Error{path + ": could not be opened for reading: " + std::strerror(errno)};
  if (text.starts_with("\xEF\xBB\xBF")) return text.substr(3);
  const char* const encoding = take_utf16_mark(text);
  if (encoding == nullptr) return text;
  std::optional<std::string> decoded = take_as_utf8(text, encoding);
  if (!decoded || !text.empty())
    return Error{path + ": begins like UTF-16, but is not: save it as UTF-8"};
  return *std::move(decoded);
}

}  // namespace driftlock
