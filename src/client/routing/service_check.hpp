// ServiceCheck: whether the servers that a client was given are one service. Two services would
// grant the same lock twice. A pure state machine, owned by one thread.
//
// A round sends every server an open without a cookie, whose signed answer names the service and
// costs the node no state. Only answers of one round are compared: a restarted single node and a
// rebuilt cluster have a new number, but at all their addresses at once.
// docs/protocol.md, "One service".
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "src/client/local_time.hpp"
#include "src/client/routing/operations.hpp"
#include "src/client/session/nonce_source.hpp"
#include "src/client/session/session_options.hpp"

namespace driftlock::client {

class ServiceCheck {
 public:
  ServiceCheck(SessionOptions options, const SecretKey& seed)
      : options_(std::move(options)), nonces_(seed) {}

  // Checks again, with the addresses that the servers have by now.
  void begin(std::vector<Endpoint> servers, Nanoseconds now_ns);
  // A session is open, so the first check must end soon.
  void note_session(Nanoseconds now_ns);
  // 0 bytes if none is due.
  [[nodiscard]] std::size_t next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                          Endpoint& to);
  // False if the datagram belongs to no round.
  [[nodiscard]] bool receive(const Endpoint& from, std::span<const std::uint8_t> datagram,
                             Nanoseconds now_ns);
  [[nodiscard]] AdmissionState admission(Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds wake_at() const;
  // Two servers that have answered for different services, and have not agreed since.
  [[nodiscard]] const std::optional<std::pair<Endpoint, Endpoint>>& conflict() const {
    return conflict_;
  }

 private:
  struct Answer {
    Endpoint server;
    wire::CookieReply reply;
  };
  struct Round {
    std::uint64_t nonce = 0;
    std::vector<Answer> answers;
  };
  void judge(const Round& round, Nanoseconds now_ns);

  SessionOptions options_;
  NonceSource nonces_;
  std::vector<Endpoint> servers_;
  std::vector<Endpoint> unasked_;  // in the newest round
  std::deque<Round> rounds_;       // the newest first
  std::optional<std::pair<Endpoint, Endpoint>> conflict_;
  Nanoseconds next_round_ns_ = kNever;
  Nanoseconds pause_ns_ = 0;
  Nanoseconds pause_max_ns_ = 0;
  Nanoseconds admits_at_ns_ = kNever;  // kLongAgo once that time has passed
};

}  // namespace driftlock::client
