// EngineOptions: an Engine's settings, fixed at construction.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "src/base/time.hpp"
#include "src/lock/audit_event.hpp"
#include "src/lock/namespaces.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/lock/time_source.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

class RosterCopy;

// A key that other nodes, or this one before a rotation, may have signed tickets with.
struct FormerTicketKey {
  SecretKey key;
  std::uint64_t hash_seed = 0;
};

struct EngineOptions {
  SessionTable::Limits sessions;
  LockTable::Limits locks;
  std::uint32_t described_max = 256;          // sessions whose description is stored
  std::uint32_t changes_max = 16;             // the size of the ChangeLog
  std::uint32_t kept_max = 64;                // holds that are kept or have a value
  std::uint32_t take_backs_max = 256;         // holds that are being taken back
  std::uint16_t item_lists_max = 4;           // see Pools
  std::uint32_t groups_max = 1024;            // group acquires whose answer is remembered
  std::uint32_t sessions_per_client_max = 0;  // 0: no limit
  std::uint32_t advances_max = 1024;          // early grants not known to be used
  // The port is a kernel socket. A virtual device may hand unsplit segments to other ports.
  bool takes_segments = false;
  std::uint32_t lock_events_max = 0;  // capacity of the event ring; 0: no events
  std::vector<NamespaceOptions> namespaces;
  TimeSource time_source = TimeSource::kUnstated;  // told to whoever asks for the time
  std::uint32_t epoch = 1;                         // raised at every start; below 2^23
  SecretKey node_secret;      // random at every start: signs cookies, makes session nonces
  SecretKey ticket_key;       // the same in every incarnation of the node: signs tickets
  std::uint64_t service = 0;  // of a single node; see wire::CookieReply
  std::vector<FormerTicketKey> former_ticket_keys;  // old or upcoming keys that are also accepted
  Nanoseconds term_min_ns = 50 * kMillisecond;
  Nanoseconds term_default_ns = 5 * kSecond;
  Nanoseconds term_max_ns = 3600 * kSecond;
  // After an outage, the holder of a suspended hold has this time to return before it yields.
  Nanoseconds return_ns = 1500 * kMillisecond;
  // Until `earliest` is past it, leases of the previous incarnation may run and nothing fresh is
  // granted.
  Nanoseconds ready_after_tai_ns = kLongAgo;
  // Nothing shows that the state directory is the newest: a client may know of a later epoch.
  bool past_unconfirmed = false;
  // The epochs that this start has skipped for that reason, from the first to the end.
  std::pair<std::uint32_t, std::uint32_t> skipped_epochs;
  // The engine tells clients of a slot map, and serves no slot before set_duties(). Otherwise it is
  // the only owner, and may do without duties.
  bool clustered = false;
  bool has_peers = false;             // other nodes may take over its slots
  bool has_standby = false;           // the engine keeps a roster for those nodes, and uses theirs
  RosterCopy* roster_copy = nullptr;  // for a single node's next incarnation; outlives the engine
  Nanoseconds long_wait_ns = 10 * kSecond;  // a hold that is waited for so long is a finding
  std::uint32_t service_tag = 0;            // tells former peers which cluster this node is in
  AuditRing* audit = nullptr;               // null: no audit log
  bool has_trail = false;                   // see HoldTrail
};

}  // namespace driftlock
