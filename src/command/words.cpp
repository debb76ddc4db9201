#include "src/command/words.hpp"

#include <array>
#include <cmath>
#include <ctime>

#include "src/base/printable.hpp"

namespace driftlock::cli {

std::string rate_text(double ppb) {
  return std::fabs(ppb) < 999.5 ? formatted("{:.3g} ppb", ppb) : formatted("{:.4g} ppm", ppb / 1e3);
}

std::string counted(std::size_t count, const char* noun) {
  return formatted("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string date_text(double seconds, const char* format) {
  const std::time_t whole = std::llround(std::floor(seconds + 1e-3));
  std::tm fields{};
  std::array<char, 64> text{};
  if (gmtime_r(&whole, &fields) != nullptr)
    std::strftime(text.data(), text.size(), format, &fields);
  return text.data();
}

std::string moment_text(double seconds, table::Calendar calendar) {
  switch (calendar) {
    case table::Calendar::kFull:
      return date_text(seconds, "%F %T");
    case table::Calendar::kNoYear:
      return date_text(seconds, "%b %d %T");
    case table::Calendar::kTimeOfDay:
      return date_text(seconds, "%T");
    case table::Calendar::kNone:
      break;
  }
  return formatted("{:.9g} s", seconds);
}

std::string escaped_markup(std::string_view text) {
  std::string escaped;
  for (const char letter : printable(text)) {
    if (std::string_view("<>&\"'").find(letter) == std::string_view::npos) {
      escaped += letter;
    } else {
      escaped += formatted("&#{:d};", letter);
    }
  }
  return escaped;
}

}  // namespace driftlock::cli
