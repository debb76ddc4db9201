#include "src/command/clock/read/recording_reader.hpp"

#include <bit>

namespace driftlock::cli {
namespace {

// LEB128; 0 if the bytes have ended.
std::uint64_t take_word(std::string_view& bytes) {
  std::uint64_t word = 0;
  for (int shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(bytes[0]);
    bytes.remove_prefix(1);
    word |= std::uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) break;
  }
  return word;
}

RecordingHeader take_header(std::string_view& bytes) {
  RecordingHeader header;
  visit_fields(header, [&]<typename Field>(Field& field) {
    const std::uint64_t word = take_word(bytes);
    if constexpr (std::is_same_v<Field, std::string>) {
      field = bytes.substr(0, word);
      bytes.remove_prefix(field.size());
    } else {
      field = std::bit_cast<Field>(word);
    }
  });
  return header;
}

// Rejects options on which the model would assert.
bool are_possible(const ClockModelOptions& model) {
  return model.ns_per_tick > 1e-6 && model.ns_per_tick < 1e6 && model.tolerance_ppb >= 0.0 &&
         model.tolerance_ppb <= 1e7 && model.worst_case_drift_ppb >= 0.0 &&
         model.estimator.bank.interval_s >= 1e-9 && model.estimator.bank.interval_s <= 1e9;
}

ClockTurn turn_of(const TurnForecast::Words& words) {
  using enum TurnForecast::Word;
  using enum TurnForecast::Flag;
  const auto ns = [](std::uint64_t word) { return static_cast<Nanoseconds>(word); };
  return {
      .sample = {.ticks_before = words[kTicks],
                 .ticks_after = words[kTicks] + words[kSandwich],
                 .tai_ns = ns(words[kTai]),
                 .max_error_ns = ns(words[kMaxError]),
                 .estimated_error_ns = ns(words[kEstimatedError]),
                 .noise_ns = std::bit_cast<double>(words[kNoise]),
                 .steering_ppb = std::bit_cast<double>(words[kSteering]),
                 .synchronized = (words[kFlags] & kSynchronized) != 0,
                 .is_disputed = (words[kFlags] & kDisputed) != 0},
      .disrupted = (words[kFlags] & kDisrupted) != 0,
      .measured = (words[kFlags] & kMeasured) != 0,
      .offset_ns = ns(words[kOffset]),
      .path_delay_ns = ns(words[kPathDelay]),
      .decision = {.state = static_cast<ClockState>(words[kState] & 3),
                   .hard = {ns(words[kTai] + words[kEarliest]), ns(words[kTai] + words[kLatest])},
                   .estimate_ns = ns(words[kTai] + words[kEstimate]),
                   .suspicious = words[kSuspicious],
                   .steps = words[kSteps]},
      .by_first_model = (words[kFlags] & kSecondModel) == 0};
}

}  // namespace

bool RecordingReader::open_block() {
  if (!rest_.starts_with(kRecordingMagic)) return false;
  std::string_view bytes = rest_.substr(kRecordingMagic.size());
  const std::uint64_t length = take_word(bytes);
  const std::uint64_t checksum = take_word(bytes);
  std::string_view payload = bytes.substr(0, length);
  if (payload.size() != length || recording_checksum(payload) != checksum) return false;
  RecordingHeader header = take_header(payload);
  if (!are_possible(header.model) || payload.empty()) return false;
  begins_run_ = next_number_ == 0 || header.run != header_.run || header.first_turn < next_number_;
  next_number_ = header.first_turn;
  header_ = std::move(header);
  forecast_ = {};
  turns_ = payload;
  rest_ = bytes.substr(length);
  return true;
}

bool RecordingReader::next(ClockTurn& turn) {
  begins_run_ = false;
  while (turns_.empty() && !open_block()) {
    if (rest_.empty()) return false;
    const std::size_t skipped = std::min(rest_.find(kRecordingMagic, 1), rest_.size());
    damaged_bytes_ += skipped;
    rest_.remove_prefix(skipped);
  }
  const std::uint64_t mask = take_word(turns_);
  TurnForecast::Words words{};
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::uint64_t coded = (mask >> i & 1) != 0 ? take_word(turns_) : 0;
    words[i] = forecast_.expected(i, words) + ((coded >> 1) ^ -(coded & 1));
  }
  forecast_.advance(words);
  turn = turn_of(words);
  ++next_number_;
  return true;
}

std::string describe_change(const ClockDecision& before, const ClockDecision& after) {
  if (after.steps > before.steps) return std::string("step accepted, ") + to_string(after.state);
  return after.state != before.state ? to_string(after.state) : "";
}

}  // namespace driftlock::cli
