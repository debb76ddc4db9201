// Converts text to UTF-8, by iconv.
#pragma once

#include <optional>
#include <string>

namespace driftlock {

// Takes the whole characters from the front of `bytes`, so one that is cut off stays there. Nothing
// if the bytes are not in that encoding.
[[nodiscard]] std::optional<std::string> take_as_utf8(std::string& bytes, const char* encoding);

// The encoding that a byte-order mark of UTF-16 names, or null. The mark is removed.
[[nodiscard]] const char* take_utf16_mark(std::string& bytes);

}  // namespace driftlock
