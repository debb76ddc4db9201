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

#include "src/base/fixed_text.hpp"
#include "src/lock/tables/lock_table.hpp"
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

  // False if `lock` has not the key of `full`, so that a client cannot rename another lock. If room
  // is short, the name of a lock that is not in `locks` goes first.
  bool name(const LockKey& lock, std::string_view full, const LockTable& locks);
  // The key itself if its full name is not known.
  [[nodiscard]] std::string_view name_of(std::string_view key) const;

 private:
  struct ClientText {
    std::uint64_t session_id = 0;
    std::uint8_t length = 0;
    std::array<char, wire::kDescriptionBytesMax> text;
  };
  static constexpr std::uint32_t kNamesPerBucket = 8;
  struct FullName {
    std::uint64_t number = 0;  // rises with each name; 0: the entry is free
    std::uint16_t namespace_id = 0;
    FixedText<wire::kKeyBytesMax> key;
    FixedText<kNameBytesMax> text;
  };
  [[nodiscard]] std::size_t bucket_of(std::string_view key) const;

  std::pmr::vector<ClientText> clients_;  // by session, modulo their number
  std::pmr::vector<FullName> names_;      // near the place of the key's hash
  std::uint64_t named_ = 0;
};

}  // namespace driftlock
