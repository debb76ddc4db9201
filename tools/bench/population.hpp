// Population: many clients, each a session with one slot, as a state machine: any of them takes a
// lock, waits for it as long as it must, and gives it back. Owned by one thread; knows nothing of
// ports or of time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "src/wire/mac.hpp"
#include "src/wire/requests.hpp"

namespace driftlock::bench {

class Population {
 public:
  enum class State : std::uint8_t { kIdle, kAsking, kQueued, kHolding, kReleasing };

  Population(std::size_t count, const SecretKey& client_key, std::uint64_t client_id);

  [[nodiscard]] std::size_t size() const { return clients_.size(); }
  [[nodiscard]] State state(std::size_t client) const { return clients_[client].state; }
  [[nodiscard]] bool is_open(std::size_t client) const { return clients_[client].id != 0; }

  // Each writes a datagram and returns its length. An open is answered by a cookie first: again,
  // until is_open().
  std::size_t write_open(std::size_t client, std::uint8_t* payload);
  std::size_t write_acquire(std::size_t client, std::uint64_t lock, wire::Mode mode,
                            std::uint8_t* payload);
  std::size_t write_release(std::size_t client, std::uint8_t* payload);
  // Repeats the client's pending request.
  std::size_t write_again(std::size_t client, std::uint8_t* payload);

  // The session's client; size() if unknown.
  [[nodiscard]] std::size_t client_of(std::uint64_t session_id) const {
    const auto found = by_session_.find(session_id);
    return found == by_session_.end() ? size() : found->second;
  }
  // The client whose state the datagram has changed; size() if it has changed none.
  std::size_t take(const std::uint8_t* payload, std::size_t length);

 private:
  struct Client {
    std::uint64_t id = 0;
    SecretKey key;
    wire::Bytes16 nonce{};
    wire::Bytes16 cookie{};
    wire::Request request;  // the newest
    std::uint64_t token = 0;
    State state = State::kIdle;
  };
  std::size_t take_open(const wire::Header& header, const wire::OpenReply& reply);
  [[nodiscard]] static State after(State state, const wire::Reply& reply);

  SecretKey client_key_;
  std::uint64_t client_id_;
  std::vector<Client> clients_;
  std::unordered_map<std::uint64_t, std::size_t> by_session_;
};

}  // namespace driftlock::bench
