#include "src/command/clock/read/clock_record.hpp"

#include <span>

#include "src/command/text/cells.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using Readings = std::vector<Reading>;

constexpr double kLargest_ns = 1e20;  // 3000 years

double rounded(double value, int digits) {
  if (value == 0.0) return 0.0;
  const double scale = std::pow(10.0, digits - 1 - std::floor(std::log10(std::fabs(value))));
  return scale >= 1.0 ? std::round(value * scale) / scale
                      : std::round(value * scale) * std::round(1.0 / scale);
}

std::optional<Unit> unit_of_input(const std::string& input) {
  if (input == "phase-s") return find_unit("s");
  if (input == "offset") return find_unit("ns");
  if (input == "freq-hz") return find_unit("Hz");
  return input == "freq" ? find_unit("s/s") : std::nullopt;
}

Status settle_unit(ClockRecord& record, const SeriesOptions& options) {
  if (!options.unit.empty()) {
    record.unit = find_unit(options.unit);
    if (!record.unit) return Error{"--unit is s, ms, us, ns, ps, s/s, ppm, ppb or Hz"};
  } else if (const auto given = unit_of_input(options.input)) {
    if (record.unit && std::string_view(given->name) != record.unit->name && options.scale == 1.0) {
      return Error{
          formatted("the file's unit is {}, and --input {} means {}: leave --input out, "
                    "or overrule the file with --unit",
                    record.unit->name, options.input, given->name)};
    }
    record.unit = given;
  } else if (!record.unit) {
    record.unit = Unit{};
    record.unit_assumed = options.scale == 1.0;
    record.notes.emplace_back("no unit is stated, so seconds are assumed (--unit)");
  }
  return done();
}

std::vector<double> forward_steps(const Readings& readings) {
  std::vector<double> steps;
  for (std::size_t k = 1; k < readings.size(); ++k) {
    const double step = readings[k].time_s - readings[k - 1].time_s;
    if (step > 0.0) steps.push_back(step);
  }
  return steps;
}

// Time that goes back is a reboot, the end of summer time, or files joined in another order.
void mark_returns(ClockRecord& record) {
  const double usual_s = std::fmax(median(forward_steps(record.readings)), 0.0);
  double shift_s = 0.0;
  std::size_t returns = 0;
  for (std::size_t k = 1; k < record.readings.size(); ++k) {
    Reading& reading = record.readings[k];
    const double back_s = record.readings[k - 1].time_s - (reading.time_s + shift_s);
    if (back_s > 0.0) {
      ++returns;
      reading.restarts = true;
      if (record.calendar == table::Calendar::kNone) shift_s += back_s + usual_s;
    }
    reading.time_s += shift_s;
  }
  if (returns != 0) record.notes.push_back("the time goes back at " + counted(returns, "place"));
}

// Stamps that are coarser than the readings' pace: those of one stamp share its span evenly.
void spread_equal_times(ClockRecord& record) {
  Readings& readings = record.readings;
  std::vector<double> sizes{1.0};
  bool repeats = true;  // lines that were written twice
  for (std::size_t k = 1; k < readings.size(); ++k) {
    if (readings[k].time_s != readings[k - 1].time_s) sizes.push_back(0.0);
    if (++sizes.back() > 1 && readings[k].value != readings[k - 1].value) repeats = false;
  }
  const double usual = median(sizes);
  if (repeats || usual < 2.0 || sizes.size() < 2) return;
  const double span_s = median(forward_steps(readings));
  std::size_t k = 0;
  for (const double size : sizes) {
    const double places = size >= 0.75 * usual ? size : usual;
    const double first = k == 0 ? places - size : 0.0;
    for (int i = 0; i < size; ++i) readings[k++].time_s += span_s * (first + i) / places;
  }
  record.notes.push_back(
      formatted("about {:.0f} values share each time and are spread evenly", usual));
}

