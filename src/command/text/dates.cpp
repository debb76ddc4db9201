#include "src/command/text/dates.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cmath>
#include <ctime>
#include <utility>

#include "src/command/text/cells.hpp"

namespace driftlock::table {
namespace {

// Each take_*() consumes its match from the front of `text`, and nothing if there is no match.

bool take(std::string_view& text, std::string_view any_of) {
  if (text.empty() || any_of.find(text[0]) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

void skip(std::string_view& text, std::string_view any_of) {
  text.remove_prefix(std::min(text.find_first_not_of(any_of), text.size()));
}

// By strptime(). A number must end where the format ends.
bool take(std::string_view& text, const char* format, std::tm& fields) {
  std::array<char, 32> head{};
  text.copy(head.data(), head.size() - 1);
  std::tm read = fields;
  const char* const end = strptime(head.data(), format, &read);
  if (end == nullptr || (is_digit(*end) && is_digit(*(end - 1)))) return false;
  text.remove_prefix(end - head.data());
  fields = read;
  return true;
}

bool take_any(std::string_view& text, std::initializer_list<const char*> formats, std::tm& fields) {
  return std::ranges::any_of(formats, [&](const char* each) { return take(text, each, fields); });
}

// A number before a colon is an hour.
bool take_year(std::string_view& text, std::tm& fields) {
  std::string_view rest = text;
  skip(rest, " ,.-/");
  std::tm read = fields;
  if (!take_any(rest, {"%y", "%Y"}, read) || rest.starts_with(':')) return false;
  text = rest;
  fields = read;
  return true;
}

Date scan_day(std::string_view& text, DateOrder order, std::tm& fields) {
  constexpr int kYear1000 = -900;  // in a std::tm
  const std::string_view whole = text;
  if (take_any(text, {"%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d"}, fields) && fields.tm_year > kYear1000)
    return {.calendar = Calendar::kFull};
  text = whole;
  const bool by_order = order == DateOrder::kDayFirst
                            ? take_any(text, {"%d/%m/", "%d-%m-"}, fields)
                            : take_any(text, {"%m/%d/", "%m-%d-"}, fields);
  if (by_order || take(text, "%d.%m.", fields)) {
    if (!take_year(text, fields) || fields.tm_year < 0) return {};
    return {.calendar = Calendar::kFull, .by_order = by_order};
  }
  // Some spreadsheets write "Sept".
  if (!take_any(text,
                {"%b %d", "%b. %d", "%b-%d", "%bt %d", "%d %bt", "%d-%bt", "%d %b", "%d-%b",
                 "%d/%b", "%d. %b"},
                fields))
    return {};
  if (take_year(text, fields)) return {.calendar = Calendar::kFull};
  fields.tm_year = 72;  // a leap year
  return {.calendar = Calendar::kNoYear};
}

Date take_day(std::string_view& text, DateOrder order) {
  std::string_view rest = text;
  std::tm fields{};
  if (!rest.empty() && !is_digit(rest[0]) && take(rest, " %a", fields)) skip(rest, ", ");
  skip(rest, " ");
  Date date = scan_day(rest, order, fields);
  const auto day = std::chrono::year(1900 + fields.tm_year) / (fields.tm_mon + 1) / fields.tm_mday;
  if (date.calendar == Calendar::kNone || !day.ok()) return {};
  text = rest;
  date.seconds =
      static_cast<double>(std::chrono::sys_days(day).time_since_epoch().count()) * kDay_s;
  return date;
}

// Takes the next word, in any case, if it is one of `words`.
std::string take_word(std::string_view& text, std::initializer_list<std::string_view> words) {
  std::string_view rest = text;
  skip(rest, " ");
  const auto* const end =
      std::ranges::find_if(rest, [](unsigned char each) { return std::isalpha(each) == 0; });
  std::string word = lower({rest.begin(), end});
  if (word.empty() || !is_one_of(word, words)) return "";
  text = rest.substr(word.size());
  return word;
}

// Seconds east of UTC. A zone's name is passed over: one may stand for several zones.
double take_zone(std::string_view& text) {
  constexpr long kOffsetMaxS = 15 * 3600L;
  take_word(text, {"z",   "utc", "gmt", "tai", "cet", "cest", "eet", "eest", "bst", "msk", "ist",
                   "jst", "kst", "est", "edt", "cst", "cdt",  "mst", "mdt",  "pst", "pdt"});
  std::string_view rest = text;
  const bool apart = take(rest, " ");
  if (!rest.starts_with('+') && !rest.starts_with('-')) return 0.0;
  // After a blank, only a whole offset differs from a number in the next column.
  const std::size_t length = rest.size();
  std::tm fields{};
  if (std::string_view hour = rest.substr(1); !apart && take(hour, "%H", fields) && hour.empty()) {
    text = hour;
    return (rest[0] == '-' ? -3600.0 : 3600.0) * fields.tm_hour;
  }
  if (!take(rest, "%z", fields) || std::labs(fields.tm_gmtoff) >= kOffsetMaxS) return 0.0;
  if (apart && (length - rest.size() < 5 || fields.tm_gmtoff % 900 != 0)) return 0.0;
  text = rest;
  return static_cast<double>(fields.tm_gmtoff);
}

std::optional<double> take_time(std::string_view& text) {
  std::string_view rest = text;
  skip(rest, " T_,");
  std::tm fields{};
  if (!take(rest, "%H:%M", fields)) {
    if (!take(rest, "24:%M", fields)) return std::nullopt;
    fields.tm_hour = 24;
  }
  if (rest.starts_with(':') && !take(rest, ":%S", fields)) return std::nullopt;
  double seconds = fields.tm_sec;
  if (take(rest, ".,")) {  // strptime() knows no fractions
    for (double place = 0.1; !rest.empty() && is_digit(rest[0]); rest.remove_prefix(1))
      seconds += (rest[0] - '0') * std::exchange(place, place / 10);
  }
  if (const std::string half = take_word(rest, {"am", "pm"}); !half.empty())
    fields.tm_hour = fields.tm_hour % 12 + (half == "pm" ? 12 : 0);
  seconds -= take_zone(rest);
  text = rest;
  return fields.tm_hour * 3600.0 + fields.tm_min * 60.0 + seconds;
}

// Whether `text` begins like `form`, in which 0 stands for any digit.
bool has_form(std::string_view text, std::string_view form) {
  return text.size() >= form.size() &&
         std::equal(form.begin(), form.end(), text.begin(), [](char wanted, char letter) {
           return wanted == '0' ? is_digit(letter) : wanted == letter;
         });
}

// 20260302T100000 with its marks; empty if it is not of that form.
std::string with_marks(std::string_view text) {
  if (!has_form(text, "20000000") || text[1] != '0') return "";
  std::string_view time = text.substr(8);
  take(time, "T _-");
  if (!has_form(time, "000000")) return "";
  return std::string(text.substr(0, 8)).insert(6, "-").insert(4, "-").append("T") +
         std::string(time).insert(4, ":").insert(2, ":");
}

}  // namespace

std::optional<Date> parse_leading_date(std::string_view text, DateOrder order) {
  std::string_view rest = text;
  Date date = take_day(rest, order);
  const std::optional<double> time_s = take_time(rest);
  if (!time_s && date.calendar != Calendar::kFull) return std::nullopt;
  if (date.calendar == Calendar::kNone) date.calendar = Calendar::kTimeOfDay;
  date.seconds += time_s.value_or(0.0);
  if (date.calendar != Calendar::kFull)
    date.period_s = date.calendar == Calendar::kNoYear ? 366 * kDay_s : kDay_s;
  date.length = text.size() - rest.size();
  return date;
}

std::optional<Date> parse_date(std::string_view text, DateOrder order) {
  if (const std::string marked = with_marks(text); !marked.empty())
    return parse_date(marked, order);
  if (has_form(text, "00:00.0") || has_form(text, "00:00,0")) {
    const auto time = parse_date(std::string("00:").append(text), order);
    return time ? std::optional(Date{.seconds = time->seconds, .period_s = 3600.0}) : time;
  }
  const std::optional<Date> date = parse_leading_date(text, order);
  return date && date->length == text.size() ? date : std::nullopt;
}

double seconds_following(const Date& date, double before_s) {
  const double period_s = date.period_s;
  if (period_s == 0.0) return date.seconds;
  return date.seconds + period_s * std::max(std::round((before_s - date.seconds) / period_s), 0.0);
}

}  // namespace driftlock::table
