// The files of the status page.
#pragma once

#include <string_view>

namespace driftlock {

struct PageFile {
  std::string_view path;  // "/page/page.js"
  std::string_view content_type;
  std::string_view bytes;
};
// Null if there is no such file.
[[nodiscard]] const PageFile* find_page_file(std::string_view path);

}  // namespace driftlock
