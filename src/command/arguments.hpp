// Splits the command line before options are parsed: finds the command of `run`, and unknown
// subcommands.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace driftlock::cli {

struct Arguments {
  std::vector<std::string> own;      // of driftlock itself
  std::vector<std::string> command;  // what `run` and `lead` run; or a clock tool with its words
  std::string subcommand;            // the first word; empty: there is none
  bool timeout_behind = false;       // --timeout follows the subcommand
  bool lacks_name = false;           // "--" stands where the lock's name belongs
};

// As with env(1) and timeout(1), the second word after `run` begins its command, with or without
// "--" before it.
[[nodiscard]] Arguments arrange(const CLI::App& app, const std::vector<std::string>& given);

// Null if there is no such command.
[[nodiscard]] const CLI::App* find_subcommand(const CLI::App& app, const std::string& name);
// The subcommand closest to a mistyped word; empty if none is close.
[[nodiscard]] std::string nearest_command(const CLI::App& app, const std::string& word);

}  // namespace driftlock::cli
