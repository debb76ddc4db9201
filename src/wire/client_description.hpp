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
  static constexpr std::size_t kTextBytesMax = 200;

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
      constexpr std::size_t kLineBytesMax = sizeof("text=") - 1 + kTextBytesMax;
      all += line.substr(0, std::min(kLineBytesMax, wire::kDescriptionBytesMax - all.size()));
    }
    return all;
  }

  // The value of the last line of that name; empty if there is none.
  [[nodiscard]] static std::string_view value_in(std::string_view lines, std::string_view name) {
    std::string_view value;
    while (!lines.empty()) {
      const std::string_view line = lines.substr(0, lines.find('\n'));
      lines.remove_prefix(std::min(line.size() + 1, lines.size()));
      if (line.starts_with(name) && line.substr(name.size()).starts_with('='))
        value = line.substr(name.size() + 1);
    }
    return value;
  }

  [[nodiscard]] static ClientDescription of(std::string_view lines) {
    const auto value = [lines](std::string_view name) {
      return std::string(value_in(lines, name));
    };
    return {value("host"), value("process"), value("program"), value("text")};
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
