// What this process tells nodes of itself, for people who ask who has a lock. It travels signed,
// but not encrypted: DRIFTLOCK_TELL names what may be told, some of host, process, program and text
// with commas between, or "none".
#pragma once

#include <string>

#include "src/base/result.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {

struct Telling {
  std::string what{};     // as DRIFTLOCK_TELL, which comes first; empty: all of it
  std::string text{};     // of its own; else DRIFTLOCK_DESCRIPTION
  std::string program{};  // else the program's name
  int process = 0;        // else its number
};
[[nodiscard]] ClientDescription describe_process(const Telling& telling = {});
// Whether `what` names nothing else than that.
[[nodiscard]] Status check_telling(const std::string& what);

}  // namespace driftlock
