// NodeSettings: this node's key file and its copy of the shared settings, which is the file
// `settings` in the state directory. Every change of either goes to the lcores. Any control thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "src/node/settings/tenants.hpp"

namespace driftlock {

class NodeSettings {
 public:
  static constexpr const char* kFileName = "settings";

  // Gives `next` to the lcores. After an Error they keep `before`.
  using Install = std::function<Status(const Tenants& before, const Tenants& next)>;
  // Decides on changes, given the tenants as they are.
  using Decide = std::function<Result<SharedSettings::Changes>(const Tenants&)>;

  NodeSettings(const Options& options, Install install)
      : options_(options), install_(std::move(install)) {}
  // Reads both files, and installs nothing. Call it first.
  [[nodiscard]] Status load();

  [[nodiscard]] Status reload_key_file();
  // Returns the changes. They hold even if the disk refuses them: see disk_trouble().
  [[nodiscard]] Result<SharedSettings::Changes> change(const Decide& decide, std::uint64_t now_us);
  // If the lcores have no room for the new keys, all else takes effect, and the result is an Error.
  [[nodiscard]] Status merge(const SharedSettings& other);
  // Tries again after disk_trouble(), and stores what load() has added.
  void store_again();

  [[nodiscard]] std::shared_ptr<const Tenants> tenants() const;
  [[nodiscard]] std::shared_ptr<const SharedSettings> shared() const;
  [[nodiscard]] std::shared_ptr<const std::vector<ClientKey>> file_keys() const;
  // Why the state directory lacks the latest change; empty if it has it.
  [[nodiscard]] std::string disk_trouble() const;

 private:
  // The caller holds changing_.
  [[nodiscard]] Status adopt(std::vector<ClientKey> file_keys, SharedSettings shared);
  void store();

  const Options& options_;
  const Install install_;
  bool is_unstored_ = false;
  std::mutex changing_;       // one change at a time; it may wait for the lcores and the disk
  mutable std::mutex mutex_;  // guards what follows
  std::shared_ptr<const std::vector<ClientKey>> file_keys_;
  std::shared_ptr<const SharedSettings> shared_;
  std::shared_ptr<const Tenants> tenants_;
  std::string disk_trouble_;
};

}  // namespace driftlock
