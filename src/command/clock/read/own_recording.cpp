// driftlock's own recordings as records: the machine's oscillator against the source and, if the
// clock's keeper tells it, that clock's offset from its reference.
#include <charconv>

#include "src/command/clock/read/formats.hpp"
#include "src/command/clock/read/recording_reader.hpp"
#include "src/command/text/cells.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using EntryKind = ClockEvent::Kind;
constexpr std::string_view kTickLength = "ns_per_tick ";

// Local time by nominal ticks, less the source's, since the first sample after a restart.
class Oscillator {
 public:
  void restart(double ns_per_tick) {
    ns_per_tick_ = ns_per_tick;
    begun_ = false;
  }

  [[nodiscard]] Reading read(const ClockSample& sample) {
    const std::uint64_t ticks =
        sample.ticks_before + (sample.ticks_after - sample.ticks_before) / 2;
    const bool restarts = !begun_ || ticks < last_ticks_;  // a reboot starts the counter anew
    if (restarts) {
      first_ticks_ = ticks;
      first_tai_ns_ = sample.tai_ns;
    }
    begun_ = true;
    last_ticks_ = ticks;
    // A double cannot hold weeks in ns with a fraction.
    const long double local_ns = static_cast<long double>(ticks - first_ticks_) * ns_per_tick_;
    const long double source_ns = static_cast<long double>(sample.tai_ns) - first_tai_ns_;
    return {.time_s = static_cast<double>((first_tai_ns_ + local_ns) * 1e-9),
            .value = static_cast<double>(local_ns - source_ns),
            .restarts = restarts};
  }

 private:
  double ns_per_tick_ = 1.0;
  bool begun_ = false;
  std::uint64_t first_ticks_ = 0;
  std::uint64_t last_ticks_ = 0;
  Nanoseconds first_tai_ns_ = 0;
};

ClockRecord oscillator_record(const char* format) {
  ClockRecord record;
  record.format = format;
  record.column = "local time less the source's";
  record.unit = find_unit("ns");
  record.holds = ClockRecord::Holds::kOscillator;
  record.calendar = table::Calendar::kFull;
  return record;
}

bool parse_sample(const table::Row& words, ClockSample& sample) {
  const auto parse = [&](std::size_t i, auto& number) {
    return i < words.size() && std::from_chars(words[i].begin(), words[i].end(), number) ==
                                   std::from_chars_result{words[i].end(), {}};
  };
  return parse(0, sample.ticks_before) && parse(1, sample.ticks_after) && parse(2, sample.tai_ns) &&
         parse(3, sample.max_error_ns);
}

// Decimates a long recording. Each kept reading has the widest bound since the previous one.
class ThinnedRecord {
 public:
  ThinnedRecord(ClockRecord& record, std::size_t readings)
      : record_(record), stride_(readings / kReadingsMax + 1) {
    if (stride_ > 1) record.notes.push_back(formatted("one value in {} is used", stride_));
  }
  void widen(double bound_ns) { bound_ns_ = std::fmax(bound_ns_, bound_ns); }
  void add(Reading reading) {
    if (reading.restarts) count_ = 0;
    if (count_++ % stride_ != 0) return;
    reading.bound_ns = std::exchange(bound_ns_, kMissing);
    record_.readings.push_back(reading);
  }
  // A holdover at the end counts, too.
  void finish() {
    if (record_.readings.empty()) return;
    record_.readings.back().bound_ns = std::fmax(record_.readings.back().bound_ns, bound_ns_);
  }

 private:
  static constexpr std::size_t kReadingsMax = 1 << 20;

  ClockRecord& record_;
  std::size_t stride_;
  std::size_t count_ = 0;
  double bound_ns_ = kMissing;
};

// What the node decided, as events of a record.
class NodeEvents {
 public:
  void add(ClockRecord& record, const RecordingReader& reader, const ClockDecision& decision) {
    if (reader.begins_run()) {
      before_ = decision;
      if (reader.number() == 0) record.add_event(EntryKind::kState, "node started");
    }
    if (reader.header().reference != reference_ && !reader.header().reference.empty()) {
      reference_ = reader.header().reference;
      record.add_event(EntryKind::kReference, "follows " + reference_);
    }
    const std::string change = describe_change(before_, decision);
    const bool suspect = decision.state == ClockState::kSuspect;
    if (decision.steps > before_.steps) {
      record.add_event(EntryKind::kStep, "node: " + change);
    } else if (!change.empty() &&
               (before_.state != ClockState::kSuspect || decision.state != ClockState::kSync)) {
      record.add_event(suspect ? EntryKind::kOutlier : EntryKind::kState, "node: " + change);
    }
    record.times_lost += decision.state == ClockState::kLost && !change.empty() ? 1 : 0;
    record.ends_unreferenced = decision.state == ClockState::kHoldover;
    before_ = decision;
  }

