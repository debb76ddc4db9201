// Descriptions: what clients say of themselves, and the full names of locks whose names are longer
// than a key. For people to read: no decision rests on it, and what there is no room for is left
// out. Owned by one lcore; nothing is allocated after construction.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <string_view>
#include <vector>

#include "src/wire/long_name.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

class Descriptions {
 public:
  // Keeps the texts of the newest `clients_max` sessions.
  Descriptions(std::uint32_t clients_max, std::uint32_t locks_max,
               std::pmr::memory_resource* memory)
      : clients_(std::max(clients_max, 1U), memory),
        names_(std::clamp(locks_max / 16, 16U, 4096U), memory) {}

  void describe(std::uint32_t session, std::uint64_t session_id, std::string_view text) {
    ClientText& client = clients_[session % clients_.size()];
    client.session_id = session_id;
    client.length = static_cast<std::uint8_t>(std::min(text.size(), client.text.size()));
    std::copy_n(text.begin(), client.length, client.text.begin());
  }
  // Empty if the client has said nothing.
  [[nodiscard]] std::string_view of_session(std::uint32_t session, std::uint64_t session_id) const {
    const ClientText& client = clients_[session % clients_.size()];
    if (client.session_id != session_id) return {};
    return {client.text.data(), client.length};
  }

  // False if `key` is not the key of `full`, so that a client cannot rename another lock.
  bool name(std::string_view key, std::string_view full);
  // The key itself if its full name is not known.
  [[nodiscard]] std::string_view name_of(std::string_view key) const;

 private:
  struct ClientText {
    std::uint64_t session_id = 0;
    std::uint8_t length = 0;
    std::array<char, wire::kDescriptionBytesMax> text;
  };
  struct FullName {
    std::uint16_t length = 0;
    std::uint8_t key_length = 0;
    std::array<char, wire::kKeyBytesMax> key;
    std::array<char, kNameBytesMax> text;
  };
  [[nodiscard]] std::size_t place_of(std::string_view key) const;

  std::pmr::vector<ClientText> clients_;  // by session, modulo their number
  std::pmr::vector<FullName> names_;      // by the key's hash; the newest stays
};

}  // namespace driftlock
