// SettingsSpread: a thread that merges this node's shared settings with those of the other nodes
// and of etcd, and keeps the Agreement up to date. The nodes' copies let a change spread while etcd
// is away; etcd's copy reaches a node that starts while the others are down. The node joins its
// cluster only once it has all that etcd's copy has, and serves only once it has then asked the
// other nodes too.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "src/answers/tenants.hpp"
#include "src/node/settings/shared_settings.hpp"

namespace driftlock {

struct SettingsView;

// See Agreement.
struct DigestsQuestion : admin::Question {
  static constexpr admin::QuestionRow kRow{"digests", ""};
  using Answer = std::map<std::string, std::string>;
};

struct SettingsPart {
  std::optional<std::string> sealed{};
  std::optional<bool> has{};

  void fields(auto& f) {
    f("sealed", sealed);
    f("has", has);
  }
};

// Asks whether a node has this version of a setting, or without a name for all its settings.
struct SettingsQuestion : admin::Question {
  static constexpr admin::QuestionRow kRow{"settings", ""};
  using Answer = SettingsPart;

  std::optional<std::string> name{};
  std::uint64_t version = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("name", name);
    f("version", version, admin::kUnlessEmpty);  // PeerDesk::bears_replay() knows the bytes
  }
};

class SettingsSpread {
 public:
  // A node without etcd has nothing to catch up with, and does not start the thread.
  explicit SettingsSpread(bool has_etcd) : has_caught_up_(!has_etcd) {}
  void start(const SettingsView& view);
  void stop() { thread_ = {}; }

  // Waits up to two seconds until the other nodes and etcd have this node's version of a setting.
  [[nodiscard]] admin::Spread confirm(const SettingsView& view, const std::string& name);
  [[nodiscard]] SettingsPart answer_peer(const SettingsView& view,
                                         const SettingsQuestion& question);

  // Whether the node has had all of etcd's copy since its start.
  [[nodiscard]] bool has_caught_up() const;
  // Why the node lacks changes that etcd has, and what it needs; empty if none is known.
  [[nodiscard]] std::string trouble() const;

 private:
  void run(const SettingsView& view, const std::stop_token& stopping);
  void wake();
  [[nodiscard]] std::uint64_t version_in_etcd(const std::string& name) const;

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable_any woken_;
  bool is_woken_ = false;
  bool has_caught_up_;
  std::string trouble_;
  std::shared_ptr<const SharedSettings> in_etcd_;  // as last seen; may be null
  std::jthread thread_;
};

// Takes over the other nodes' shared settings, and updates the Agreement. Returns whether all nodes
// have answered, and have this node's settings.
bool compare_with_peers(const SettingsView& view);

}  // namespace driftlock
