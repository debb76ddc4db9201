// The command line before its options are read: where the command of `run` begins, and what was
// typed that is no command.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace driftlock::cli {

struct Arguments {
  std::vector<std::string> own;      // of driftlock itself
  std::vector<std::string> command;  // what `run` and `lead` run; or a clock tool with its words
  std::string subcommand;            // the first word; empty: there is none
  bool timeout_behind = false;       // --timeout stands behind the subcommand
};

// As env(1) and timeout(1) have it, the second word behind `run` begins its command, with or
// without
// "--" before it.
[[nodiscard]] Arguments arrange(const CLI::App& app, const std::vector<std::string>& given);

// Null where there is no such command.
[[nodiscard]] const CLI::App* find_subcommand(const CLI::App& app, const std::string& name);
// What may have been meant by a word that is no command; empty where nothing is near.
[[nodiscard]] std::string nearest_command(const CLI::App& app, const std::string& word);

}  // namespace driftlock::cli
