#include "src/clock/recording.hpp"

#define XXH_INLINE_ALL  // so that the command need not load the library
#include <xxhash.h>

#include <bit>

namespace driftlock {
namespace {

// LEB128
void put(std::string& bytes, std::uint64_t word) {
  for (; word >= 0x80; word >>= 7) bytes += static_cast<char>(word | 0x80);
  bytes += static_cast<char>(word);
}

TurnForecast::Words words_of(const ClockTurn& turn) {
  using enum TurnForecast::Word;
  using enum TurnForecast::Flag;
  const ClockSample& sample = turn.sample;
  TurnForecast::Words words{};
  words[kTicks] = sample.ticks_before;
  words[kSandwich] = sample.ticks_after - sample.ticks_before;
  words[kTai] = sample.tai_ns;
  words[kEarliest] = turn.decision.hard.earliest - words[kTai];
  words[kLatest] = turn.decision.hard.latest - words[kTai];
  words[kEstimate] = turn.decision.estimate_ns - words[kTai];
  words[kMaxError] = sample.max_error_ns;
  words[kFlags] = kSynchronized * sample.synchronized | kDisrupted * turn.disrupted |
                  kMeasured * turn.measured | kDisputed * sample.is_disputed |
                  (turn.by_first_model ? std::uint64_t{0} : kSecondModel);
  words[kOffset] = turn.offset_ns;
  words[kPathDelay] = turn.path_delay_ns;
  words[kSteering] = std::bit_cast<std::uint64_t>(sample.steering_ppb);
  words[kEstimatedError] = sample.estimated_error_ns;
  words[kNoise] = std::bit_cast<std::uint64_t>(sample.noise_ns);
  words[kState] = static_cast<std::uint64_t>(turn.decision.state);
  words[kSuspicious] = turn.decision.suspicious;
  words[kSteps] = turn.decision.steps;
  return words;
}

}  // namespace

ClockSnapshot take_turn(ClockModel& model, ClockTurn& turn) {
  if (turn.disrupted) model.disrupted();
  model.update(turn.sample);
  const ClockSnapshot snapshot = model.snapshot();
  turn.decision = {snapshot.state,
                   {snapshot.hard_earliest_ns, snapshot.hard_latest_ns},
                   snapshot.anchor_tai_ns,
                   model.counts().suspicious,
                   model.counts().steps};
  return snapshot;
}

// Predicts that ticks keep their pace, TAI keeps its rate, and all else is unchanged. Uses
// integers, which wrap alike on every machine.
std::uint64_t TurnForecast::expected(std::size_t word, const Words& words) const {
  __extension__ using Wide = unsigned __int128;
  const std::uint64_t pace = before_[kTicks] == 0 ? 0 : last_[kTicks] - before_[kTicks];
  if (word == kTicks) return last_[kTicks] + pace;
  if (word != kTai || pace == 0) return last_[word];
  const Wide product = Wide{words[kTicks] - last_[kTicks]} * (last_[kTai] - before_[kTai]);
  return last_[kTai] + static_cast<std::uint64_t>(product / pace);
}

RecordingBlock::RecordingBlock(const RecordingHeader& header) {
  visit_fields(header, [this]<typename Field>(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>) {
      put(payload_, field.size());
      payload_ += field;
    } else {
      put(payload_, std::bit_cast<std::uint64_t>(field));
    }
  });
}

// A mask of the words that are not as expected, then their differences with the sign in bit 0.
void RecordingBlock::add(const ClockTurn& turn) {
  const TurnForecast::Words words = words_of(turn);
  std::uint64_t mask = 0;
  std::string differences;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::uint64_t difference = words[i] - forecast_.expected(i, words);
    if (difference == 0) continue;
    mask |= std::uint64_t{1} << i;
    put(differences, (difference << 1) ^ -(difference >> 63));
  }
  put(payload_, mask);
  payload_ += differences;
  forecast_.advance(words);
}

std::string RecordingBlock::bytes() const {
  std::string bytes(kRecordingMagic);
  put(bytes, payload_.size());
  put(bytes, recording_checksum(payload_));
  return bytes + payload_;
}

std::uint64_t recording_checksum(std::string_view payload) {
  return XXH32(payload.data(), payload.size(), 0);
}

}  // namespace driftlock
