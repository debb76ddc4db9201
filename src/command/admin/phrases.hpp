// Questions and messages that several commands share.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include "src/command/command_syntax.hpp"

namespace driftlock::cli {

// The filters of a question about locks or clients.
struct SearchSettings : Settings {
  std::string key;
  std::string of_client;
  std::string of_host;
  std::string search;
  bool local = false;  // ask this node alone
  std::uint32_t limit = 100;
};
void add_search_options(CommandSyntax& line, SearchSettings& own);

// A question for the whole cluster, unless --local is given, with the filters of the command line.
[[nodiscard]] nlohmann::json question_for(const char* command, const SearchSettings& settings);
// The name of the client's key, else "client 7".
[[nodiscard]] std::string client_name(const nlohmann::json& client);
// "backup (nightly.sh, process 4711 on web1; 192.0.2.7:40123)"
[[nodiscard]] std::string name_claimant(const nlohmann::json& claimant);

// Each line of these begins with a newline.
[[nodiscard]] std::string describe_problems(const nlohmann::json& answer);
[[nodiscard]] std::string describe_deadlocks(const nlohmann::json& holders);
[[nodiscard]] std::string describe_members(const nlohmann::json& status);

// `lines`, and why the answer may be incomplete. `nothing` stands only for a complete, empty one.
[[nodiscard]] std::string with_unknown(const nlohmann::json& answer, const std::string& lines,
                                       const std::string& nothing);

}  // namespace driftlock::cli
