// Keyring: the long-term keys of the clients that may open a session, and what each may lock. The
// lcore reads it, and nobody changes it meanwhile: a new one takes its place between two bursts.
// Every client has a fixed place in it, which indexes other per-client tables; a client that is
// withdrawn leaves its place empty.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/base/assert.hpp"
#include "src/wire/access.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/witness.hpp"

namespace driftlock {

// What a client may use of each lcore; 0: no limit of its own.
struct ClientQuotas {
  std::uint32_t sessions_max = 0;
  std::uint32_t locks_max = 0;                // held or waited for
  std::uint32_t acquires_per_second_max = 0;  // a second's worth may come at once

  friend bool operator==(const ClientQuotas&, const ClientQuotas&) = default;
};

// How far a client may go before others.
struct RankRights {
  std::uint8_t priority_max = wire::kPriorityMax;
  bool may_ask_to_yield = true;

  friend bool operator==(const RankRights&, const RankRights&) = default;
};

struct ClientKey {
  std::uint64_t id = 0;
  std::string name;
  SecretKey key;
  AccessRules access{};
  ClientQuotas quotas{};
  std::vector<SecretKey> former_keys{};  // a node also accepts these
  std::string service{};                 // that `key` is bound to; empty: none
  bool encrypt = false;
  OperatorRight operate = OperatorRight::kNone;
  RankRights ranks{};
};

enum class KeyAge : std::uint8_t { kCurrent, kFormer, kWithdrawn };

class Keyring {
 public:
  // `spare`: places for clients that come later.
  explicit Keyring(const std::vector<ClientKey>& keys, std::size_t spare = 0)
      : places_(keys.size() + spare) {
    for (const ClientKey& each : keys) {
      entries_.push_back(make_entry(each, entries_.size()));
    }
    finish();
  }

  // Null if no such client is known.
  [[nodiscard]] const SecretKey* find(std::uint64_t client_id) const {
    const auto entry = lower_bound(client_id);
    const bool known = entry != entries_.end() && entry->id == client_id && entry->key;
    return known ? &*entry->key : nullptr;
  }

  // The key by which an open of that client is to be verified; null as above.
  [[nodiscard]] const SecretKey* find_signer(std::uint64_t client_id,
                                             std::span<const std::uint8_t> open) const {
    const SecretKey* current = find(client_id);
    if (current == nullptr) return nullptr;
    for (const SecretKey& former : entry_of(client_id).former_keys) {
      if (verify_datagram(former, open)) return &former;
    }
    return current;
  }
  // The key that has signed an agent's report about that client. Nothing if it is not genuine.
  [[nodiscard]] std::optional<SecretKey> verify_witness(
      std::uint64_t client_id, std::uint64_t client_life,
      std::span<const std::uint8_t> report) const {
    if (find(client_id) == nullptr) return std::nullopt;
    const Entry& entry = entry_of(client_id);
    for (std::size_t i = 0; i <= entry.former_keys.size(); ++i) {
      const SecretKey key =
          derive_witness_key(i == 0 ? *entry.key : entry.former_keys[i - 1], client_life);
      if (verify_datagram(key, report)) return key;
    }
    return std::nullopt;
  }
  // Compares the low half of the fingerprint, which is what a session has room for.
  [[nodiscard]] KeyAge age_of(std::uint64_t client_id, std::uint64_t key_fingerprint) const {
    const auto is_it = [&](const SecretKey& key) {
      return static_cast<std::uint32_t>(fingerprint(key) ^ key_fingerprint) == 0;
    };
    const Entry& entry = entry_of(client_id);
    if (!entry.key) return KeyAge::kWithdrawn;
    if (is_it(*entry.key)) return KeyAge::kCurrent;
    return std::ranges::any_of(entry.former_keys, is_it) ? KeyAge::kFormer : KeyAge::kWithdrawn;
  }
  [[nodiscard]] bool must_encrypt(std::uint64_t client_id) const {
    return entry_of(client_id).encrypt;
  }
  [[nodiscard]] const std::string& name_of(std::uint64_t client_id) const {
    return entry_of(client_id).name;
  }
  [[nodiscard]] bool may_lock(std::uint64_t client_id) const {
    return entry_of(client_id).access.allow_somewhere(Access::kRead);
  }

