#include "hw/clock/ntp/ntpd_source.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <string_view>

#include "hw/os/monotonic_time.hpp"

namespace driftlock {
namespace {

// Byte positions: leap, version and mode 0; response, error, more and operation 1; sequence 2;
// status 4; association 6; offset 8; count 10; data 12.
constexpr std::size_t kDataAt = 12;
constexpr std::uint8_t kVersion2Mode6 = 0x16;
constexpr std::uint8_t kReadVariables = 2;
constexpr std::uint8_t kResponse = 0x80;
constexpr std::string_view kVariables = "leap,stratum,refid,rootdelay,rootdisp,offset,reftime,tc";

std::uint16_t field16(std::span<const std::uint8_t> bytes, std::size_t at) {
  return static_cast<std::uint16_t>(bytes[at] << 8 | bytes[at + 1]);
}

// "name=value, name=value"; the value of a name, without quotes.
std::string value_of(std::string_view text, std::string_view name) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(',', at), text.size());
    std::string_view one = text.substr(at, end - at);
    while (!one.empty() && (one.front() == ' ' || one.front() == '\r' || one.front() == '\n')) {
      one.remove_prefix(1);
    }
    if (one.size() > name.size() && one.substr(0, name.size()) == name && one[name.size()] == '=') {
      std::string value(one.substr(name.size() + 1));
      value.erase(std::remove(value.begin(), value.end(), '"'), value.end());
      return value;
    }
    at = end + 1;
  }
  return "";
}

// ntpd uses the best of its last eight samples, so eight polls may pass without an update, and more
// if some are lost. At long intervals it prefers young samples.
std::int32_t silent_after_s(int poll_exponent) {
  constexpr std::int32_t kPolls = 16;
  return std::clamp(kPolls << std::clamp(poll_exponent, 0, NtpdState::kLongestPoll), 64, 4096);
}

std::uint32_t seconds_since_1900() {
  constexpr std::int64_t kFrom1900To1970 = 2'208'988'800;
  return static_cast<std::uint32_t>(std::time(nullptr) + kFrom1900To1970);
}

}  // namespace

std::array<std::uint8_t, kNtpdRequestBytes> ntpd_request(std::uint16_t sequence) {
  static_assert(kDataAt + kVariables.size() <= kNtpdRequestBytes);
  std::array<std::uint8_t, kNtpdRequestBytes> out{};
  out[0] = kVersion2Mode6;
  out[1] = kReadVariables;
  out[2] = static_cast<std::uint8_t>(sequence >> 8);
  out[3] = static_cast<std::uint8_t>(sequence);
  out[11] = static_cast<std::uint8_t>(kVariables.size());
  std::copy(kVariables.begin(), kVariables.end(), out.begin() + kDataAt);
  return out;
}

std::optional<NtpdState> parse_ntpd_answer(std::span<const std::uint8_t> message,
                                           std::uint16_t sequence) {
  constexpr std::uint8_t kMode = 0x07;
  if (message.size() < kDataAt || (message[0] & kMode) != (kVersion2Mode6 & kMode) ||
      message[1] != (kResponse | kReadVariables) || field16(message, 2) != sequence ||
      field16(message, 8) != 0 || kDataAt + field16(message, 10) > message.size()) {
    return std::nullopt;
  }
  const std::string text(message.begin() + kDataAt,
                         message.begin() + kDataAt + field16(message, 10));
  const auto number = [&](const char* name) {
    const std::string value = value_of(text, name);
    return value.empty() ? std::nan("") : std::strtod(value.c_str(), nullptr);
  };
  const double leap = number("leap");
  const double stratum = number("stratum");
  const std::string updated = value_of(text, "reftime");
  NtpdState state;
  state.root_delay_s = number("rootdelay") / 1e3;
  state.root_dispersion_s = number("rootdisp") / 1e3;
  state.offset_s = number("offset") / 1e3;
  const bool complete = leap >= 0.0 && leap <= 11.0 && stratum >= 0.0 && stratum <= 16.0 &&
                        std::isfinite(state.root_delay_s) &&
                        std::isfinite(state.root_dispersion_s) && std::isfinite(state.offset_s) &&
                        updated.rfind("0x", 0) == 0;
  if (!complete) return std::nullopt;
  // Two bits, which ntpd writes as "00" to "11".
  state.leap = static_cast<int>(leap) / 10 * 2 + static_cast<int>(leap) % 10;
  state.stratum = static_cast<int>(stratum);
  state.reference = value_of(text, "refid");
  const double poll = number("tc");
  if (poll >= 0.0 && poll < NtpdState::kLongestPoll) state.poll_exponent = static_cast<int>(poll);
  state.updated_at = static_cast<std::uint32_t>(std::strtoull(updated.c_str(), nullptr, 16));
  return state;
}

