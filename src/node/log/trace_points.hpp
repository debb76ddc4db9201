// Trace points (USDT) for bpftrace, perf and SystemTap: each is a nop until somebody attaches.
// docs/monitoring.md lists them with their arguments. They fire on the lcore, except `expire`,
// which fires on the audit thread.
#pragma once

#include <sys/sdt.h>

#include <span>

#include "src/lock/audit_event.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::trace {

// The name is empty for a pushed grant and for a group; the token identifies the lock then.
inline void answered(const Session& session, std::span<const std::uint8_t> name,
                     const wire::Reply& reply) {
  const std::uint8_t* const key = name.data();
  const std::size_t key_length = name.size();
  const std::uint64_t token = reply.token;
  const std::int64_t lease_end_ns = reply.lease_end_ns;
  const auto status = static_cast<std::uint32_t>(reply.status);
  const bool acquires = wire::acquires_one(reply.op) || reply.op == wire::Op::kAcquireGroup;
  if (acquires && reply.status == wire::Status::kOk) {
    DTRACE_PROBE6(driftlock, grant, session.client_id, session.id, key, key_length, token,
                  lease_end_ns);
  } else if (acquires && reply.status != wire::Status::kQueued &&
             reply.status != wire::Status::kParked) {
    DTRACE_PROBE5(driftlock, refuse, session.client_id, session.id, key, key_length, status);
  } else if (reply.op == wire::Op::kRelease && reply.status == wire::Status::kOk) {
    DTRACE_PROBE4(driftlock, release, session.client_id, session.id, key, key_length);
  }
}

inline void rejected(wire::Reject reason, std::uint32_t peer_ipv4) {
  DTRACE_PROBE2(driftlock, reject, wire::to_string(reason), peer_ipv4);
}

inline void expired(const AuditEvent& event) {
  DTRACE_PROBE5(driftlock, expire, event.client_id, event.session_id, event.key.data(),
                static_cast<std::size_t>(event.key_length), event.locks);
}

}  // namespace driftlock::trace
