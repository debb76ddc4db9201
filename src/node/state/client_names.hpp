// ClientNames: the names of the clients' keys, for people. A withdrawn key keeps its name. Any
// control thread.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "src/wire/keyring.hpp"

namespace driftlock {

class ClientNames {
 public:
  void learn(const std::vector<ClientKey>& keys) {
    const std::lock_guard held(mutex_);
    for (const ClientKey& key : keys) names_[key.id] = key.name;
  }

  // "client 7" if the key has no name.
  [[nodiscard]] std::string of(std::uint64_t id) const {
    const std::lock_guard held(mutex_);
    const std::string number = std::to_string(id);
    const auto found = names_.find(id);
    const bool is_named = found != names_.end() && !found->second.empty() &&
                          found->second != number && found->second != "client";
    return is_named ? found->second : "client " + number;
  }

  // The sorted ids of the keys with this name or id. `in_part`: a part of the name is enough.
  [[nodiscard]] std::vector<std::uint64_t> find(const std::string& text, bool in_part) const {
    const std::lock_guard held(mutex_);
    std::vector<std::uint64_t> ids;
    for (const auto& [id, name] : names_) {
      if (in_part ? name.find(text) != std::string::npos
                  : name == text || std::to_string(id) == text)
        ids.push_back(id);
    }
    return ids;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::uint64_t, std::string> names_;
};

}  // namespace driftlock
