// Sessions: how a client's session begins, is renewed, and ends. An ended session's claims are
// freed a few per turn, so that no turn takes long. Owned by one lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/early_grants.hpp"
#include "src/lock/engine_io.hpp"
#include "src/lock/open_gate.hpp"
#include "src/lock/queues.hpp"
#include "src/lock/tables/suspect_set.hpp"
#include "src/lock/tables/timer_wheel.hpp"
#include "src/wire/seal.hpp"

namespace driftlock {

class Sessions {
 public:
  Sessions(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims, Queues& queues,
           std::pmr::memory_resource* memory);

  // Opens a session. The datagram has been verified with the client's long-term key.
  [[nodiscard]] wire::OpenReply open(std::uint64_t client_id, const SecretKey& client_key,
                                     const wire::OpenRequest& request,
                                     const RequestContext& context);
  void renew(std::uint32_t session, const wire::RenewRequest& request, RequestSlot& slot,
             const ClockReading& now);
  // Every wait ends, and every lock is given back.
  void end(std::uint32_t session);
  // Stops serving the session. Its locks stay taken until its lease and its lock delay are over.
  void leave_to_lease(std::uint32_t session);
  // Acts on an agent's verified report. Returns the client's newest active session, or kNil.
  std::uint32_t witness(std::uint64_t client_id, std::uint64_t client_life, wire::Fate fate);

  // Ends what is due. For `unread_ns`, see Engine::advance().
  void turn(const ClockReading& now, Nanoseconds unread_ns, std::uint32_t budget);
  // Whether the lease is over for a request that has arrived at `arrived_ns`. The arrival counts
  // only if the client may resume. Any other client has given its locks up before a late answer.
  [[nodiscard]] bool has_expired(std::uint32_t session, Nanoseconds now_ns,
                                 Nanoseconds arrived_ns) const {
    const Nanoseconds end_ns = ledger_.sessions.at(session).lease_end_ns;
    return end_ns < now_ns && (end_ns < arrived_ns || !ledger_.resumes.may_resume(session));
  }
  // Frees some more claims of ended sessions.
  void give_back_claims(const ClockReading& now);

  // A session without a client, for what another node has handed over; kNil if there is no room.
  // It lasts until set_end() says.
  [[nodiscard]] std::uint32_t stand_in_for(std::uint64_t client_id);
  // The session in SessionState::kKeeper; kNil if there is no room.
  [[nodiscard]] std::uint32_t open_keeper();
  // `by_ns` is negative for a step back. After one, clients that acknowledge losses use their own
  // clocks; other clients rely on a lease until the node's clock reaches its end again.
  void clock_was_set(Nanoseconds by_ns);
  void set_end(std::uint32_t session, Nanoseconds end_ns);
  // False until the first valid clock reading; lease ends cannot be judged before it.
  [[nodiscard]] bool know_time() const { return timers_.has_begun(); }

  // The age of the client key that opened the session.
  [[nodiscard]] KeyAge key_age(const Session& session) const;
  void follow_ticket_key() { gate_.set_cluster_secret(ledger_.options.ticket_key); }

 private:
  [[nodiscard]] std::uint32_t begin(std::uint64_t client_id, const SecretKey& client_key,
                                    const wire::OpenRequest& request,
                                    const RequestContext& context);
  [[nodiscard]] SecretKey nobodys_key(const Session& session) const;
  [[nodiscard]] wire::OpenReply accept(const OpenGate::Open& open, std::uint32_t index) const;
  [[nodiscard]] wire::Bytes16 node_nonce(const Session& session,
                                         const wire::Bytes16& client_nonce) const;
  void lease_passed(std::uint32_t session, const ClockReading& now, Nanoseconds unread_ns);
  void forget_groups(std::uint32_t session);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Claims& claims_;
  Queues& queues_;
  TimerWheel timers_;            // by session: lease end
  std::uint32_t ending_ = kNil;  // top of the stack of sessions whose claims are given back
  OpenGate gate_;
  KeyShare share_;  // ends with the process
};

}  // namespace driftlock
