// Sources: chrony.conf(5), "log"; ntpd's "Monitoring Options"; the messages of linuxptp. An offset
// is positive if the clock is ahead, so those that NTP counts the other way are negated.
#include "src/command/clock/read/log_line.hpp"

#include <nlohmann/json.hpp>

#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using table::is_one_of;
constexpr auto kNowhere = std::string_view::npos;

// The fields of a line from some place on; those beyond its end are empty.
struct LogFields {
  const table::Row& all;
  std::size_t first;

  [[nodiscard]] std::size_t size() const { return all.size() - first; }
  std::string_view operator[](std::size_t i) const { return i < size() ? all[first + i] : ""; }
  [[nodiscard]] double number(std::size_t i) const {
    return table::parse_number((*this)[i]).value_or(kMissing);
  }
  [[nodiscard]] bool is_exponential(std::size_t i) const {
    return (*this)[i].find('e') != kNowhere && !std::isnan(number(i));
  }
  [[nodiscard]] bool has_decimals(std::size_t i, std::size_t least) const {
    const std::size_t point = (*this)[i].find('.');
    return point != kNowhere && (*this)[i].size() > point + least && !std::isnan(number(i));
  }
  [[nodiscard]] double number_after(std::string_view word) const {
    for (std::size_t i = 0; i < size(); ++i) {
      if ((*this)[i] == word) return number(i + 1);
    }
    return kMissing;
  }
};

// Without the file's name or line number that grep puts in front.
std::string_view after_colon(std::string_view word) {
  return word.substr(word.rfind(':') + 1);
}

LogLine offset_line(const char* format, const char* column, const LogFields& fields, std::size_t at,
                    double sign = 1.0) {
  LogLine line;
  line.format = format;
  line.column = column;
  line.field = fields.first + at;
  line.reading.value = sign * fields.number(at);
  return line;
}

LogLine chrony_tracking(const LogFields& fields) {
  LogLine line = offset_line("chrony tracking log", "Offset", fields, 6);
  line.reading.delay_ns = fields.number(11) * 1e9 / 2;
  // "Max. error" covers the time before the line, so it does not include the line's offset.
  line.reading.bound_ns = std::max(fields.number(13), std::fabs(line.reading.value)) * 1e9;
  if (fields[7] == "?" || fields[2] == "127.127.1.1") {  // the second is chronyd's `local`
    line.unreferenced = true;
    line.kind = LogLine::Kind::kState;
    line.text = "not synchronized";
  } else {
    line.text = line.selected = fields[2];
  }
  return line;
}

std::optional<LogLine> chrony_source(const LogFields& fields) {
  const auto is_leap = [&](std::size_t i) { return is_one_of(fields[i], {"N", "+", "-", "?"}); };
  if (fields.size() >= 16 && is_leap(3) && fields.is_exponential(11)) {
    LogLine line = offset_line("chrony measurements log", "Offset (negated)", fields, 11, -1.0);
    line.reading.delay_ns = fields.number(12) * 1e9 / 2;
    line.reading.bound_ns =
        line.reading.delay_ns + 1e9 * (std::fabs(fields.number(11)) + fields.number(13) +
                                       fields.number(14) / 2 + fields.number(15));
    // A packet that has failed the tests of RFC 5905 is no measurement.
    if (fields[5] != "111" || fields[6] != "111") line.reading.value = kMissing;
    return line;
  }
  if (fields.size() == 9 && is_leap(4) && fields.is_exponential(7)) {
    return offset_line(
        fields[3] == "-" ? "chrony refclocks log (filtered)" : "chrony refclocks log",
        "Cooked offset (negated)", fields, 7, -1.0);
  }
  if (fields.size() >= 12 && std::isnan(fields.number(2)) && fields.is_exponential(3) &&
      fields.is_exponential(4) && fields.is_exponential(8)) {
    return offset_line("chrony statistics log", "Est offset", fields, 4);
  }
  return std::nullopt;
}

std::optional<LogLine> parse_chrony(const LogFields& fields) {
  const std::string_view day = after_colon(fields[0]);
  if (fields.size() < 8 || day.size() != 10 || day[4] != '-') return std::nullopt;
  const auto date = table::parse_date({day.begin(), fields[1].end()}, {});
  if (!date) return std::nullopt;
  const bool tracks = fields.is_exponential(6) && is_one_of(fields[7], {"N", "+", "-", "?"});
  std::optional<LogLine> line = tracks ? chrony_tracking(fields) : chrony_source(fields);
  if (line) line->date = date;
  if (line && !tracks) line->clock = fields[2];
  if (line) line->is_of_source = !tracks;
  return line;
}

