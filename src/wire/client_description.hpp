// What a client says of itself to people who ask who has a lock: lines "name=value", in the text of
// a describe request. Each of them may be left out; docs/protocol.md lists them.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "src/base/printable.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

struct ClientDescription {
  std::string host;
  std::string process;  // process id on that host
  std::string program;
  std::string text;  // free text from the program or its user

  [[nodiscard]] bool empty() const {
    return host.empty() && process.empty() && program.empty() && text.empty();
  }

  // Truncated to the length that a node accepts; `text` comes first.
  [[nodiscard]] std::string lines() const {
    std::string all;
    for (const auto& [name, value] : {std::pair<const char*, const std::string&>{"text", text},
                                      {"process", process},
                                      {"host", host},
                                      {"program", program}}) {
      if (value.empty()) continue;
      std::string line = (all.empty() ? "" : "\n") + std::string(name) + "=" + value;
      std::replace(line.begin() + (all.empty() ? 0 : 1), line.end(), '\n', ' ');
      constexpr std::size_t kValueBytesMax = 120;
      all += line.substr(0, std::min(kValueBytesMax, wire::kDescriptionBytesMax - all.size()));
    }
    return all;
  }

  [[nodiscard]] static ClientDescription of(std::string_view lines) {
    ClientDescription found;
    while (!lines.empty()) {
      const std::string_view line = lines.substr(0, lines.find('\n'));
      lines.remove_prefix(std::min(line.size() + 1, lines.size()));
      const std::size_t equals = line.find('=');
      if (equals == std::string_view::npos) continue;
      const std::string_view name = line.substr(0, equals);
      const std::string value(line.substr(equals + 1));
      if (name == "host") found.host = value;
      if (name == "process") found.process = value;
      if (name == "program") found.program = value;
      if (name == "text") found.text = value;
    }
    return found;
  }

  // "nightly.sh, process 4711 on web1: for the release"
  [[nodiscard]] std::string for_people() const {
    std::string shown = program;
    if (!process.empty()) shown += (shown.empty() ? "process " : ", process ") + process;
    if (!host.empty()) shown += (shown.empty() ? "on " : " on ") + host;
    if (!text.empty()) shown += (shown.empty() ? "" : ": ") + text;
    return printable(shown);
  }
};

}  // namespace driftlock
