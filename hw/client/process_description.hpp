// What this process tells nodes of itself, for people who ask who has a lock. It travels signed,
// but not encrypted: DRIFTLOCK_TELL names what may be told, some of host, process, program and text
// with commas between, or "none".
#pragma once

#include <string>

#include "src/base/result.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {

struct Telling {
  std::string what{};        // like DRIFTLOCK_TELL, which overrides it; empty: everything
  std::string text{};        // default: DRIFTLOCK_DESCRIPTION, else `usual_text`
  std::string usual_text{};  // from the settings file
  std::string program{};     // default: the program's name
  int process = 0;           // default: the process id
};
// An Error if the text would be cut.
[[nodiscard]] Status check_description(const ClientDescription& description);
[[nodiscard]] ClientDescription describe_process(const Telling& telling = {});
// Checks that `what` names only known fields.
[[nodiscard]] Status check_telling(const std::string& what);

}  // namespace driftlock