std::optional<LogLine> parse_ntpd(const LogFields& fields) {
  if (fields.size() < 7 || fields.size() > 8 || fields[0].size() != 5) return std::nullopt;
  if (!(fields.number(0) > 40'000 && fields.number(1) <= table::kDay_s + 1)) return std::nullopt;
  LogLine line;
  if (fields.size() == 7 && fields.has_decimals(2, 6) && fields.has_decimals(4, 6) &&
      fields[6].size() <= 2) {
    line = offset_line("ntpd loopstats", "offset (negated)", fields, 2, -1.0);
  } else if (std::isnan(fields.number(2)) && fields[3].size() <= 4 && fields.has_decimals(4, 6)) {
    line = offset_line("ntpd peerstats", "offset (negated)", fields, 4, -1.0);
    line.clock = fields[2];
    line.is_of_source = true;
    // In the select field of the peer status word, 6 is the system peer and 7 the PPS peer.
    if ((std::strtoul(std::string(fields[3]).c_str(), nullptr, 16) >> 8 & 7) >= 6)
      line.selected = line.clock;
    line.reading.delay_ns = fields.number(5) * 1e9 / 2;
  } else {
    return std::nullopt;
  }
  line.date = {table::seconds_of_mjd(fields.number(0)) + fields.number(1), table::Calendar::kFull};
  return line;
}

// Time, state, master, one-way delay, offset, two delays, drift, and the type of the last message.
// Only a Sync ("S") brings a new offset.
std::optional<LogLine> parse_ptpd(std::string_view text) {
  const std::size_t mark = text.find_first_of(",;\t|");
  if (mark == kNowhere) return std::nullopt;
  table::Row cells;
  table::split(text, text[mark], cells);
  if (cells.size() < 2) return std::nullopt;
  const LogFields fields{cells,
                         table::is_number(cells[1]) ? 2U : 1U};  // Unix time may follow the date
  const bool follows = fields[0] == "slv";
  if (follows ? fields[7] != "S"
              : !is_one_of(fields[0], {"lstn_init", "lstn_reset", "flt", "mst", "dsbl"}))
    return std::nullopt;
  LogLine line = offset_line("ptpd statistics", "Offset From Master", fields, 3);
  line.date = table::parse_date(cells[0], {});
  if (const auto unix_s = table::parse_number(cells[0]); unix_s > 1e9)
    line.date = {*unix_s, table::Calendar::kFull};
  if (!line.date) return std::nullopt;
  line.reading.delay_ns = fields.number(2) * 1e9;
  line.kind = follows ? LogLine::Kind::kOffset : LogLine::Kind::kState;
  line.text = follows ? std::string(fields[1]) : "state " + std::string(fields[0]);
  line.unreferenced = !follows;
  return line;
}

// What ts2phc and phc2sys say while they have no source.
bool says_no_source(std::string_view message) {
  constexpr std::array kBeginnings{"source ts not valid",    "reference clock (",
                                   "nmea source timed out",  "nmea: rmc time stamp stale",
                                   "source clock not ready", "master clock not ready",
                                   "no PHC ready",           "Waiting for ptp4l"};
  return std::ranges::any_of(kBeginnings,
                             [message](const char* each) { return message.starts_with(each); });
}

std::optional<LogLine> linuxptp_message(const LogFields& fields) {
  LogLine line = offset_line("linuxptp log", "offset", fields, 1);
  const std::string_view message(fields[0].begin(), fields.all.back().end());
  line.is_for_all = says_no_source(message);
  // In holdover ts2phc measures against pulses whose time nobody confirms.
  if (line.is_for_all || (fields[0] == "offset" && fields[5] == "holdover")) {
    line.kind = LogLine::Kind::kState;
    line.text = line.is_for_all ? message : "holdover";
    line.unreferenced = true;
  } else if (fields[0] == "offset" && fields[2].starts_with('s') && fields[3] == "freq") {
    if (fields[2] == "s0") line.servo = LogLine::Servo::kUnlocked;
    if (fields[2] == "s1") line.servo = LogLine::Servo::kStepped;
  } else if (fields[0] == "rms" && fields[2] == "max" && fields[4] == "freq") {
    line = offset_line("linuxptp log", "max of each summary", fields, 3);
    line.kind = LogLine::Kind::kSummary;
  } else if (fields[0] == "selected" && (fields[1] == "best" || fields[1] == "local")) {
    line.kind = LogLine::Kind::kReference;
    line.text = fields[1] == "best" ? "grandmaster " + std::string(fields[4]) : "its own clock";
    line.unreferenced = fields[1] == "local";
  } else if (fields[0] == "port" && (fields[3] == "to" || fields[4] == "to")) {
    line.kind = LogLine::Kind::kState;
    line.text = message;
    line.unreferenced = line.text.find("SLAVE to ") != kNowhere;
  } else {
    return std::nullopt;
  }
  line.unit = "ns";
  line.reading.delay_ns = fields.number_after("delay");
  return line;
}

// "ptp4l[812]:" is a process, "ptp4l[12.345]:" and "[12.345]" the uptime, "[eth0.config:6]" a tag
// with the message's level. Returns what of the word names the clock.
std::string_view read_prefix_word(std::string_view word, LogLine& line) {
  const std::size_t open = word.find('[');
  const std::size_t close = word.find(']');
  if (close == kNowhere || (open != kNowhere && open > close)) {
    if (word.ends_with(':')) word.remove_suffix(1);
    const bool names =
        !is_one_of(word, {"master", "phc", "sys", "[", "-"}) && !table::is_number(word);
    if (!table::parse_leading_date(word)) return names ? word : "";
    line.clock.clear();  // what came before a time was its date, in another language
    return "";
  }
  const std::size_t begin = open == kNowhere ? 0 : open + 1;
  const std::string_view inner = word.substr(begin, close - begin);
  const auto number = table::parse_number(inner);
  if (!number) return table::parse_leading_date(inner) ? "" : inner.substr(0, inner.find(':'));
  if (inner.find('.') == kNowhere) {
    line.process = inner;
  } else {
    line.uptime_s = *number;
  }
  return open == kNowhere ? "" : after_colon(word.substr(0, open));
}

// A date may stand behind a file's name (grep), a priority or a bracket.
std::string_view read_prefix_date(std::string_view prefix, LogLine& line) {
  for (const std::size_t at :
       {std::size_t{0}, prefix.find_first_of(":>[") + 1, prefix.find(' ') + 1}) {
    line.date = table::parse_leading_date(prefix.substr(at));
    // The end of a date that is not understood would pass for a time of day.
    if (line.date && at > 1 && line.date->calendar == table::Calendar::kTimeOfDay)
      line.date.reset();
    if (line.date) return prefix.substr(at + line.date->length);
  }
  const double epoch_s = table::parse_number(prefix.substr(0, prefix.find(' '))).value_or(0.0);
  if (epoch_s > 1e9) line.date = {epoch_s, table::Calendar::kFull};
  return prefix;
}

// Host, program, tag and device together name the clock.
void read_prefix(std::string_view prefix, LogLine& line) {
  table::Row words;
  std::string rest(read_prefix_date(table::trimmed(prefix), line));
  // The message may be quoted in a table's row.
  std::ranges::replace_if(
      rest, [](char mark) { return mark == ',' || mark == ';'; }, ' ');
  table::split(rest, table::kBlanks, words);
  for (const std::string_view word : words) {
    const std::string_view name = read_prefix_word(word, line);
    if (!line.clock.ends_with(name)) line.clock.append(line.clock.empty() ? "" : " ").append(name);
  }
}

}  // namespace

void unwrap_log_line(std::string& line) {
  if (line.find('{') > 1 || line.find("\"MESSAGE\"") == kNowhere) {
    std::ranges::replace(line, '"', ' ');
    return;
  }
  const auto entry = nlohmann::json::parse(
      line.substr(line.find('{'), line.rfind('}') + 1 - line.find('{')), nullptr, false);
  const auto field = [&](const char* name) {
    return entry.contains(name) && entry[name].is_string() ? entry[name].get<std::string>() : "";
  };
  const double time_us = table::parse_number(field("__REALTIME_TIMESTAMP")).value_or(0.0);
  line = formatted("{:.6f} {} {}[{}]: {}", time_us * 1e-6, field("_HOSTNAME"),
                   field("SYSLOG_IDENTIFIER"), field("_PID"), field("MESSAGE"));
}

std::optional<LogLine> parse_log_line(std::string_view line, const table::Row& fields) {
  if (fields.empty() || fields[0].starts_with('#')) return std::nullopt;
  for (std::size_t first = 0; first < fields.size(); ++first) {
    const LogFields rest{fields, first};
    if (auto found = parse_chrony(rest)) return found;
    if (first == 0 || fields[first - 1].ends_with(':')) {
      if (auto found = parse_ntpd(rest)) return found;
    }
    if (!is_one_of(rest[0], {"offset", "rms", "selected", "port"}) &&
        !says_no_source({rest[0].begin(), line.end()}))
      continue;
    if (auto found = linuxptp_message(rest)) {
      read_prefix({line.begin(), rest[0].begin()}, *found);
      return found;
    }
  }
  return parse_ptpd(line);
}

}  // namespace driftlock::cli
