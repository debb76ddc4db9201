// Tokens and session ids exceed 2^53, so jq and JavaScript misread them as numbers. JSON output
// therefore has each of them as a string too, under its name with "_text" appended.
#pragma once

#include <string>

namespace driftlock {

template <typename Json>
void add_ids_as_text(Json& value) {
  if (!value.is_structured()) return;
  for (Json& member : value) add_ids_as_text(member);
  for (const char* name : {"token", "last_token", "session_id", "waits_for"}) {
    const auto id = value.find(name);
    if (id != value.end() && id->is_number_integer())
      value[name + std::string("_text")] = id->dump();
  }
}

}  // namespace driftlock