// The mean of the usual steps, since single ones are rounded; a round number if it is near one.
// A row without a value may belong to a faster clock of the same table.
double usual_interval(Readings readings) {
  std::erase_if(readings, [](const Reading& each) { return std::isnan(each.value); });
  const std::vector<double> steps = forward_steps(readings);
  const double middle = median(steps);
  double sum = 0.0;
  double count = 0.0;
  for (const double step : steps) {
    if (std::fabs(step - middle) >= middle / 2) continue;
    sum += step;
    ++count;
  }
  const double mean = sum / count;
  for (const double round : {std::exp2(std::round(std::log2(mean))), rounded(mean, 2)}) {
    if (std::fabs(mean / round - 1.0) < 5e-4) return round;
  }
  return mean;
}

Status settle_times(ClockRecord& record, const SeriesOptions& options) {
  Readings& readings = record.readings;
  if (options.interval_s > 0.0) record.interval_s = options.interval_s;
  if (std::isnan(readings[0].time_s) || options.time_column == "none") {
    if (record.interval_s <= 0.0) {
      record.interval_s = 1.0;
      record.notes.emplace_back("no times are stated, so 1 s is assumed (--tau)");
    }
    record.calendar = table::Calendar::kNone;
    double count = 0.0;
    for (Reading& reading : readings) reading.time_s = record.interval_s * count++;
    return done();
  }
  mark_returns(record);
  spread_equal_times(record);
  if (record.interval_s <= 0.0) record.interval_s = usual_interval(readings);
  if (record.interval_s >= 1e-9 && record.interval_s <= 1e9) return done();
  return Error{"the times do not advance by 1 ns to 30 years: give --time-column none and --tau"};
}

bool has_enough_values(const ClockRecord& record) {
  const auto has_value = [](const Reading& each) { return !std::isnan(each.value); };
  return std::cmp_greater_equal(
      std::count_if(record.readings.begin(), record.readings.end(), has_value), kReadingsMin);
}

// Of the skipped events, only the choice of reference is kept.
Status skip_start(ClockRecord& record, double skip_s) {
  if (skip_s <= 0.0) return done();
  Readings& readings = record.readings;
  std::size_t k = 0;
  for (; k < readings.size() && readings[k].time_s < readings[0].time_s + skip_s; ++k)
    readings[k].value = kMissing;
  if (!has_enough_values(record)) return Error{"--skip leaves fewer than 8 values"};
  std::erase_if(record.events, [k](const ClockEvent& event) {
    return event.reading < k && event.kind != ClockEvent::Kind::kReference;
  });
  record.notes.push_back("the first " + time_text(skip_s * 1e9) + " skipped");
  return done();
}

void drop_missing(ClockRecord& record) {
  Readings& readings = record.readings;
  auto event = record.events.begin();
  std::size_t kept = 0;
  bool restarts = false;
  bool unreferenced = false;
  for (std::size_t k = 0; k < readings.size(); ++k) {
    for (; event != record.events.end() && event->reading <= k; ++event) event->reading = kept;
    restarts = restarts || readings[k].restarts;
    unreferenced = unreferenced || readings[k].unreferenced;
    if (std::isnan(readings[k].value)) continue;
    record.silent_at_end_s = readings.back().time_s - readings[k].time_s;
    readings[kept] = readings[k];
    readings[kept].unreferenced = std::exchange(unreferenced, false);
    readings[kept++].restarts = std::exchange(restarts, false);
  }
  readings.resize(kept);
  record.ends_unreferenced = record.ends_unreferenced || unreferenced;
  for (ClockEvent& each : record.events) each.reading = std::min(each.reading, kept - 1);
}

// What the phase did while no frequency was read is not known: it restarts.
void integrate(ClockRecord& record, double nominal_hz) {
  Readings phase;
  double phase_ns = 0.0;
  for (const Reading& reading : record.readings) {
    if (phase.empty() || reading.restarts ||
        reading.time_s - phase.back().time_s > record.interval_s / 2) {
      phase.push_back({.time_s = reading.time_s, .value = phase_ns, .restarts = !phase.empty()});
    }
    const double rate =
        nominal_hz > 0.0 ? (reading.value - nominal_hz) / nominal_hz : reading.value;
    phase_ns += rate * record.interval_s * 1e9;
    phase.push_back({.time_s = reading.time_s + record.interval_s, .value = phase_ns});
  }
  record.readings = std::move(phase);
  record.holds = ClockRecord::Holds::kOscillator;
}

