// OpenGate: lets each open begin one session at most, however often it is replayed. Owned by one
// lcore.
//
// A cookie proves the client's address, and says how many sessions had begun when it was made. It
// is accepted only while all opens since then are remembered. To repeat an open with a newer cookie
// requires the client's key.
//
// A pass proves the address to every node of a cluster. An open that shows one names a slot and its
// epoch, which together identify one engine forever, and the time of sending. It is accepted only
// while all opens with that time or a later one are remembered (RFC 8446, sections 8.2 and 8.3).
#pragma once

#include <cstdint>
#include <memory_resource>
#include <optional>
#include <vector>

#include "src/lock/engine_io.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock {

class OpenGate {
 public:
  static constexpr std::uint32_t kRemembered = 2048;
  struct Open {
    std::uint64_t client_id;
    const wire::OpenRequest& request;
    const RequestContext& context;
  };

  OpenGate(const SecretKey& secret, const SecretKey& cluster_secret, const SessionTable& sessions,
           std::pmr::memory_resource* memory);

  void set_cluster_secret(const SecretKey& secret);
  [[nodiscard]] wire::Bytes16 cookie_for(const Open& open) const;
  [[nodiscard]] wire::PassProof pass_for(const Open& open) const;
  // The session that this open has begun, or kNil if it may begin one. Nothing: it needs a fresh
  // cookie.
  [[nodiscard]] std::optional<std::uint32_t> admit(const Open& open, const Duties* duties) const;
  void note_begun(const Open& open, std::uint64_t session_id);

 private:
  struct Begun {
    std::uint64_t digest = 0;
    std::uint64_t session_id = 0;
    Nanoseconds pass_time_ns = kLongAgo;
  };
  [[nodiscard]] wire::Bytes16 proof_of_address(const Open& open, int age) const;
  [[nodiscard]] bool has_pass(const Open& open, const Duties* duties) const;
  [[nodiscard]] std::optional<std::uint64_t> begun_since_cookie(const Open& open) const;

  const SecretKey& secret_;
  SecretKey pass_key_;
  const SessionTable& sessions_;
  std::pmr::vector<Begun> begun_;  // a ring
  std::uint64_t count_ = 0;
  Nanoseconds forgotten_ns_ = kLongAgo;  // the latest pass_time_ns that has left the ring
};

}  // namespace driftlock
