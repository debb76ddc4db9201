#include "hw/os/to_utf8.hpp"

#include <iconv.h>

#include <cerrno>
#include <cstdint>

namespace driftlock {

std::optional<std::string> take_as_utf8(std::string& bytes, const char* encoding) {
  iconv_t converter = iconv_open("UTF-8", encoding);
  if (reinterpret_cast<std::intptr_t>(converter) == -1) return std::nullopt;
  std::string text(3 * bytes.size(), '\0');
  char* from = bytes.data();
  char* to = text.data();
  std::size_t left = bytes.size();
  std::size_t room = text.size();
  const bool is_valid = iconv(converter, &from, &left, &to, &room) != SIZE_MAX || errno == EINVAL;
  iconv_close(converter);
  if (!is_valid) return std::nullopt;
  bytes.erase(0, bytes.size() - left);
  text.resize(text.size() - room);
  return text;
}

const char* take_utf16_mark(std::string& bytes) {
  const bool is_little = bytes.starts_with("\xFF\xFE");
  if (!is_little && !bytes.starts_with("\xFE\xFF")) return nullptr;
  bytes.erase(0, 2);
  return is_little ? "UTF-16LE" : "UTF-16BE";
}

}  // namespace driftlock