Status convert_to_phase(ClockRecord& record, const SeriesOptions& options) {
  const Unit unit = *record.unit;
  for (Reading& reading : record.readings)
    reading.value = reading.value * options.scale * unit.factor;
  double nominal_hz = 0.0;
  if (unit.of == Unit::Of::kHertz) {
    nominal_hz =
        options.nominal_hz > 0.0 ? options.nominal_hz : rounded(record.readings[0].value, 4);
    if (!(nominal_hz > 0.0)) return Error{"a frequency in Hz is positive"};
    record.notes.push_back(formatted("nominal frequency {:.10g} Hz", nominal_hz));
  }
  if (unit.of != Unit::Of::kPhase) integrate(record, nominal_hz);
  for (const Reading& reading : record.readings) {
    if (std::fabs(reading.value) < kLargest_ns && std::fabs(reading.time_s) < kLargest_ns) continue;
    return Error{
        formatted("a phase of {:g} s at the time {:g} s is implausible for a clock: check --column "
                  "and --unit",
                  reading.value * 1e-9, reading.time_s)};
  }
  return done();
}

// Times of events and counters move one way, faster than any clock drifts.
Status check_is_offset(const ClockRecord& record, const SeriesOptions& options) {
  constexpr double kFastest_ppb = 1e7;
  if (!record.from_table || record.holds != ClockRecord::Holds::kOffsets || !options.input.empty())
    return done();
  const Readings& readings = record.readings;
  std::vector<double> moves;
  for (std::size_t k = 1; k < readings.size(); ++k)
    moves.push_back(readings[k].value - readings[k - 1].value);
  const bool one_way = quantile(moves, 0.02) * quantile(moves, 0.98) >= 0.0 && median(moves) != 0.0;
  const double rate_ppb = line_through(readings).slope;
  if (!one_way || std::fabs(rate_ppb) < kFastest_ppb) return done();
  return Error{formatted(
      "the values move one way by {:.3g} s each second, like times of events or a counter: "
      "check --column and --unit, or give --input if they are a clock's offsets",
      rate_ppb * 1e-9)};
}

Error too_few_values(const ClockRecord& record) {
  if (!record.ends_unreferenced && std::ranges::none_of(record.readings, &Reading::unreferenced))
    return {"fewer than 8 values"};
  return {"the clock was never synchronized to a master or server, or for fewer than 8 values"};
}

// Whether reading k is too close to `last_s` to take the next grid point.
bool is_early(const ClockRecord& record, std::size_t k, double last_s) {
  const auto miss = [&](std::size_t i) {
    return (record.readings[i].time_s - last_s) / record.interval_s - 1.0;
  };
  const bool next_is_nearer = k + 1 < record.readings.size() && std::fabs(miss(k + 1)) < -miss(k);
  return miss(k) < -0.5 || next_is_nearer;
}

// Grid points are counted from reading to reading, so that a slightly wrong interval creates no
// gaps. A gap that exceeds the remaining memory budget starts a new stretch.
void lay_on_grid(ClockRecord& record) {
  auto room = static_cast<double>(std::max<std::size_t>(record.readings.size(), 1 << 18));
  double last_s = record.readings[0].time_s;
  std::size_t early = 0;
  for (std::size_t k = 0; k < record.readings.size(); ++k) {
    const Reading& reading = record.readings[k];
    const bool begins = k == 0 || reading.restarts;
    if (!begins && is_early(record, k, last_s)) {
      ++early;
      continue;
    }
    const double missing = std::round((reading.time_s - last_s) / record.interval_s) - 1.0;
    if (k > 0 && (begins || missing > 0.0)) {
      ++record.gaps;
      record.longest_gap_s = std::max(record.longest_gap_s, reading.time_s - last_s);
    }
    if (begins || missing > room / 2) {
      record.stretches_ns.emplace_back();
      record.reading_at.emplace_back();
    } else if (missing > 0.0) {
      room -= missing;
      const std::size_t size =
          record.stretches_ns.back().size() + static_cast<std::size_t>(missing);
      record.stretches_ns.back().resize(size, kMissing);
      record.reading_at.back().resize(size, k - 1);
    }
    record.stretches_ns.back().push_back(reading.value);
    record.reading_at.back().push_back(k);
    last_s = reading.time_s;
  }
  if (early == 0) return;
  record.notes.push_back("deviations leave out " + counted(early, "value") +
                         " that came sooner than the interval (--tau)");
}

}  // namespace

