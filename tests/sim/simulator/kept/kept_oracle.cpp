#include "tests/sim/simulator/kept/kept_oracle.hpp"

#include <charconv>

namespace driftlock::sim {

bool KeptOracle::is_in_force(const KeptPromise& promise) const {
  return events_.now_ns() < promise.until_ns && !promise.is_void &&
         promise.asked_ns >= lost_before_ns_ && !ended_.contains({promise.token, promise.secret});
}

void KeptOracle::check_gone(const KeptPromise& handle) {
  if (!is_in_force(handle)) return;
  events_.violate("kept", "k" + std::to_string(handle.key) + ", token " +
                              std::to_string(handle.token) + ", has ended " +
                              std::to_string((handle.until_ns - events_.now_ns()) / kMicrosecond) +
                              " us early");
}

// Of every length up to the limit.
std::string KeptOracle::value_of(std::uint64_t token, std::uint64_t serial) {
  std::string value = std::to_string(serial) + " of " + std::to_string(token);
  value.resize(std::max(value.size(), serial % (wire::kValueBytesMax + 1)), '.');
  return value;
}

void KeptOracle::value_stored(std::uint64_t token, std::uint64_t serial, Nanoseconds asked_ns) {
  if (serial > values_[token].serial) values_[token] = {serial, asked_ns};
}

std::uint64_t KeptOracle::stored_serial(std::uint64_t token) const {
  const auto found = values_.find(token);
  const bool is_stored = found != values_.end() && found->second.asked_ns >= lost_before_ns_;
  return is_stored ? found->second.serial : 0;
}

void KeptOracle::check_value(std::uint64_t token, const std::string& value,
                             std::uint64_t least_serial, bool is_held) {
  std::uint64_t serial = 0;
  std::from_chars(value.data(), value.data() + value.size(), serial);
  const std::string hold = "token " + std::to_string(token);
  if (!value.empty() && value != value_of(token, serial))
    return events_.violate("value", hold + " has a value that its holder never set");
  if (is_held && serial < std::min(least_serial, stored_serial(token))) {
    events_.violate("value", hold + " has value " + std::to_string(serial) + ", although " +
                                 std::to_string(least_serial) + " was stored");
  }
}

}  // namespace driftlock::sim
