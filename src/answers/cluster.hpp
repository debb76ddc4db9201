// Questions and orders about the nodes and slots of a cluster.
#pragma once

#include "src/answers/status.hpp"

namespace driftlock::admin {

struct ListedNode {
  std::uint16_t node = 0;
  std::string name{};
  std::string address{};
  std::uint32_t incarnation = 0;
  std::string state{};
  bool alive = false;
  std::optional<bool> heard{};
  std::size_t slots = 0;
  Nanoseconds lease_end_ns = 0;
  Nanoseconds horizon_ns = 0;

  void fields(auto& f) {
    f("node", node);
    f("name", name);
    f("address", address);
    f("incarnation", incarnation);
    f("state", state);
    f("alive", alive);
    f("heard", heard);
    f("slots", slots);
    f("lease_end_ns", lease_end_ns);
    f("horizon_ns", horizon_ns);
  }
};

struct StoppedMember {
  std::uint16_t node = 0;
  std::string peer_address{};

  void fields(auto& f) {
    f("node", node);
    f("peer_address", peer_address);
  }
};

// Slots in a row with one owner and epoch.
struct SlotRange {
  std::uint32_t first = 0;
  std::uint32_t last = 0;
  std::uint16_t node = 0;
  std::uint16_t shard = 0;
  std::uint32_t epoch = 0;

  void fields(auto& f) {
    f("first", first);
    f("last", last);
    f("node", node);
    f("shard", shard);
    f("epoch", epoch);
  }
};

struct Cluster {
  std::uint16_t self = 0;
  bool serving = false;
  bool drained = false;
  bool settled = false;
  std::uint64_t map_version = 0;
  std::string etcd{};
  std::vector<ListedNode> nodes{};
  std::vector<StoppedMember> stopped{};
  std::vector<SlotRange> ranges{};
  std::vector<ListedProblem> problems{};
  std::string trouble{};
  std::uint64_t renewals = 0;
  std::uint64_t renewals_failed = 0;
  std::size_t standbys = 0;
  std::uint64_t sessions_busy = 0;
  std::uint64_t lapses = 0;
  std::uint64_t slots_taken_over = 0;
  std::uint64_t slots_moved = 0;
  std::optional<Nanoseconds> longest_silence_ns{};  // of any peer, if the cluster is settled
  std::optional<Nanoseconds> serve_until_ns{};

  void fields(auto& f) {
    f("self", self);
    f("serving", serving);
    f("drained", drained);
    f("settled", settled);
    f("map_version", map_version);
    f("etcd", etcd);
    f("nodes", nodes);
    f("stopped", stopped);
    f("ranges", ranges);
    f("problems", problems);
    f("trouble", trouble, kUnlessEmpty);
    f("renewals", renewals);
    f("renewals_failed", renewals_failed);
    f("standbys", standbys);
    f("sessions_busy", sessions_busy);
    f("lapses", lapses);
    f("slots_taken_over", slots_taken_over);
    f("slots_moved", slots_moved);
    f("longest_silence_ns", longest_silence_ns);
    f("serve_until_ns", serve_until_ns);
  }
};

struct ClusterQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "show");
  using Answer = Cluster;
};

struct Owner : ListedNode {
  std::uint16_t slot = 0;

  void fields(auto& f) {
    ListedNode::fields(f);
    f("slot", slot);
  }
};

struct WhereQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "where");
  using Answer = Owner;

  std::uint16_t namespace_id = 0;
  std::string key{};

  void fields(auto& f) {
    Question::fields(f);
    f("namespace", namespace_id);
    f("key", key, kBytes);
  }
};

struct Busiest : Listing {
  std::vector<Wait> locks{};

  void fields(auto& f) {
    Listing::fields(f);
    f("locks", locks);
  }
};

struct BusiestQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "busiest");
  using Answer = Busiest;
};

struct Draining : Ordered {
  bool draining = false;
  std::uint16_t node = 0;

  void fields(auto& f) {
    Ordered::fields(f);
    f("draining", draining);
    f("node", node);
  }
};

struct DrainOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "drain");
  using Answer = Draining;

  std::optional<std::int64_t> node{};  // absent: the one that is asked

  void fields(auto& f) {
    Question::fields(f);
    f("node", node);
  }
};

struct UndrainOrder : DrainOrder {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "undrain");
};

struct Moving : Ordered {
  std::int64_t moving = 0;  // slots
  std::int64_t to = 0;

  void fields(auto& f) {
    Ordered::fields(f);
    f("moving", moving);
    f("to", to);
  }
};

struct MoveSlotsOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "move");
  using Answer = Moving;

  std::int64_t first = -1;
  std::optional<std::int64_t> last{};
  std::int64_t node = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("first", first);
    f("last", last);
    f("node", node);
  }
};

struct Removing : Ordered {
  std::int64_t removing = 0;
  bool etcd_keeps_member = false;
  std::string incomplete{};  // the nodes that have not heard of it

  void fields(auto& f) {
    Ordered::fields(f);
    f("removing", removing);
    f("etcd_keeps_member", etcd_keeps_member, kUnlessEmpty);
    f("incomplete", incomplete, kUnlessEmpty);
  }
};

struct RemoveOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "remove");
  using Answer = Removing;

  std::int64_t node = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("node", node);
  }
};

struct Rotation : Ordered {
  std::uint64_t serial = 0;
  std::int64_t stage = 0;
  bool done = false;
  std::vector<std::uint16_t> nodes{};
  std::size_t slots_with_old_tickets = 0;
  bool slots_move = false;

  void fields(auto& f) {
    Ordered::fields(f);
    f("serial", serial);
    f("stage", stage);
    f("done", done);
    f("nodes", nodes);
    f("slots_with_old_tickets", slots_with_old_tickets);
    f("slots_move", slots_move);
  }
};

struct RotateOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("cluster", "rotate_key");
  using Answer = Rotation;

  std::optional<std::uint64_t> serial{};  // of the last answer; absent at first

  void fields(auto& f) {
    Question::fields(f);
    f("serial", serial);
  }
};

// All that a new node needs, secrets included.
struct NodeFiles : Ordered {
  OptionValues options{};
  std::string keys_file{};
  std::string key_file{};
  std::string rotated_keys{};
  std::string settings{};
  std::string etcd_authority{};

  void fields(auto& f) {
    Ordered::fields(f);
    f("options", options);
    f("keys_file", keys_file);
    f("key_file", key_file);
    f("rotated_keys", rotated_keys);
    f("settings", settings);
    f("etcd_authority", etcd_authority, kUnlessEmpty);
  }
};

struct NodeFilesOrder : Question {
  static constexpr const QuestionRow& kRow = *find_question("node_files");
  using Answer = NodeFiles;

  std::string new_node{};  // for the audit log

  void fields(auto& f) {
    Question::fields(f);
    f("for", new_node);
  }
};

}  // namespace driftlock::admin
