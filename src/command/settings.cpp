#include "src/command/settings.hpp"

#include <cmath>
#include <cstdlib>

namespace driftlock::cli {

void take_settings(const SettingsFile& file, Settings& settings) {
  if (!file.server.empty()) settings.server = file.server;
  if (!file.key_file.empty()) settings.key_file = file.key_file;
  if (!file.admin.empty()) settings.admin = file.admin;
  if (!file.server.empty()) settings.server_origin = Origin::kFile;
  if (!file.admin.empty()) settings.admin_origin = Origin::kFile;
  if (file.client_id != 0) settings.client_id = file.client_id;
  settings.namespace_id = file.namespace_id;
  settings.tell = file.tell;
  settings.usual_description = file.description;
}

Result<Nanoseconds> parse_duration(const std::string& text) {
  if (text == "forever") return kNever;
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  const std::string unit = end;
  double scale = 0;
  if (unit.empty() || unit == "s") scale = 1e9;
  if (unit == "ms") scale = 1e6;
  if (unit == "us") scale = 1e3;
  if (unit == "m") scale = 60e9;
  if (unit == "h") scale = 3600e9;
  if (unit == "d") scale = 86400e9;
  constexpr double kLongest = 1e9 * 86400 * 366;
  if (end == text.c_str() || scale == 0 || !(number >= 0) || number * scale > kLongest) {
    return Error{"\"" + text +
                 "\" is not a duration such as 2.5, 500ms, 10s, 5m, 1h, 7d or forever"};
  }
  return static_cast<Nanoseconds>(std::llround(number * scale));
}

}  // namespace driftlock::cli
