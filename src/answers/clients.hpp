// Questions about clients, and about what prediction does with them.
#pragma once

#include "src/answers/locks.hpp"

namespace driftlock::admin {

struct ClientForecast {
  std::string resource{};
  double used = 0.0;
  double limit = 0.0;
  double probability = 0.0;
  double earliest_s = 0.0;
  double latest_s = 0.0;
  double confidence = 0.0;

  void fields(auto& f) {
    f("resource", resource);
    f("used", used);
    f("limit", limit);
    f("probability", probability);
    f("earliest_s", earliest_s);
    f("latest_s", latest_s);
    f("confidence", confidence);
  }
};

struct ShownFinding {
  std::string text{};
  std::uint64_t session_id = 0;
  std::string name{};
  std::string program{};
  std::string cause{};
  bool suspect = false;
  std::string what{};
  std::int64_t for_ms = 0;
  std::vector<std::string> locks{};
  std::uint32_t holds = 0;
  std::uint32_t waiters = 0;
  std::string done{};
  std::optional<ClientForecast> forecast{};

  void fields(auto& f) {
    f("text", text);
    f("session_id", session_id, kId);
    f("name", name);
    f("program", program);
    f("cause", cause);
    f("suspect", suspect);
    f("what", what);
    f("for_ms", for_ms);
    f("locks", locks);
    f("holds", holds);
    f("waiters", waiters);
    f("done", done);
    f("forecast", forecast);
  }
};

struct Slowness {
  std::string where{};
  Nanoseconds by_ns = 0;

  void fields(auto& f) {
    f("where", where);
    f("by_ns", by_ns);
  }
};

struct ListedClient {
  std::uint64_t client_id = 0;
  std::string name{};
  std::uint64_t sessions = 0;
  std::uint64_t operations = 0;
  std::int64_t holding = 0;
  double score = 0.0;
  bool suspect = false;
  std::string cause{};
  Nanoseconds shortest_term_ns = 0;
  Nanoseconds clock_off_ns = 0;
  std::optional<std::int64_t> silent_ms{};
  std::vector<ShownFinding> findings{};
  std::map<std::string, std::optional<double>> detectors{};  // no score while a detector learns
  std::map<std::string, Nanoseconds> delays{};
  std::optional<Slowness> slow{};

  void fields(auto& f) {
    f("client_id", client_id);
    f("name", name);
    f("sessions", sessions);
    f("operations", operations);
    f("holding", holding);
    f("score", score);
    f("suspect", suspect);
    f("cause", cause, kUnlessEmpty);
    f("shortest_term_ns", shortest_term_ns);
    f("clock_off_ns", clock_off_ns, kUnlessEmpty);
    f("silent_ms", silent_ms);
    f("findings", findings, kUnlessEmpty);
    f("detectors", detectors, kUnlessEmpty);
    f("delays", delays, kUnlessEmpty);
    f("slow", slow);
  }
};

struct Clients : Listing {
  std::vector<ListedClient> clients{};  // suspects first, then the busiest

  void fields(auto& f) {
    Listing::fields(f);
    f("clients", clients);
  }
};

struct ClientsQuestion : Search {
  static constexpr const QuestionRow& kRow = *find_question("clients");
  using Answer = Clients;
};

struct Action {
  std::string text{};
  std::uint64_t done = 0;
  std::uint64_t rehearsed = 0;
  std::map<std::string, std::uint64_t> outcomes{};

  void fields(auto& f) {
    f("text", text);
    f("done", done);
    f("rehearsed", rehearsed);
    f("outcomes", outcomes);
  }
};

struct Quarter {
  std::uint64_t scored = 0;
  double expected = 0.0;
  std::uint64_t came_true = 0;

  void fields(auto& f) {
    f("scored", scored);
    f("expected", expected);
    f("came_true", came_true);
  }
};

struct Forecasts {
  double expected = 0.0;
  std::vector<Quarter> quarters{};
  std::uint64_t within = 0;
  std::uint64_t earlier = 0;
  std::uint64_t later = 0;
  std::uint64_t refuted = 0;
  std::uint64_t averted = 0;

  void fields(auto& f) {
    f("expected", expected);
    f("quarters", quarters);
    f("within", within);
    f("earlier", earlier);
    f("later", later);
    f("refuted", refuted);
    f("averted", averted);
  }
};

struct Prediction {
  std::string mode{};
  std::map<std::string, Action> actions{};
  Forecasts forecasts{};
  std::uint64_t runs_remembered = 0;
  std::uint64_t backed_off = 0;
  std::uint64_t out_of_budget = 0;
  bool self_suspect = false;
  std::uint64_t self_suspicions = 0;
  std::uint64_t pauses = 0;
  std::uint64_t revoked = 0;
  double term_mean_s = 0.0;
  double proving_s = 0.0;

  void fields(auto& f) {
    f("mode", mode);
    f("actions", actions);
    f("forecasts", forecasts);
    f("runs_remembered", runs_remembered);
    f("backed_off", backed_off);
    f("out_of_budget", out_of_budget);
    f("self_suspect", self_suspect);
    f("self_suspicions", self_suspicions);
    f("pauses", pauses);
    f("revoked", revoked);
    f("term_mean_s", term_mean_s);
    f("proving_s", proving_s);
  }
};

struct PredictQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("predict", "show");
  using Answer = Prediction;
};

struct PredictionSet : Ordered {
  std::string mode{};

  void fields(auto& f) {
    Ordered::fields(f);
    f("mode", mode);
  }
};

// The kill switch.
struct PredictOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("predict", "set");
  using Answer = PredictionSet;

  std::string mode{};

  void fields(auto& f) {
    Question::fields(f);
    f("mode", mode);
  }
};

// A quantile is the upper bound of its bucket. It is left out if it lies above the last bound.
struct Spans {
  std::uint64_t count = 0;
  std::optional<std::uint64_t> mean_ns{};
  std::optional<Nanoseconds> p50_max_ns{};
  std::optional<Nanoseconds> p99_max_ns{};

  void fields(auto& f) {
    f("count", count);
    f("mean_ns", mean_ns);
    f("p50_max_ns", p50_max_ns);
    f("p99_max_ns", p99_max_ns);
  }
};

struct NamespaceSpans {
  std::string of{};
  Spans waited{};
  Spans held{};

  void fields(auto& f) {
    f("of", of);
    f("waited", waited);
    f("held", held);
  }
};

struct Times : Listing {
  std::vector<NamespaceSpans> times{};

  void fields(auto& f) {
    Listing::fields(f);
    f("times", times);
  }
};

struct TimesQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("times");
  using Answer = Times;
};

}  // namespace driftlock::admin
