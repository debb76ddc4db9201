// Questions and messages that several commands share.
#pragma once

#include <string>

#include "src/answers/status.hpp"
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
  std::uint32_t skip = 0;
};
void add_search_options(CommandSyntax& line, SearchSettings& own);
// The filters of the command line. They are for the whole cluster, unless --local is given.
[[nodiscard]] admin::LockSearch search_of(const SearchSettings& settings);
// Nothing unless the word is a client's id.
[[nodiscard]] std::optional<std::uint64_t> client_id_in(const std::string& word);

// "10:invoices", or "billing:invoices" if the namespace has a name.
[[nodiscard]] std::string lock_label(const admin::NamedLock& lock);
// "backup (nightly.sh, process 4711 on web1; 192.0.2.7:40123)"
[[nodiscard]] std::string name_claimant(const admin::ListedClaimant& claimant);
// "1, 2, 3"
[[nodiscard]] std::string list_nodes(const std::vector<std::uint16_t>& nodes,
                                     const char* separator = ", ");

// Each line of these begins with a newline.
[[nodiscard]] std::string describe_problems(const std::vector<admin::ListedProblem>& problems,
                                            bool is_ready = true);
[[nodiscard]] std::string describe_deadlocks(const admin::Holders& holders);
[[nodiscard]] std::string describe_members(const admin::NodeStatus& status);

// `lines`, and why the answer may be incomplete. `nothing` stands only for a complete, empty one.
[[nodiscard]] std::string with_unknown(const admin::Listing& answer, const std::string& lines,
                                       const std::string& nothing);

}  // namespace driftlock::cli
