// Questions and orders about the clients' keys, the namespaces' rules, and their backup.
#pragma once

#include "src/answers/questions.hpp"

namespace driftlock::admin {

using Assignments = std::map<std::string, std::string>;

struct LateNode {
  std::uint16_t node = 0;
  std::string why{};

  void fields(auto& f) {
    f("node", node);
    f("why", why);
  }
};

// Where a change is in effect. A single node has none of these fields.
struct Spread : Ordered {
  std::vector<std::uint16_t> in_effect_at{};
  std::optional<std::vector<LateNode>> not_yet_at{};
  std::optional<bool> in_etcd{};

  void fields(auto& f) {
    Ordered::fields(f);
    f("in_effect_at", in_effect_at, kUnlessEmpty);
    f("not_yet_at", not_yet_at);
    f("in_etcd", in_etcd);
  }
};

struct Key {
  std::uint64_t id = 0;
  std::string name{};
  std::string source{};  // "file" or "command"
  std::string added_by{};
  bool revoked = false;
  bool encrypt = false;
  Assignments rights{};

  void fields(auto& f) {
    f("id", id);
    f("name", name);
    f("source", source);
    f("added_by", added_by);
    f("revoked", revoked);
    f("encrypt", encrypt);
    f("rights", rights);
  }
};

struct Keys : Listing {
  std::vector<Key> keys{};

  void fields(auto& f) {
    Listing::fields(f);
    f("keys", keys);
  }
};

struct KeysQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("keys", "list");
  using Answer = Keys;
};

struct KeyChanged : Key, Spread {
  std::string key{};  // the secret of a new key
  std::optional<std::string> service{};

  void fields(auto& f) {
    Key::fields(f);
    Spread::fields(f);
    f("key", key, kUnlessEmpty);
    f("service", service);
  }
};

struct KeyOrder : Question {
  using Answer = KeyChanged;

  std::string name{};  // or the id of an existing key
  Assignments rights{};
  bool encrypt = true;

  void fields(auto& f) {
    Question::fields(f);
    f("name", name);
    f("rights", rights);
    f("encrypt", encrypt);
  }
};

struct AddKeyOrder : KeyOrder {
  static constexpr const QuestionRow& kRow = *find_question("keys", "add");
};

struct SetKeyOrder : KeyOrder {
  static constexpr const QuestionRow& kRow = *find_question("keys", "set");
};

struct RevokeKeyOrder : KeyOrder {
  static constexpr const QuestionRow& kRow = *find_question("keys", "revoke");
};

struct KeysReloaded : Ordered {
  std::string reloaded{};  // the file
  std::vector<std::uint64_t> removed_ids{};
  std::vector<std::uint64_t> revoked_ids{};
  std::vector<std::uint16_t> nodes_with_other_keys{};
  std::uint64_t sessions_of_former_keys = 0;
  std::uint64_t sessions_ended = 0;
  std::uint64_t sessions_in_clear = 0;
  std::vector<std::string> edited_options{};  // they wait for the next start

  void fields(auto& f) {
    Ordered::fields(f);
    f("reloaded", reloaded);
    f("removed_ids", removed_ids, kMayLack);
    f("revoked_ids", revoked_ids);
    f("nodes_with_other_keys", nodes_with_other_keys);
    f("sessions_of_former_keys", sessions_of_former_keys);
    f("sessions_ended", sessions_ended);
    f("sessions_in_clear", sessions_in_clear);
    f("edited_options", edited_options);
  }
};

struct ReloadKeysOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("reload_keys");
  using Answer = KeysReloaded;
};

struct Namespace : InNamespace {
  Assignments rules{};

  void fields(auto& f) {
    InNamespace::fields(f);
    f("rules", rules);
  }
};

struct Namespaces : Listing {
  std::vector<Namespace> namespaces{};

  void fields(auto& f) {
    Listing::fields(f);
    f("namespaces", namespaces);
  }
};

struct NamespacesQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("namespaces", "list");
  using Answer = Namespaces;
};

struct NamespaceChanged : Namespace, Spread {
  void fields(auto& f) {
    Namespace::fields(f);
    Spread::fields(f);
  }
};

struct NamespaceOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("namespaces", "set");
  using Answer = NamespaceChanged;

  std::string name{};  // or its number
  Assignments rules{};

  void fields(auto& f) {
    Question::fields(f);
    f("name", name);
    f("rules", rules);
  }
};

struct BackupText : Ordered {
  std::string backup{};  // the file in base64, secrets included
  std::size_t keys = 0;
  std::size_t kept = 0;
  std::vector<std::uint16_t> nodes{};
  std::vector<std::uint16_t> without_configuration{};

  void fields(auto& f) {
    Ordered::fields(f);
    f("backup", backup);
    f("keys", keys);
    f("kept", kept);
    f("nodes", nodes, kUnlessEmpty);
    f("without_configuration", without_configuration, kUnlessEmpty);
  }
};

struct BackupOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("backup");
  using Answer = BackupText;
};

}  // namespace driftlock::admin
