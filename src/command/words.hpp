// Figures in words for people: three digits, and the unit that suits them. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/base/formatted.hpp"
#include "src/base/text_lists.hpp"
#include "src/base/time_text.hpp"
#include "src/command/text/dates.hpp"

namespace driftlock::cli {

using driftlock::time_text;
// "12.3 ppb"
[[nodiscard]] std::string rate_text(double ppb);
// "1 gap", "2 gaps"
[[nodiscard]] std::string counted(std::size_t count, const char* noun);
// Formats with strftime.
[[nodiscard]] std::string date_text(double seconds, const char* format);
// As much of the date as is known, else "1234.5 s".
[[nodiscard]] std::string moment_text(double seconds, table::Calendar calendar);
// Escapes text for HTML and SVG elements and attributes.
[[nodiscard]] std::string escaped_markup(std::string_view text);

}  // namespace driftlock::cli
