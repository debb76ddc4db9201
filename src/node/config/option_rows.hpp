// What the files of the option table share: how a row is written, and what texts several rows
// allow.
#pragma once

#include <string>
#include <vector>

#include "hw/os/socket_address.hpp"
#include "src/node/config/options.hpp"

// A row's field is a lambda without captures, so that it is a plain function pointer.
#define DRIFTLOCK_FIELD(type, member) ([](Options& options) -> type& { return options.member; })
#define DRIFTLOCK_NUMBER(member, fallback, minimum, maximum)          \
  WholeNumber {                                                       \
    DRIFTLOCK_FIELD(std::int64_t, member), fallback, minimum, maximum \
  }
#define DRIFTLOCK_FLAG(member, fallback)    \
  Flag {                                    \
    DRIFTLOCK_FIELD(bool, member), fallback \
  }
#define DRIFTLOCK_TEXT(member, fallback, allowed, accepts)           \
  Text {                                                             \
    DRIFTLOCK_FIELD(std::string, member), fallback, allowed, accepts \
  }

namespace driftlock {

inline constexpr std::int64_t kMillion = 1'000'000;

[[nodiscard]] inline bool is_absolute_path(const std::string& text) {
  return !text.empty() && text.front() == '/';
}
[[nodiscard]] inline bool is_absolute_path_or_empty(const std::string& text) {
  return text.empty() || is_absolute_path(text);
}
[[nodiscard]] inline bool is_socket_path(const std::string& text) {
  return text.empty() || (is_absolute_path(text) && text.size() < 108);  // sun_path
}
[[nodiscard]] inline bool any_text(const std::string&) {
  return true;
}
[[nodiscard]] inline bool is_interface(const std::string& text) {
  return text.size() < 16 && text.find_first_of("/ \t") == std::string::npos;  // IFNAMSIZ
}
inline constexpr const char* kAddressesOrNothing =
    "an IPv4 or IPv6 address, one of each with a comma between, or nothing";
[[nodiscard]] inline bool is_addresses_or_empty(const std::string& text) {
  return text.empty() || !parse_addresses(text).empty();
}

// Section [port].
[[nodiscard]] std::vector<OptionRow> port_rows();
[[nodiscard]] std::vector<OptionRow> port_tuning_rows();
// Section [clock].
[[nodiscard]] std::vector<OptionRow> clock_source_rows();
[[nodiscard]] std::vector<OptionRow> clock_bound_rows();
[[nodiscard]] std::vector<OptionRow> time_service_rows();
[[nodiscard]] std::vector<OptionRow> clock_output_rows();

}  // namespace driftlock
