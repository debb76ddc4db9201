#include "src/command/text/dates.hpp"

#include <array>
#include <cctype>
#include <chrono>
#include <cmath>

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

// -1 if there is none.
int take_number(std::string_view& text, int digits_max) {
  int value = -1;
  for (; digits_max > 0 && !text.empty() && is_digit(text[0]); --digits_max) {
    value = std::max(value, 0) * 10 + (text[0] - '0');
    text.remove_prefix(1);
  }
  return value;
}

// Which of the names, from 1; they may be cut to three letters. 0 if it is none.
int take_name(std::string_view& text, std::initializer_list<std::string_view> names) {
  std::string_view rest = text;
  skip(rest, " ");
  std::size_t length = 0;
  while (length < rest.size() && std::isalpha(static_cast<unsigned char>(rest[length]))) ++length;
  if (length == 0) return 0;
  const std::string word = lower(rest.substr(0, length));
  int number = 0;
  for (const std::string_view name : names) {
    ++number;
    if (name != word && (length < 3 || !name.starts_with(word))) continue;
    text = rest.substr(length);
    return number;
  }
  return 0;
}

int take_month(std::string_view& text) {
  return take_name(text, {"january", "february", "march", "april", "may", "june", "july", "august",
                          "september", "october", "november", "december"});
}

struct Day {
  int year = -1;
  int month = 0;
  int day = 0;
  bool by_order = false;
};

int take_year(std::string_view& text) {
  std::string_view rest = text;
  skip(rest, " ,.-/");
  const int year = take_number(rest, 4);
  if (year < 0 || rest.starts_with(':')) return -1;
  text = rest;
  return year < 100 ? year + (year < 70 ? 2000 : 1900) : year;
}

Day scan_day(std::string_view& text, DateOrder order) {
  if (const int month = take_month(text)) {
    skip(text, " .-");
    const int day = take_number(text, 2);
    return {take_year(text), month, day};
  }
  const int first = take_number(text, 4);
  const std::string_view mark = text.substr(0, 1);
  if (first < 0 || !take(text, "-/. ")) return {};
  if (const int month = take_month(text)) return {take_year(text), month, first};
  const int second = take_number(text, 2);
  if (mark == " " || !take(text, mark)) return {};
  if (first > 1000) return {first, second, take_number(text, 2)};
  const int year = take_year(text);
  if (year < 1900) return {};
  if (mark == ".") return {year, second, first};
  return order == DateOrder::kDayFirst ? Day{year, second, first, true}
                                       : Day{year, first, second, true};
}

Date take_day(std::string_view& text, DateOrder order) {
  constexpr int kLeapYear = 1972;
  std::string_view rest = text;
  if (take_name(rest,
                {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"})) {
    skip(rest, ", ");
  }
  const Day found = scan_day(rest, order);
  const auto day =
      std::chrono::year(found.year < 0 ? kLeapYear : found.year) / found.month / found.day;
  if (found.day > 31 || found.month > 12 || !day.ok()) return {};
  text = rest;
  return {static_cast<double>(std::chrono::sys_days(day).time_since_epoch().count()) * kDay_s,
          found.year < 0 ? Calendar::kNoYear : Calendar::kFull, found.by_order};
}

// Seconds east of UTC. A zone's name is passed over: one may stand for several zones.
double take_zone(std::string_view& text) {
  take_name(text, {"z",   "utc", "gmt", "tai", "cet", "cest", "eet", "eest", "bst", "msk", "ist",
                   "jst", "kst", "est", "edt", "cst", "cdt",  "mst", "mdt",  "pst", "pdt"});
  std::string_view rest = text;
  const bool apart = take(rest, " ");
  const double sign = rest.starts_with('-') ? -1.0 : 1.0;
  if (!take(rest, "+-")) return 0.0;
  const int hours = take_number(rest, 2);
  take(rest, ":");
  const int minutes = take_number(rest, 2);
  if (hours < 0 || hours > 14 || (apart && minutes % 15 != 0)) return 0.0;
  text = rest;
  return sign * (hours * 3600.0 + std::max(minutes, 0) * 60.0);
}

std::optional<double> take_time(std::string_view& text) {
  std::string_view rest = text;
  skip(rest, " T_,");
  int hours = take_number(rest, 2);
  const int minutes = take(rest, ":") ? take_number(rest, 2) : -1;
  double seconds = take(rest, ":") ? take_number(rest, 2) : 0;
  if (hours < 0 || hours > 24 || minutes < 0 || minutes > 59 || seconds < 0 || seconds > 60) {
    return std::nullopt;
  }
  if (take(rest, ".,")) {
    double place = 1.0;
    while (!rest.empty() && is_digit(rest[0])) seconds += take_number(rest, 1) * (place /= 10);
  }
  if (const int half = take_name(rest, {"am", "pm"})) hours = hours % 12 + 12 * (half - 1);
  seconds -= take_zone(rest);
  text = rest;
  return hours * 3600.0 + minutes * 60.0 + seconds;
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
