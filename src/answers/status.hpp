// Questions about the health and the figures of a node, and orders for one node.
#pragma once

#include "src/answers/clock.hpp"
#include "src/answers/locks.hpp"

namespace driftlock::admin {

enum class ProblemLevel : std::uint8_t { kWarning, kError };
inline std::span<const std::string_view> words_of(ProblemLevel /*type*/) {
  static constexpr std::string_view kWords[] = {"warning", "error"};
  return kWords;
}

struct ListedProblem {
  std::string cause{};  // one word; docs/runbook.md lists them
  ProblemLevel level = ProblemLevel::kWarning;
  bool stops_locks = false;
  std::uint16_t node = 0;
  std::string text{};
  std::string remedy{};
  std::vector<std::string> details{};

  void fields(auto& f) {
    f("cause", cause);
    f("level", level);
    f("stops_locks", stops_locks);
    f("node", node);
    f("text", text);
    f("remedy", remedy);
    f("details", details, kUnlessEmpty);
  }
};

struct Totals {
  std::uint64_t grants = 0;
  std::uint64_t releases = 0;
  std::uint64_t refusals = 0;
  std::uint64_t rejected = 0;

  void fields(auto& f) {
    f("grants", grants);
    f("releases", releases);
    f("refusals", refusals);
    f("rejected", rejected);
  }
};

struct JudgedClients {
  std::uint64_t profiles = 0;
  std::uint64_t warming = 0;
  std::uint64_t suspects = 0;
  std::map<std::string, std::uint64_t> causes{};  // the suspects by cause
  bool self_suspect = false;

  void fields(auto& f) {
    f("profiles", profiles);
    f("warming", warming);
    f("suspects", suspects);
    f("causes", causes);
    f("self_suspect", self_suspect);
  }
};

// The part of a node's status that its peers pass on.
struct Figures {
  std::string version{};
  std::uint32_t epoch = 0;
  std::int64_t uptime_s = 0;
  bool ready = false;
  std::uint64_t sessions = 0;
  std::uint64_t locks = 0;
  std::uint64_t waiters = 0;
  Totals totals{};
  std::optional<JudgedClients> clients{};
  Clock clock{};

  void fields(Fields& f, FieldFlags flags = 0) {
    f("version", version, flags);
    f("epoch", epoch, flags);
    f("uptime_s", uptime_s, flags);
    f("ready", ready, flags);
    f("sessions", sessions, flags);
    f("locks", locks, flags);
    f("waiters", waiters, flags);
    f("totals", totals, flags);
    f("clients", clients, flags);
    f("clock", clock, flags);
  }
};

struct MemberStatus : Figures {
  std::uint16_t node = 0;
  std::string name{};
  std::size_t slots = 0;
  std::string unknown{};  // why it has no figures

  void fields(auto& f) {
    f("node", node);
    f("name", name);
    f("slots", slots);
    f("unknown", unknown, kUnlessEmpty);
    if (unknown.empty()) Figures::fields(f, kMayLack);
  }
};

struct Port {
  std::string kind{};
  std::string device{};
  std::string address{};
  std::string stamp_source{};

  void fields(auto& f) {
    f("kind", kind);
    f("device", device);
    f("address", address);
    f("stamp_source", stamp_source);
  }
};

struct LcoreFigures {
  std::string address{};
  std::uint64_t sessions = 0;
  std::uint64_t locks = 0;
  std::uint64_t waiters = 0;
  std::uint64_t datagrams = 0;

  void fields(auto& f) {
    f("address", address);
    f("sessions", sessions);
    f("locks", locks);
    f("waiters", waiters);
    f("datagrams", datagrams);
  }
};

struct Quota {
  std::string of{};
  std::string quota{};
  std::uint64_t each = 0;  // at each lcore
  std::uint64_t total = 0;

  void fields(auto& f) {
    f("of", of);
    f("quota", quota);
    f("each", each);
    f("total", total);
  }
};

struct EarlyGrantCounts {
  std::uint64_t out = 0;
  std::uint64_t made = 0;
  std::uint64_t used = 0;
  std::uint64_t recalled = 0;

