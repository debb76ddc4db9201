// ClientUse: each client's use of an lcore, checked against its quotas. Indexed by the client's
// position in the keyring. Owned by that lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/time.hpp"
#include "src/base/token_bucket.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

class ClientUse {
 public:
  ClientUse(const Keyring& keyring, std::uint32_t sessions_max, std::pmr::memory_resource* memory)
      : keyring_(keyring),
        clients_(keyring.places() + 1, memory),
        client_of_(sessions_max, memory) {}

  // A session ends once, though it may have claims for a while after.
  void session_began(std::uint32_t session, std::uint64_t client_id) {
    client_of_[session] = static_cast<std::uint32_t>(keyring_.position(client_id));
    ++of(session).sessions;
  }
  void session_ended(std::uint32_t session) { --of(session).sessions; }
  // For a session that keeps a client's imported holds. It does not count against the session
  // quota, because the client must be able to open a session to reclaim them. The client's key may
  // be revoked, or unknown here.
  void session_stands_in(std::uint32_t session, std::uint64_t client_id) {
    client_of_[session] = account_of(client_id);
  }
  // The account of a client. All clients that this node does not know share one.
  [[nodiscard]] std::uint32_t account_of(std::uint64_t client_id) const {
    const bool is_known = keyring_.find(client_id) != nullptr;
    return static_cast<std::uint32_t>(is_known ? keyring_.position(client_id) : keyring_.places());
  }
  // The next claimed() or unclaimed() of the session counts for this account.
  void charge(std::uint32_t session, std::uint32_t account) { client_of_[session] = account; }
  // A lock that the session holds, or waits for.
  void claimed(std::uint32_t session) { ++of(session).claims; }
  void unclaimed(std::uint32_t session) { --of(session).claims; }

  // Whether the client may open another session. `otherwise`: the default limit; 0: none.
  [[nodiscard]] bool may_open(std::uint64_t client_id, std::uint32_t otherwise) const {
    const std::uint32_t own = keyring_.quotas(client_id).sessions_max;
    const std::uint32_t most = own != 0 ? own : otherwise;
    return most == 0 || clients_[keyring_.position(client_id)].sessions < most;
  }
  // Whether the session's client has enough lock quota left for the request.
  [[nodiscard]] bool may_claim(std::uint32_t session, std::uint64_t client_id,
                               std::size_t locks) const {
    if (!keyring_.limits()) return true;
    const std::uint32_t most = keyring_.quotas(client_id).locks_max;
    return most == 0 || clients_[client_of_[session]].claims + locks <= most;
  }
  // Takes one acquire from its bucket; false if that is empty.
  [[nodiscard]] bool may_ask(std::uint32_t session, std::uint64_t client_id, Nanoseconds now_ns) {
    if (!keyring_.limits()) return true;
    const double rate = keyring_.quotas(client_id).acquires_per_second_max;
    return rate == 0 || of(session).acquires.take(now_ns, rate, rate);
  }

 private:
  struct Use {
    std::uint32_t sessions = 0;
    std::uint32_t claims = 0;
    TokenBucket acquires;
  };
  [[nodiscard]] Use& of(std::uint32_t session) { return clients_[client_of_[session]]; }

  const Keyring& keyring_;
  std::pmr::vector<Use> clients_;              // by place in the keyring
  std::pmr::vector<std::uint32_t> client_of_;  // by session
};

}  // namespace driftlock