Result<Nanoseconds> judge_ntpd(const NtpdState& state, std::uint32_t now, double drift_ppb) {
  constexpr int kUnsynchronized = 3;
  constexpr double kHopeless_s = 16.0;  // NTP's own limit
  if (state.leap == kUnsynchronized || state.stratum >= 16) {
    return Error{"ntpd is not synchronized: `ntpq -p` tells what it lacks"};
  }
  if (state.reference.rfind("127.127.1.", 0) == 0 || state.reference.rfind("LOC", 0) == 0) {
    return Error{"ntpd follows its own clock, and so no reference"};
  }
  // In orphan mode ntpd reports no delay, no dispersion and no offset (timer() in ntp_timer.c).
  if (state.reference == "127.0.0.1" || state.reference == "LOOP") {
    return Error{"ntpd is in orphan mode, and so follows no reference"};
  }
  if (state.updated_at == 0) return Error{"ntpd has never been updated by a reference"};
  const auto since_update_s = static_cast<std::int32_t>(now - state.updated_at);
  if (since_update_s < -silent_after_s(state.poll_exponent)) {
    return Error{"ntpd's latest update is in the future: the clock was set back since"};
  }
  const std::int32_t age_s = std::max(since_update_s, 0);
  if (age_s > silent_after_s(state.poll_exponent)) {
    return Error{"ntpd's servers have fallen silent: `ntpq -p` tells more"};
  }
  const double error_s = state.root_delay_s / 2 + state.root_dispersion_s +
                         std::fabs(state.offset_s) + age_s * drift_ppb * 1e-9;
  if (!(error_s >= 0.0 && error_s < kHopeless_s)) {
    return Error{"ntpd states an error of more than 16 s"};
  }
  return static_cast<Nanoseconds>(std::ceil(error_s * 1e9));
}

NtpdSource::NtpdSource(std::unique_ptr<ClockSource> clock, const NtpdOptions& options)
    : clock_(std::move(clock)),
      options_(options),
      sequence_(static_cast<std::uint16_t>(monotonic_ns())) {}

NtpdSource::~NtpdSource() {
  if (socket_ >= 0) close(socket_);
}

Result<NtpdState> NtpdSource::ask() {
  if (socket_ < 0) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(options_.port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socket_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (socket_ < 0 ||
        connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) < 0) {
      return Error{name() + ": " + std::strerror(errno)};
    }
  }
  const Nanoseconds deadline_ns = monotonic_ns() + options_.timeout_ns;
  const auto request = ntpd_request(++sequence_);
  ssize_t size = send(socket_, request.data(), request.size(), 0);
  std::array<std::uint8_t, 1024> answer{};
  while (size >= 0 || errno == EAGAIN || errno == EINTR) {
    const Nanoseconds left_ns = deadline_ns - monotonic_ns();
    if (left_ns <= 0) return Error{name() + " does not answer (`restrict ... noquery`?)"};
    pollfd waiting{socket_, POLLIN, 0};
    poll(&waiting, 1, static_cast<int>(left_ns / kMillisecond) + 1);
    size = recv(socket_, answer.data(), answer.size(), 0);
    if (size < 0) continue;
    const auto told = parse_ntpd_answer({answer.data(), static_cast<std::size_t>(size)}, sequence_);
    if (told) return *told;
  }
  return Error{name() + ": " + std::strerror(errno)};
}

Result<ClockSample> NtpdSource::sample() {
  const Result<NtpdState> told = ask();
  answered_ = told.ok();
  if (!told.ok()) return told.error();
  const Result<Nanoseconds> error =
      judge_ntpd(told.value(), seconds_since_1900(), options_.worst_case_drift_ppb);
  if (!error.ok()) {
    steps_.forget();
    return error.error();
  }
  state_ = told.value();
  trend_.add(state_.reference, state_.updated_at, -state_.offset_s * 1e9);
  Result<ClockSample> sample = clock_->sample();
  if (!sample.ok()) return sample;
  sample->max_error_ns = error.value() + steps_.update(this_host().boot_time(), sample->tai_ns,
                                                       -state_.offset_s, state_.offset_s);
  sample->estimated_error_ns = error.value() / 3;
  sample->synchronized = true;
  return sample;
}

std::string NtpdSource::name() const {
  return "ntpd:127.0.0.1:" + std::to_string(options_.port);
}

ClockEvidence NtpdSource::evidence() const {
  ClockEvidence evidence;
  evidence.keeper = "ntpd";
  evidence.stated = "root delay, root dispersion and offset, by ntpd";
  evidence.reference = {state_.reference,
                        false,
                        state_.stratum,
                        -state_.offset_s * 1e9,
                        state_.root_delay_s * 1e9 / 2,
                        state_.updated_at};
  evidence.upstreams = {trend_.upstream()};
  // A device may have any stratum. It has a name, or an address in this range.
  evidence.may_copy_phc = state_.reference.starts_with("127.127.") ||
                          state_.reference.find_first_of(".:") == std::string::npos;
  return evidence;
}

}  // namespace driftlock
