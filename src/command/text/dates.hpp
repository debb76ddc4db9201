// Dates and times of day as logs and spreadsheets write them: 2026-03-02T10:00:00.5+01:00,
// Mar  2 10:00:00, 2.3.2026 10:00, 3/2/26 10:00:00 AM, 02-Mar-2026, 10:00:00, 20260302T100000, and
// the minutes and seconds 59:30.5. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace driftlock::table {

inline constexpr double kDay_s = 86'400.0;

// How much of the calendar a time tells.
enum class Calendar { kNone, kTimeOfDay, kNoYear, kFull };
enum class DateOrder { kDayFirst, kMonthFirst };

struct Date {
  double seconds = 0.0;  // since 1970, in UTC if a zone is given; without a year, in 1972
  Calendar calendar = Calendar::kNone;
  bool by_order = false;  // day and month were told apart by the order that was asked for
  std::size_t length = 0;
  double period_s = 0.0;  // wrap-around period; 0: none
};

// The date that `text` begins with.
[[nodiscard]] std::optional<Date> parse_leading_date(std::string_view text,
                                                     DateOrder order = DateOrder::kDayFirst);
// Like parse_leading_date(), but nothing may follow the date.
[[nodiscard]] std::optional<Date> parse_date(std::string_view text, DateOrder order);
// The date's seconds, unwrapped after `before_s` if it lacks the hour, day or year.
[[nodiscard]] double seconds_following(const Date& date, double before_s);

[[nodiscard]] constexpr double seconds_of_mjd(double mjd) {
  return (mjd - 40'587.0) * kDay_s;
}

}  // namespace driftlock::table