  // Whether any client has restricted rights. If none has, allows() can be skipped.
  [[nodiscard]] bool restricts() const { return restricts_; }
  // The client must be known or withdrawn.
  [[nodiscard]] bool allows(std::uint64_t client_id, std::uint16_t namespace_id,
                            Access wanted) const {
    return entry_of(client_id).access.allow(namespace_id, wanted);
  }

  // Whether any client has quotas. If none has, quota checks can be skipped.
  [[nodiscard]] bool limits() const { return limits_; }
  // The client must be known or withdrawn.
  [[nodiscard]] const ClientQuotas& quotas(std::uint64_t client_id) const {
    return entry_of(client_id).quotas;
  }

  [[nodiscard]] const RankRights& ranks(std::uint64_t client_id) const {
    return entry_of(client_id).ranks;
  }
  // The place, below places(), of a known or withdrawn client.
  [[nodiscard]] std::size_t position(std::uint64_t client_id) const {
    return entry_of(client_id).place;
  }
  [[nodiscard]] std::size_t places() const { return places_; }

  // Builds the next keyring; existing clients keep their places. Nothing if there are too few
  // places.
  [[nodiscard]] std::optional<Keyring> succeeded_by(const std::vector<ClientKey>& keys) const {
    Keyring next = *this;
    for (Entry& entry : next.entries_) entry.key.reset();
    for (const ClientKey& each : keys) {
      const auto known = lower_bound(each.id);
      if (known != entries_.end() && known->id == each.id) {
        Entry& entry = next.entries_[static_cast<std::size_t>(known - entries_.begin())];
        entry = make_entry(each, entry.place);
      } else {
        next.entries_.push_back(make_entry(each, next.entries_.size()));
      }
    }
    if (next.entries_.size() > places_) return std::nullopt;
    next.finish();
    return next;
  }

 private:
  struct Entry {
    std::uint64_t id = 0;
    std::size_t place = 0;
    std::optional<SecretKey> key;  // none: withdrawn
    AccessRules access;
    ClientQuotas quotas;
    std::vector<SecretKey> former_keys;
    bool encrypt = false;
    std::string name;
    RankRights ranks;
  };
  using Entries = std::vector<Entry>;

  [[nodiscard]] static Entry make_entry(const ClientKey& client, std::size_t place) {
    return {client.id,          place,          client.key,  client.access, client.quotas,
            client.former_keys, client.encrypt, client.name, client.ranks};
  }
  void finish() {
    std::sort(entries_.begin(), entries_.end(),
              [](const Entry& a, const Entry& b) { return a.id < b.id; });
    restricts_ = std::any_of(entries_.begin(), entries_.end(),
                             [](const Entry& entry) { return entry.access.restricted(); });
    limits_ = std::any_of(entries_.begin(), entries_.end(),
                          [](const Entry& entry) { return entry.quotas != ClientQuotas{}; });
  }
  [[nodiscard]] const Entry& entry_of(std::uint64_t client_id) const {
    const auto entry = lower_bound(client_id);
    DRIFTLOCK_ASSERT(entry != entries_.end() && entry->id == client_id);
    return *entry;
  }
  [[nodiscard]] Entries::const_iterator lower_bound(std::uint64_t client_id) const {
    return std::lower_bound(entries_.begin(), entries_.end(), client_id,
                            [](const Entry& entry, std::uint64_t id) { return entry.id < id; });
  }

  std::size_t places_;
  bool restricts_ = false;
  bool limits_ = false;
  Entries entries_;  // by id
};

}  // namespace driftlock
