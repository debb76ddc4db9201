// EngineOptions: what an Engine is told when it is made, and cannot be changed afterwards.
#pragma once

#include <cstdint>
#include <vector>

#include "src/base/time.hpp"
#include "src/lock/audit_event.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/lock/namespaces.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/lock/time_source.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

// A fencing token is an epoch above so many bits that count up within it.
inline constexpr int kTokenCounterBits = 40;

// By which other nodes, or this one before its key was changed, may have signed tickets.
struct FormerTicketKey {
  SecretKey key;
  std::uint64_t hash_seed = 0;
};

struct EngineOptions {
  SessionTable::Limits sessions;
  LockTable::Limits locks;
  std::uint32_t described_max = 256;  // sessions of which is kept what they say of themselves
  std::uint32_t groups_max = 1024;    // group acquires whose answer is remembered
  std::uint32_t sessions_per_client_max = 0;  // 0: no limit
  std::uint32_t advances_max = 1024;          // grants in advance not known to be used
  std::uint32_t lock_events_max = 0;          // kept until they are taken; 0: nobody asks for them
  std::vector<NamespaceOptions> namespaces;
  TimeSource time_source = TimeSource::kUnstated;  // told to whoever asks for the time
  std::uint32_t epoch = 1;                         // raised at every start; below 2^23
  SecretKey node_secret;  // random at every start: signs cookies, makes session nonces
  SecretKey ticket_key;   // the same in every life of the node: signs tickets
  std::vector<FormerTicketKey> former_ticket_keys;  // good still, or already
  Nanoseconds term_min_ns = 50 * kMillisecond;
  Nanoseconds term_default_ns = 5 * kSecond;
  Nanoseconds term_max_ns = 3600 * kSecond;
  // Until `earliest` is past it, leases of the life before may run and nothing fresh is granted.
  Nanoseconds ready_after_tai_ns = kLongAgo;
  // The same, for the locks of some slots.
  std::vector<LeaseHorizon::SlotEnd> slots_ready_after;
  // The clock may have been set since these were written down: nothing fresh is granted until
  // Engine::set_clock_ahead() has told by how much.
  bool clock_in_doubt = false;
  // Nothing shows that the state directory is the newest: a client may know of a later epoch.
  bool past_unconfirmed = false;
  std::uint64_t first_token = 1;  // within the epoch
  // Others go by the horizon that they were told: it never falls, and is one for all slots.
  bool horizon_only_rises = false;
  // One of a cluster: serves the slots that set_duties() names, none at first, under their epochs.
  bool clustered = false;
  // It keeps a roster for the other nodes, and goes by theirs. Needs horizon_only_rises.
  bool has_standby = false;
  std::uint32_t service_tag = 0;  // tells former peers which cluster this node is in
  AuditRing* audit = nullptr;     // null: nobody asks
  bool audit_grants = false;      // of every lock, and not only of those that are lost
};

}  // namespace driftlock
