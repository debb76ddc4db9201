// ClaimSearch: selects holds, waits and sessions by client, host or any word. A plain value; an
// unset field matches all. Matching allocates nothing, so an lcore may do it.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/wire/endpoint.hpp"

namespace driftlock {

struct ClaimSearch {
  // A text, and what else it stands for.
  struct Term {
    std::string text;
    std::vector<std::uint64_t> clients;  // sorted
    std::optional<Endpoint> address;

    [[nodiscard]] bool names(std::uint64_t client_id) const {
      return std::ranges::binary_search(clients, client_id);
    }
    [[nodiscard]] bool names(const Endpoint& from) const {
      return address && address->same_host(from);
    }
  };

  Term client;  // a key's name or id
  Term host;    // a host's name or address
  Term word;    // a part of the name of a lock or key, or of a description; or an address

  [[nodiscard]] bool matches_all() const {
    return client.text.empty() && host.text.empty() && word.text.empty();
  }

  // `description`: the lines of a ClientDescription.
  [[nodiscard]] bool matches(std::string_view lock, std::uint64_t client_id,
                             std::string_view description, const Endpoint& from) const {
    if (!client.text.empty() && !client.names(client_id)) return false;
    bool has_host = host.text.empty() || host.names(from);
    bool has_word =
        lock.find(word.text) != std::string_view::npos || word.names(client_id) || word.names(from);
    while (!description.empty() && !(has_host && has_word)) {
      const std::string_view line = description.substr(0, description.find('\n'));
      description.remove_prefix(std::min(line.size() + 1, description.size()));
      const std::string_view value = line.substr(line.find('=') + 1);
      has_host = has_host || (line.starts_with("host=") && value == host.text);
      has_word = has_word || value.find(word.text) != std::string_view::npos;
    }
    return has_host && has_word;
  }
};

}  // namespace driftlock