  void fields(auto& f) {
    f("out", out);
    f("made", made);
    f("used", used);
    f("recalled", recalled);
  }
};

struct Contention {
  bool acting = false;
  std::uint64_t advances = 0;
  std::uint64_t advances_made = 0;
  std::uint64_t advances_used = 0;
  std::uint64_t advances_returned = 0;
  std::uint64_t advances_recalled = 0;
  std::uint64_t advised = 0;
  std::uint64_t places_kept = 0;
  std::uint64_t waits_forecast = 0;
  std::uint64_t wait_forecast_mean_us = 0;
  std::uint64_t wait_mean_us = 0;
  std::uint64_t wait_forecast_error_mean_us = 0;

  void fields(auto& f) {
    f("acting", acting);
    f("advances", advances);
    f("advances_made", advances_made);
    f("advances_used", advances_used);
    f("advances_returned", advances_returned);
    f("advances_recalled", advances_recalled);
    f("advised", advised);
    f("places_kept", places_kept);
    f("waits_forecast", waits_forecast);
    f("wait_forecast_mean_us", wait_forecast_mean_us);
    f("wait_mean_us", wait_mean_us);
    f("wait_forecast_error_mean_us", wait_forecast_error_mean_us);
  }
};

struct NodeStatus : Figures {
  std::string node{};  // its name
  std::string cluster_name{};
  std::vector<ListedProblem> problems{};
  std::string not_ready_because{};
  std::int64_t ready_in_ms = 0;
  std::int64_t sessions_max = 0;
  std::int64_t locks_max = 0;
  std::int64_t waiters_max = 0;
  Port port{};
  std::vector<LcoreFigures> lcores{};
  std::string metrics{};
  std::optional<std::vector<Quota>> quotas{};
  EarlyGrantCounts early_grants{};
  std::optional<Contention> contention{};
  std::vector<MemberStatus> nodes{};
  std::vector<Deadlock> deadlocks{};  // the command adds them

  void fields(auto& f) {
    Figures::fields(f);
    f("node", node);
    f("cluster_name", cluster_name, kUnlessEmpty);
    f("problems", problems);
    f("not_ready_because", not_ready_because, kUnlessEmpty);
    f("ready_in_ms", ready_in_ms);
    f("sessions_max", sessions_max);
    f("locks_max", locks_max);
    f("waiters_max", waiters_max);
    f("port", port);
    f("lcores", lcores);
    f("metrics", metrics);
    f("quotas", quotas);
    f("early_grants", early_grants);
    f("contention", contention);
    f("nodes", nodes, kUnlessEmpty);
    f("deadlocks", deadlocks, kUnlessEmpty);
  }
};

struct StatusQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("status");
  using Answer = NodeStatus;

  bool names = true;  // of locks, clients and namespaces

  void fields(auto& f) {
    Question::fields(f);
    f("names", names);
  }
};

using OptionValues = std::map<std::string, AnyScalar>;

struct OptionsQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("options");
  using Answer = OptionValues;
};

struct Page {
  std::uint32_t status = 0;
  std::string content_type{};
  std::string body{};

  void fields(auto& f) {
    f("status", status);
    f("content_type", content_type);
    f("body", body);
  }
};

// A GET of the status page, with all names.
struct PageQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("page");
  using Answer = Page;

  std::string path = "/";
  std::map<std::string, std::string> parameters{};

  void fields(auto& f) {
    Question::fields(f);
    f("path", path);
    f("parameters", parameters);
  }
};

struct LogLevelSet : Ordered {
  std::string level{};

  void fields(auto& f) {
    Ordered::fields(f);
    f("level", level);
  }
};

struct LogLevelOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("log_level");
  using Answer = LogLevelSet;

  std::string level{};

  void fields(auto& f) {
    Question::fields(f);
    f("level", level);
  }
};

}  // namespace driftlock::admin