 private:
  ClockDecision before_;
  std::string reference_;
};

struct Census {
  std::size_t samples = 0;
  std::size_t offsets = 0;
  std::size_t damaged_bytes = 0;
};

Census census_of(std::string_view bytes) {
  Census census;
  RecordingReader reader(bytes);
  for (ClockTurn turn; reader.next(turn);) {
    census.samples += turn.sample.synchronized ? 1 : 0;
    census.offsets += turn.measured ? 1 : 0;
  }
  census.damaged_bytes = reader.damaged_bytes();
  return census;
}

// `decisions`: with the node's bound and events.
void read_turns(std::string_view bytes, ClockRecord& record, std::size_t count, bool decisions) {
  const bool offsets = record.holds == ClockRecord::Holds::kOffsets;
  ThinnedRecord thinned(record, count);
  Oscillator oscillator;
  NodeEvents events;
  RecordingReader reader(bytes);
  for (ClockTurn turn; reader.next(turn);) {
    const RecordingHeader& header = reader.header();
    if (reader.begins_run() || turn.disrupted) oscillator.restart(header.model.ns_per_tick);
    if (decisions) events.add(record, reader, turn.decision);
    if (decisions && turn.decision.state != ClockState::kLost) {
      thinned.widen(static_cast<double>(turn.decision.hard.half_width()));
    }
    if (!turn.sample.synchronized || (offsets && !turn.measured)) continue;
    Reading reading = oscillator.read(turn.sample);
    reading.time_s -= static_cast<double>(header.tai_offset_ns) * 1e-9;
    if (offsets) {
      reading.value = static_cast<double>(turn.offset_ns);
      reading.delay_ns = static_cast<double>(turn.path_delay_ns);
    }
    thinned.add(reading);
  }
  thinned.finish();
  record.notes.push_back("source " + reader.header().source + ", times in UTC");
}

}  // namespace

bool is_samples(table::TextFile& file) {
  return std::any_of(file.head().begin(), file.head().end(), [](const std::string& line) {
    return table::trimmed(line).starts_with("# driftlock clock samples");
  });
}

Result<ClockRecords> read_samples(table::TextFile& file) {
  ClockRecords records{oscillator_record("driftlock recording (text)")};
  records[0].notes.emplace_back("times in TAI");
  Oscillator oscillator;
  double ns_per_tick = 0.0;
  std::size_t damaged = 0;
  table::Row words;
  for (std::string line; file.next(line);) {
    if (const std::size_t at = line.find(kTickLength); at != std::string::npos) {
      ns_per_tick = std::strtod(line.c_str() + at + kTickLength.size(), nullptr);
      oscillator.restart(ns_per_tick);
      continue;
    }
    table::split(line, table::kBlanks, words);
    if (words.empty() || words[0].starts_with('#')) continue;
    if (!(ns_per_tick > 0.0))
      return Error{
          "not a recording of `driftlock clock record`: no line with ns_per_tick comes first"};
    if (ClockSample sample; parse_sample(words, sample)) {
      records[0].readings.emplace_back(oscillator.read(sample)).bound_ns =
          static_cast<double>(sample.max_error_ns);
    } else {
      ++damaged;
    }
  }
  if (damaged != 0) records[0].notes.push_back(counted(damaged, "damaged line") + " left out");
  return records;
}

Result<ClockRecords> read_recording(std::string_view bytes) {
  const Census census = census_of(bytes);
  if (census.samples < kReadingsMin) {
    const std::string damage =
        formatted(" ({} bytes are damaged, or of a later format)", census.damaged_bytes);
    return Error{"fewer than 8 samples of a synchronized source are recorded" +
                 (census.damaged_bytes != 0 ? damage : "")};
  }
  ClockRecords records(census.offsets >= kReadingsMin ? 2 : 1,
                       oscillator_record("driftlock recording"));
  records.back().name = "oscillator";
  read_turns(bytes, records.back(), census.samples, records.size() == 1);
  if (records.size() == 2) {
    records[0].name = "offset";
    records[0].column = "the keeper's measurements";
    records[0].holds = ClockRecord::Holds::kOffsets;
    read_turns(bytes, records[0], census.offsets, true);
  }
  if (census.damaged_bytes != 0)
    records[0].notes.push_back(counted(census.damaged_bytes, "damaged byte") + " left out");
  return records;
}

}  // namespace driftlock::cli
