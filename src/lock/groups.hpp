// Groups: several locks, all or nothing.
//
// A group joins the queues of all its locks in one step. Since every group does so at one instant
// of the lcore, any two groups stand in the same order in every queue they share: no two can wait
// for each other, whatever order the keys were named in. (Conservative two-phase locking with
// atomic enqueueing.) Until a group is complete, its holds have depth 0 and its client is not told
// of them. Owned by one lcore.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "src/lock/engine_io.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/tables/group_table.hpp"
#include "src/lock/waits.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

struct GroupLock {
  LockKey name;
  std::uint64_t key_hash = 0;
  std::uint16_t permits = 0;
};
using GroupLocks = std::array<GroupLock, wire::kGroupKeysMax>;

class Groups {
 public:
  Groups(Ledger& ledger, Outputs& out, Authority& authority, Holds& holds, EarlyGrants& early,
         Waits& waits)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        holds_(holds),
        early_(early),
        waits_(waits) {}

  // The locks that a request's further records name; false if they are malformed or one is named
  // twice.
  [[nodiscard]] bool parse(const wire::AcquireGroupRequest& request,
                           std::span<const std::uint8_t> names, GroupLocks& members) const;
  // Grants all locks, queues for the missing ones, or refuses; the request slot has the result. The
  // caller has checked the client's rights, and that this node serves every lock.
  void acquire(std::uint32_t session, const wire::AcquireGroupRequest& request,
               std::span<const GroupLock> members, RequestSlot& slot, const ClockReading& now);
  // A member that waited has its lock now.
  void member_granted(std::uint32_t group, std::uint32_t wait, std::uint32_t holder,
                      std::uint32_t waited_us);
  // Gives back what the group has, ends its waits, and answers.
  void end(std::uint32_t group, wire::Status status, bool push);
  // The group that a holder of depth 0 belongs to.
  [[nodiscard]] std::uint32_t group_of(std::uint32_t holder) const;

  // The answer's further records: the grants, or, if it is not `ok`, the tokens that went to
  // another owner. Returns how many records there are.
  std::size_t write_grants(const RequestSlot& slot, std::span<wire::More> more) const;

 private:
  [[nodiscard]] wire::Status check(std::uint32_t session, std::span<const GroupLock> members,
                                   bool may_wait, bool own_hold, const ClockReading& now);
  [[nodiscard]] wire::Status check(std::uint32_t session, const GroupLock& member, bool may_wait,
                                   bool own_hold, const ClockReading& now);
  [[nodiscard]] wire::Status may_grant_all(std::span<const GroupLock> members,
                                           const ClockReading& now) const;
  [[nodiscard]] bool join(LockGroup& group, const GroupLock& member,
                          const wire::AcquireGroupRequest& request, const ClockReading& now);
  void complete(const LockGroup& group, std::uint32_t waited_us = 0);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Holds& holds_;
  EarlyGrants& early_;
  Waits& waits_;
};

}  // namespace driftlock
