// The one lock that an operator means by a name, for the commands that take it from its holders.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/report.hpp"

namespace driftlock::cli {

struct HeldLockName {
  std::uint16_t namespace_id = 0;
  std::string key;
  bool is_meant = true;   // false: only its name is the same, in a namespace that was not given
  std::string holders{};  // in words
  std::string space{};    // the namespace's name, if it has one
  std::vector<std::uint64_t> tokens{};

  [[nodiscard]] std::string name() const {
    return (space.empty() ? std::to_string(namespace_id) : space) + ":" + printable(key);
  }
};

struct FoundLock {
  std::optional<HeldLockName> lock;  // it may have no holder
  int exit_code = 0;                 // without a lock; the error has been reported
};

// A `holders` question about one name, asked again with a higher limit until all holders fit.
[[nodiscard]] Result<admin::Holders> ask_all_holders(const Settings& settings,
                                                     const admin::LockSearch& search);

// Refuses a name that fits several held locks. `token`: of the holder meant; 0: all.
[[nodiscard]] FoundLock find_held_lock(const SearchSettings& settings, std::uint64_t token,
                                       const Report& report);

// Returns what is wrong with the argument of --token, or nothing. An empty word, as from an unset
// variable, would otherwise mean all holders.
[[nodiscard]] inline std::string check_token_word(const std::string& word) {
  return word.empty() || word.front() == '-' ? "a token is a positive number" : "";
}

}  // namespace driftlock::cli
