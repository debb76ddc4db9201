// LockLoad: the client side of the benchmarks as a state machine: lanes, each with one datagram
// outstanding, whose operations (each in a session slot of its own) first fill the lock table and
// then release and acquire keys of their own at random. Every reply is checked. Owned by one
// thread; knows nothing of ports.
#pragma once

#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include "src/wire/mac.hpp"
#include "src/wire/requests.hpp"
#include "src/wire/seal.hpp"

namespace driftlock::bench {

struct LoadOptions {
  std::size_t lanes = 32;
  std::size_t batch = 1;    // operations in a datagram, wire::kOpsMax at most
  std::size_t keys = 1000;  // at least one per operation; all are held, except those being cycled
  std::uint64_t seed = 1;
  SecretKey client_key;
  std::uint64_t client_id = 1;
  std::size_t lanes_per_session = 0;  // 0: as many as fill its slots
  bool encrypt = false;
  Nanoseconds term_ns =
      3600 * kSecond;  // 0: the default, for which a node need not write to its disk first
};

class LockLoad {
 public:
  static constexpr std::size_t kSlotsPerSession = 8;  // or as many as a datagram has operations

  explicit LockLoad(const LoadOptions& options);

  [[nodiscard]] std::size_t sessions() const { return sessions_.size(); }
  [[nodiscard]] std::size_t lanes() const { return attempts_.size(); }

  // Opening session `index`: write, have it answered, take, until it is open (the first answer is a
  // cookie).
  [[nodiscard]] bool is_open(std::size_t index) const { return sessions_[index].id != 0; }
  std::size_t write_open(std::size_t index, std::uint8_t* payload);
  // False if the datagram answers something else.
  bool take_open_reply(std::size_t index, const std::uint8_t* payload, std::size_t length);

  // Ends the session, which gives back its locks. Its lanes have a request each under way.
  std::size_t write_close(std::size_t index, std::uint8_t* payload) const;

  // The lane's next request, signed; the same operations again until their reply is taken. Returns
  // its length.
  std::size_t write_request(std::size_t lane, std::uint8_t* payload);
  // The lane whose request this answers or echoes, or a repeat of it; lanes() if it is anything
  // else, a second answer included. Takes note of a reply.
  std::size_t take(const std::uint8_t* payload, std::size_t length);

  // Whether the first operation of a datagram is a release.
  [[nodiscard]] static bool releases(const std::uint8_t* payload) {
    return static_cast<wire::Op>(*wire::record(payload, 0)) == wire::Op::kRelease;
  }

  // Every key of every lane is held, so that from now on the table's size stays.
  [[nodiscard]] bool filled() const { return unfilled_ == 0; }
  [[nodiscard]] std::uint64_t replies() const { return replies_; }

 private:
  struct SessionState {
    std::uint64_t id = 0;
    SecretKey key;
    wire::Bytes16 nonce{};
    wire::Bytes16 cookie{};
  };
  struct Operation {
    std::uint32_t sequence = 1;  // of the request outstanding
    std::size_t key = 0;         // the key of that request
    bool releasing = false;
    bool filled = false;
  };
  [[nodiscard]] std::size_t session_of(std::size_t lane) const { return lane / lanes_per_session_; }
  [[nodiscard]] wire::Request request_of(std::size_t lane, std::size_t place) const;
  void take_reply(std::size_t index, const wire::Reply& reply);
  void choose_next(std::size_t index);

  std::size_t protect(const SessionState& session, wire::Header header, std::size_t operations,
                      std::uint8_t* payload) const;

  LoadOptions options_;
  KeyShare share_{options_.client_key};
  mutable Sealer sealer_{256};
  mutable std::uint64_t sealed_ = 0;
  std::size_t lanes_per_session_;
  std::mt19937_64 random_;
  std::vector<SessionState> sessions_;
  struct Attempts {
    std::uint32_t sent = 0;
    std::uint32_t settled = 0;  // answers up to this number are ignored, repeats included
  };
  std::vector<Attempts> attempts_;     // by lane
  std::vector<Operation> operations_;  // those of lane 0, then those of lane 1
  std::vector<std::uint64_t> tokens_;  // by key; the newest grant's
  std::size_t unfilled_;               // operations
  std::uint64_t replies_ = 0;
};

}  // namespace driftlock::bench
