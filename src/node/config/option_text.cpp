// The table of options as text: for --help, for --print-config and for docs/configuration.md.
#include <toml++/toml.h>
#include <algorithm>
#include <sstream>

#include <array>
#include "src/node/config/options.hpp"

namespace driftlock {
namespace {

std::string toml_text(std::int64_t number) {
  return std::to_string(number);
}
std::string toml_text(bool flag) {
  return flag ? "true" : "false";
}
std::string toml_text(const std::string& text) {
  const toml::value<std::string> value(text);
  std::ostringstream out;
  out << toml::toml_formatter(value, toml::format_flags::none);  // always in double quotes
  return out.str();
}

std::string allowed_of(const WholeNumber& kind) {
  return std::to_string(kind.minimum) + " to " + std::to_string(kind.maximum);
}
std::string allowed_of(const Flag&) {
  return "true, false";
}
std::string allowed_of(const Choice& kind) {
  std::string names;
  for (const char* name : kind.allowed) {
    if (!names.empty()) names += ", ";
    names += toml_text(std::string(name));
  }
  return names;
}
std::string allowed_of(const Text& kind) {
  return kind.allowed;
}

// Lines of at most `width` columns, each after `indent`.
std::string wrapped(const std::string& text, const std::string& indent, std::size_t width) {
  std::string out;
  std::string line = indent;
  std::size_t at = 0;
  while (at < text.size()) {
    const std::size_t end = std::min(text.find(' ', at), text.size());
    if (line.size() > indent.size() && line.size() + 1 + (end - at) > width) {
      out += line + "\n";
      line = indent;
    }
    if (line.size() > indent.size()) line += ' ';
    line += text.substr(at, end - at);
    at = end + 1;
  }
  return out + line + "\n";
}

// The options that people set. They are shown first.
constexpr std::array<std::string_view, 25> kCommonOptions{"node.name",
                                                          "node.state_directory",
                                                          "port.kind",
                                                          "port.address",
                                                          "port.udp_port",
                                                          "port.device",
                                                          "port.lcores",
                                                          "port.cpu",
                                                          "auth.keys_file",
                                                          "auth.encrypt",
                                                          "cluster.coordinator",
                                                          "cluster.node_id",
                                                          "cluster.key_file",
                                                          "cluster.etcd_endpoints",
                                                          "cluster.peer_address",
                                                          "clock.source",
                                                          "clock.phc_device",
                                                          "clock.phc_interface",
                                                          "clock.ptp4l_socket",
                                                          "clock.trust_unsynchronized",
                                                          "lease.term_default_ms",
                                                          "limits.locks_max",
                                                          "limits.sessions_max",
                                                          "metrics.address",
                                                          "log.grants"};

bool is_further_option(const OptionRow& row, const OptionSection& section) {
  return row.section() == section.name && std::ranges::count(kCommonOptions, row.name) == 0;
}

std::string help_lines(const OptionRow& row) {
  return "  " + std::string(row.name) + " = " + value_text(default_options(), row) + "   (" +
         allowed_text(row) + ")\n" + wrapped(row.help, "      ", 96);
}

constexpr const char* kTableHead = "\n| key | default | allowed | |\n|---|---|---|---|\n";

std::string table_line(const OptionRow& row, std::string_view name) {
  return "| `" + std::string(name) + "` | `" + value_text(default_options(), row) + "` | " +
         allowed_text(row) + " | " + row.help + " |\n";
}

}  // namespace

std::string allowed_text(const OptionRow& row) {
  return std::visit([](const auto& kind) { return allowed_of(kind); }, row.kind);
}

std::string value_text(const Options& options, const OptionRow& row) {
  // field() finds the place for readers and writers alike.
  Options copy = options;
  return std::visit([&](const auto& kind) { return toml_text(kind.field(copy)); }, row.kind);
}

std::string options_toml(const Options& options) {
  std::string out;
  for (const OptionSection& section : option_sections()) {
    out += (out.empty() ? "[" : "\n[") + std::string(section.name) + "]\n";
    for (const OptionRow& row : option_rows()) {
      if (row.section() != section.name) continue;
      out += std::string(row.key()) + " = " + value_text(options, row) + "\n";
    }
  }
  return out;
}

std::string options_help() {
  std::string out = "COMMON OPTIONS\n";
  for (const std::string_view name : kCommonOptions) out += help_lines(*find_option(name));
  out += "\nFURTHER OPTIONS\n";
  for (const OptionSection& section : option_sections()) {
    out += "\n[" + std::string(section.name) + "]\n" + wrapped(section.help, "", 96);
    for (const OptionRow& row : option_rows()) {
      if (is_further_option(row, section)) out += help_lines(row);
    }
  }
  return out;
}

std::string options_markdown() {
  std::string out =
      "# Configuration\n\n"
      "`driftlockd --config FILE` reads a TOML file. Every option has a default, and an unknown\n"
      "key is an error. `--set section.key=value` overrides the file, and `--print-config` shows\n"
      "the options in effect. `driftlockd --check-config FILE` lists all errors in a file.\n"
      "Every TOML file that driftlock reads may have up to 64 MiB and 16 levels of nesting.\n\n"
      "If a description begins with a kind of port or clock source, such as \"dpdk:\" or "
      "\"phc:\",\n"
      "the option applies only to that kind.\n\n"
      "This page is generated: `driftlockd --options-markdown > docs/configuration.md`.\n";
  out +=
      std::string(
          "\n## Common options\n\nMost nodes need no others. The sections below have the rest.\n") +
      kTableHead;
  for (const std::string_view name : kCommonOptions) out += table_line(*find_option(name), name);
  for (const OptionSection& section : option_sections()) {
    out += "\n## [" + std::string(section.name) + "]\n\n" + wrapped(section.help, "", 100) +
           kTableHead;
    for (const OptionRow& row : option_rows()) {
      if (is_further_option(row, section)) out += table_line(row, row.key());
    }
  }
  return out;
}

}  // namespace driftlock