std::optional<Unit> find_unit(std::string_view word) {
  using table::is_one_of;
  using Of = Unit::Of;
  const std::string name = table::lower(word);
  if (is_one_of(name, {"s", "sec", "secs", "second", "seconds"})) return Unit{};
  if (is_one_of(name, {"ms", "msec", "millis", "milliseconds"})) return Unit{"ms", Of::kPhase, 1e6};
  if (is_one_of(name, {"us", "µs", "μs", "usec", "micros", "microseconds"}))
    return Unit{"us", Of::kPhase, 1e3};
  if (is_one_of(name, {"ns", "nsec", "nanos", "nanoseconds"})) return Unit{"ns", Of::kPhase, 1.0};
  if (is_one_of(name, {"ps", "psec", "picoseconds"})) return Unit{"ps", Of::kPhase, 1e-3};
  if (is_one_of(name, {"s/s", "fractional"})) return Unit{"s/s", Of::kRate, 1.0};
  if (name == "ppm" || name == "us/s") return Unit{"ppm", Of::kRate, 1e-6};
  if (name == "ppb" || name == "ns/s") return Unit{"ppb", Of::kRate, 1e-9};
  if (name == "hz") return Unit{"Hz", Of::kHertz, 1.0};
  return std::nullopt;
}

Status finish_record(ClockRecord& record, const SeriesOptions& options) {
  if (!has_enough_values(record)) return too_few_values(record);
  if (Status unit = settle_unit(record, options); !unit.ok()) return unit;
  if (Status times = settle_times(record, options); !times.ok()) return times;
  if (Status skipped = skip_start(record, options.skip_s); !skipped.ok()) return skipped;
  drop_missing(record);
  if (Status phase = convert_to_phase(record, options); !phase.ok()) return phase;
  lay_on_grid(record);
  return check_is_offset(record, options);
}

std::string describe_reading(const ClockRecord& record) {
  std::string gaps = record.gaps == 0 ? "no gaps" : counted(record.gaps, "gap");
  if (record.longest_gap_s > 0.0)
    gaps += " (longest " + time_text(record.longest_gap_s * 1e9) + ")";
  const std::string values =
      formatted("{} {} {:.6g} s apart", record.readings.size(),
                record.unit->of == Unit::Of::kPhase ? "values" : "phase values", record.interval_s);
  const std::string read = joined(
      {record.format, record.name, record.column + " in " + record.unit->name, values, gaps}, ", ");
  return joined({read, joined(record.notes, "; ")}, "; ");
}

bool has_any(const ClockRecord& record, double Reading::*field) {
  return std::any_of(record.readings.begin(), record.readings.end(),
                     [&](const Reading& each) { return !std::isnan(each.*field); });
}

const std::vector<double>& longest_of(const PhaseStretches& stretches) {
  return *std::max_element(stretches.begin(), stretches.end(),
                           [](const auto& a, const auto& b) { return a.size() < b.size(); });
}

Line line_through(std::span<const Reading> readings) {
  return fit_line(readings.size(),
                  [&](std::size_t k) { return std::pair(readings[k].time_s, readings[k].value); });
}

double remove_mean_rate(ClockRecord& record) {
  Readings& readings = record.readings;
  double rate_ppb = 0.0;
  std::ptrdiff_t longest = 0;
  for (auto begin = readings.begin(), end = begin; begin != readings.end(); begin = end) {
    end =
        std::find_if(begin + 1, readings.end(), [](const Reading& each) { return each.restarts; });
    const Line line = line_through({begin, end});
    for (Reading& reading : std::span(begin, end)) reading.value -= line.at(reading.time_s);
    if (end - begin > longest) rate_ppb = line.slope;
    longest = std::max(longest, end - begin);
  }
  for (std::size_t i = 0; i < record.stretches_ns.size(); ++i) {
    std::vector<double>& stretch = record.stretches_ns[i];
    for (std::size_t k = 0; k < stretch.size(); ++k) {
      if (!std::isnan(stretch[k])) stretch[k] = readings[record.reading_at[i][k]].value;
    }
  }
  return rate_ppb;
}

}  // namespace driftlock::cli
