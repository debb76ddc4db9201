#include "src/command/words.hpp"

#include <cmath>
#include <cstdarg>
#include <ctime>

#include "src/base/printable.hpp"

namespace driftlock::cli {

std::string formatted(const char* format, ...) {
  va_list arguments;
  va_start(arguments, format);
  std::string text(std::max(std::vsnprintf(nullptr, 0, format, arguments), 0), '\0');
  va_end(arguments);
  va_start(arguments, format);
  std::vsnprintf(text.data(), text.size() + 1, format, arguments);
  va_end(arguments);
  return text;
}

std::string rate_text(double ppb) {
  return std::fabs(ppb) < 999.5 ? formatted("%.3g ppb", ppb) : formatted("%.4g ppm", ppb / 1e3);
}

std::string counted(std::size_t count, const char* noun) {
  return formatted("%zu %s%s", count, noun, count == 1 ? "" : "s");
}

std::string joined(const std::vector<std::string>& parts, const char* between) {
  std::string all;
  for (const std::string& part : parts) {
    if (!part.empty()) all.append(all.empty() ? "" : between).append(part);
  }
  return all;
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
  return formatted("%.9g s", seconds);
}

std::string escaped_markup(std::string_view text) {
  std::string escaped;
  for (const char letter : printable(text)) {
    if (std::string_view("<>&\"'").find(letter) == std::string_view::npos) {
      escaped += letter;
    } else {
      escaped += formatted("&#%d;", letter);
    }
  }
  return escaped;
}

}  // namespace driftlock::cli
