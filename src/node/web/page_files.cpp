// The status page is part of the daemon: a file beside it could be of another version.
// ccache:disable, because ccache 4.7 does not notice a change of an embedded file.
#include "src/node/web/page_files.hpp"

#include <algorithm>
#include <array>

#include "src/base/fixed_text.hpp"

namespace driftlock {
namespace {

constexpr auto kIndex = std::to_array<std::uint8_t>({
#embed "page/index.html"
});
constexpr auto kStyle = std::to_array<std::uint8_t>({
#embed "page/page.css"
});
constexpr auto kScript = std::to_array<std::uint8_t>({
#embed "page/page.js"
});
constexpr auto kPlot = std::to_array<std::uint8_t>({
#embed "page/plot.js"
});
constexpr auto kDom = std::to_array<std::uint8_t>({
#embed "page/dom.js"
});
constexpr auto kLocks = std::to_array<std::uint8_t>({
#embed "page/locks.js"
});
constexpr auto kAddress = std::to_array<std::uint8_t>({
#embed "page/address.js"
});
constexpr auto kIcon = std::to_array<std::uint8_t>({
#embed "page/icon.svg"
});

}  // namespace

const PageFile* find_page_file(std::string_view path) {
  static const std::array files{
      PageFile{"/", "text/html; charset=utf-8", as_text(kIndex)},
      PageFile{"/page/page.css", "text/css; charset=utf-8", as_text(kStyle)},
      PageFile{"/page/page.js", "text/javascript; charset=utf-8", as_text(kScript)},
      PageFile{"/page/plot.js", "text/javascript; charset=utf-8", as_text(kPlot)},
      PageFile{"/page/dom.js", "text/javascript; charset=utf-8", as_text(kDom)},
      PageFile{"/page/locks.js", "text/javascript; charset=utf-8", as_text(kLocks)},
      PageFile{"/page/address.js", "text/javascript; charset=utf-8", as_text(kAddress)},
      PageFile{"/page/icon.svg", "image/svg+xml", as_text(kIcon)},
  };
  const auto* const found = std::ranges::find(files, path, &PageFile::path);
  return found == files.end() ? nullptr : found;
}

}  // namespace driftlock
