// The table of all that the admin socket answers, and what its questions and answers have in
// common. Each question is a struct that names its row and the type of its answer.
#pragma once

#include <array>

#include "src/answers/fields.hpp"
#include "src/wire/pools.hpp"

namespace driftlock::admin {

enum class Effect : std::uint8_t {
  kAsksForTeam,    // like kAsks, and a key without the right `operate` gets its own namespaces
  kAsks,           // changes nothing and reveals no secret, so the socket for watching answers it
  kOrders,         // needs the right to act, and goes to the audit log
  kOrdersOneNode,  // like kOrders, but changes only the node that gets it
};

struct QuestionRow {
  std::string_view command;
  std::string_view action;  // of a command's rows, the first is the default
  Effect effect = Effect::kAsks;

  [[nodiscard]] constexpr bool is_order() const { return effect >= Effect::kOrders; }
};

inline constexpr auto kQuestions = std::to_array<QuestionRow>({
    {"status", "", Effect::kAsks},
    {"holders", "", Effect::kAsksForTeam},
    {"history", "", Effect::kAsksForTeam},
    {"page", "", Effect::kAsks},
    {"options", "", Effect::kAsks},
    {"clients", "", Effect::kAsks},
    {"times", "", Effect::kAsks},
    {"clock", "", Effect::kAsks},
    {"clocks", "", Effect::kAsks},
    {"clock_recording", "", Effect::kAsks},
    {"predict", "show", Effect::kAsks},
    {"predict", "set", Effect::kOrdersOneNode},
    {"cluster", "show", Effect::kAsks},
    {"cluster", "where", Effect::kAsks},
    {"cluster", "busiest", Effect::kAsks},
    {"cluster", "drain", Effect::kOrders},
    {"cluster", "undrain", Effect::kOrders},
    {"cluster", "move", Effect::kOrders},
    {"cluster", "remove", Effect::kOrders},
    {"cluster", "rotate_key", Effect::kOrders},
    {"keys", "list", Effect::kAsks},
    {"keys", "add", Effect::kOrders},
    {"keys", "set", Effect::kOrders},
    {"keys", "revoke", Effect::kOrders},
    {"namespaces", "list", Effect::kAsksForTeam},
    {"namespaces", "set", Effect::kOrders},
    {"node_files", "", Effect::kOrders},
    {"backup", "", Effect::kOrders},
    {"force_release", "", Effect::kOrders},
    {"take_back", "", Effect::kOrders},
    {"choose_next", "", Effect::kOrders},
    {"log_level", "", Effect::kOrdersOneNode},
    {"reload_keys", "", Effect::kOrdersOneNode},
    {"rehearse", "", Effect::kOrdersOneNode},
});

// Null if there is none. A command without actions ignores `action`.
[[nodiscard]] constexpr const QuestionRow* find_question(std::string_view command,
                                                         std::string_view action = "") {
  for (const QuestionRow& row : kQuestions) {
    if (row.command == command && (action.empty() || row.action.empty() || row.action == action))
      return &row;
  }
  return nullptr;
}

inline constexpr const char* kWholeCluster = "cluster";

struct Question {
  std::string command{};  // see named()
  std::string action{};
  std::string scope{};  // kWholeCluster, or else only the node that is asked
  std::string by{};     // who has given the order; the node sets it
  // The first and last namespace of each range that a team's key may watch. The node sets them.
  std::optional<std::vector<std::vector<std::uint16_t>>> namespaces{};
  bool has_unknown_field = false;  // as it was read

  [[nodiscard]] bool is_for_cluster() const { return scope == kWholeCluster; }
  void fields(auto& f) {
    f("command", command);
    f("action", action, kUnlessEmpty);
    f("scope", scope, kUnlessEmpty);
    f("by", by, kUnlessEmpty);
    f("namespaces", namespaces);
  }
};

// The question as it is sent.
template <typename Asked>
[[nodiscard]] Asked named(Asked question) {
  question.command = Asked::kRow.command;
  question.action = Asked::kRow.action;
  return question;
}

// The base of the answer to an order.
struct Ordered {
  std::string done_at{};  // the service, in words
  std::string warning{};

  void fields(auto& f) {
    f("done_at", done_at, kUnlessEmpty);
    f("warning", warning, kUnlessEmpty);
  }
};

// The base of an answer with a list.
struct Listing {
  bool truncated = false;    // by the limit; the question can be continued
  std::string incomplete{};  // why entries may be missing that no further question would list

  [[nodiscard]] bool is_complete() const { return !truncated && incomplete.empty(); }
  void note_incomplete(const std::string& why) {
    incomplete += incomplete.empty() ? why : "; " + why;
  }
  void fields(Fields& f, bool is_another_list_cut = false) {
    bool complete = is_complete() && !is_another_list_cut;
    f("complete", complete, kDerived);
    f("truncated", truncated, kMayLack);
    f("incomplete", incomplete, kUnlessEmpty);
  }
};

struct InNamespace {
  std::uint16_t namespace_id = 0;
  std::string namespace_name{};  // a node adds it when it writes the answer

  void fields(auto& f) {
    f("namespace", namespace_id, kNamespace);
    f("namespace_name", namespace_name, kUnlessEmpty);
  }
};

struct NamedLock : InNamespace {
  std::string key{};

  void fields(auto& f) {
    InNamespace::fields(f);
    f("key", key, kBytes);
    if (const std::optional<ItemKey> parts = ItemKey::parse(key)) {
      std::string pool(parts->pool);
      std::string item(parts->item);
      f("pool", pool, kDerived | kBytes);
      f("item", item, kDerived | kBytes);
    }
  }
};

}  // namespace driftlock::admin
