#include "src/command/admin/phrases.hpp"

#include <charconv>

#include "src/base/printable.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

std::string describe_member(const admin::MemberStatus& node) {
  const std::string line = formatted("\nnode {:<4} {}  {}", node.node, printable(node.name),
                                     counted(node.slots, "slot"));
  if (!node.unknown.empty()) return line + "  unknown: " + printable(node.unknown);
  return line + formatted("  {}  clock {}  {}  {}  {}  up {}", node.ready ? "ready" : "NOT READY",
                          node.clock.state, counted(node.locks, "lock"),
                          counted(node.waiters, "waiter"), counted(node.sessions, "session"),
                          format_duration(node.uptime_s * kSecond));
}

// The holder that a client in a deadlock waits for; empty if the answer does not list the lock.
std::string name_blocker(const admin::Holders& holders, const admin::Wait& wait) {
  for (const admin::ShownLock& lock : holders.locks) {
    if (lock.key != wait.key || lock.namespace_id != wait.namespace_id) continue;
    for (const admin::Holder& holder : lock.holders) {
      if (lock.holders.size() == 1 || holder.session_id == wait.waits_for)
        return ", held by " + name_claimant(holder);
    }
  }
  return "";
}

}  // namespace

std::string describe_deadlocks(const admin::Holders& holders) {
  if (!holders.deadlocks) return "";
  std::string lines;
  for (const admin::Deadlock& cycle : *holders.deadlocks) {
    lines += "\nDEADLOCK, these clients wait for each other:";
    for (const admin::Wait& wait : cycle) {
      lines +=
          formatted("\n  session {} waits for session {} on {}  since {}{}", wait.session_id,
                    wait.waits_for, lock_label(wait),
                    format_duration(wait.waited_ms * kMillisecond), name_blocker(holders, wait));
    }
  }
  return lines;
}

void add_search_options(CommandSyntax& line, SearchSettings& own) {
  line.option("--client", own.of_client, "only this client: its key's name or id");
  line.option("--host", own.of_host, "only clients on this host: its name or address");
  line.option("--search", own.search, "a part of the name of a lock, client, program or host");
  line.flag("--local", own.local, "this node alone, not the whole cluster");
}

std::optional<std::uint64_t> client_id_in(const std::string& word) {
  std::uint64_t id = 0;
  const auto [end, trouble] = std::from_chars(word.data(), word.data() + word.size(), id);
  if (trouble != std::errc() || end != word.data() + word.size()) return std::nullopt;
  return id;
}

admin::LockSearch search_of(const SearchSettings& settings) {
  admin::LockSearch search;
  if (!settings.local) search.scope = admin::kWholeCluster;
  search.client_id = client_id_in(settings.of_client);
  if (!search.client_id) search.client = settings.of_client;
  search.host = settings.of_host;
  search.search = settings.search;
  search.limit = settings.limit;
  search.skip = settings.skip;
  search.key = settings.key;
  if (settings.namespace_id != 0 || settings.has_namespace)
    search.namespace_id = settings.namespace_id;
  return search;
}

std::string lock_label(const admin::NamedLock& lock) {
  return (lock.namespace_name.empty() ? std::to_string(lock.namespace_id)
                                      : printable(lock.namespace_name)) +
         ":" + printable(lock.key);
}

std::string name_claimant(const admin::ListedClaimant& claimant) {
  const std::string more = joined({claimant.who, claimant.address}, "; ");
  return printable(claimant.name + (more.empty() ? "" : " (" + more + ")"));
}

std::string list_nodes(const std::vector<std::uint16_t>& nodes, const char* separator) {
  std::string list;
  for (const std::uint16_t node : nodes)
    list.append(list.empty() ? "" : separator).append(std::to_string(node));
  return list;
}

// If a node is not ready, its first problem says why.
std::string describe_problems(const std::vector<admin::ListedProblem>& problems, bool is_ready) {
  std::string lines;
  for (const admin::ListedProblem& problem : problems) {
    lines += !is_ready && lines.empty()                     ? "\nNOT READY "
             : problem.level == admin::ProblemLevel::kError ? "\nerror     "
                                                            : "\nwarning   ";
    lines += printable(problem.text);
    for (const std::string& detail : problem.details) lines += "\n          " + printable(detail);
    lines += "\n          remedy: " + printable(problem.remedy);
  }
  return lines;
}

std::string describe_members(const admin::NodeStatus& status) {
  if (status.nodes.empty()) return "";
  std::string lines = formatted("\ncluster   {} of {} ready",
                                std::ranges::count(status.nodes, true, &admin::Figures::ready),
                                counted(status.nodes.size(), "node"));
  for (const admin::MemberStatus& node : status.nodes) lines += describe_member(node);
  return lines;
}

std::string with_unknown(const admin::Listing& answer, const std::string& lines,
                         const std::string& nothing) {
  if (answer.incomplete.empty()) return lines.empty() ? nothing : lines;
  return lines + (lines.empty() ? "unknown: " : "\nthere may be more: ") +
         printable(answer.incomplete);
}

}  // namespace driftlock::cli
