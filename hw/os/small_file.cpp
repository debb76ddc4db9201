#include "hw/os/small_file.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>

namespace driftlock {
namespace {

void append_as_utf8(char32_t letter, std::string& text) {
  constexpr std::array<char32_t, 4> kLeads{0x00, 0xC0, 0xE0, 0xF0};
  unsigned more = 0;
  for (const char32_t first : {0x80U, 0x800U, 0x10000U}) more += letter >= first ? 1 : 0;
  text += static_cast<char>(kLeads.at(more) | letter >> (6 * more));
  while (more-- > 0) text += static_cast<char>(0x80 | (letter >> (6 * more) & 0x3F));
}

// `bytes` begins with the byte-order mark.
std::optional<std::string> from_utf16(std::string_view bytes) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  const std::size_t high = bytes.front() == '\xFE' ? 0 : 1;
  const auto unit = [&](std::size_t at) -> char32_t {
    if (at >= bytes.size()) return 0;
    return static_cast<unsigned char>(bytes[at + high]) * 256U +
           static_cast<unsigned char>(bytes[at + 1 - high]);
  };
  std::string text;
  for (std::size_t at = 2; at < bytes.size(); at += 2) {
    char32_t letter = unit(at);
    if ((letter & 0xF800) == 0xD800) {
      at += 2;
      if (letter >= 0xDC00 || (unit(at) & 0xFC00) != 0xDC00) return std::nullopt;
      letter = 0x10000 + ((letter & 0x3FF) << 10 | (unit(at) & 0x3FF));
    }
    append_as_utf8(letter, text);
  }
  return text;
}

}  // namespace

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
  if (!text.starts_with("\xFF\xFE") && !text.starts_with("\xFE\xFF")) return text;
  std::optional<std::string> decoded = from_utf16(text);
  if (!decoded) return Error{path + ": begins like UTF-16, but is not: save it as UTF-8"};
  return *std::move(decoded);
}

}  // namespace driftlock
