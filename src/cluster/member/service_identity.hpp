// ServiceIdentity: which service this node belongs to. Owned by the MemberContext.
//
// A restored backup has the keys, the name and the node ids of its original, and both may run. So
// each service has a random number, in the coordinator and in its nodes' state directories. A
// restore draws a new one. A snapshot of the coordinator keeps it; ToldRenewals covers that case.
//
// Invariant: until its first join, a node takes nothing from a coordinator that has another number
// and no node at an address that this node knows. A known address shows that the service was
// rebuilt in its place.
#pragma once

#include <cstdint>

#include "src/cluster/coordinator.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/records/store_keys.hpp"

namespace driftlock::cluster {

class ServiceIdentity {
 public:
  ServiceIdentity(const StoreKeys& keys, const Incarnation& self);

  // False if the answer is from another service, or may be. Call it for every answer.
  [[nodiscard]] bool accept(const CoordinatorAnswer& answer);
  // Gives a coordinator without a number this node's number.
  void add_to_join(CoordinatorRequest& request) const;
  void joined();

  // 0 until the node has joined a service.
  [[nodiscard]] std::uint64_t number() const { return number_; }
  // Whether the coordinator is known to be this node's.
  [[nodiscard]] bool trusts_coordinator() const { return trusts_; }

 private:
  [[nodiscard]] bool has_known_address(const CoordinatorAnswer& answer) const;

  const StoreKeys& keys_;
  Voters known_;  // with this node
  const std::uint64_t fresh_;
  std::uint64_t number_;
  std::uint64_t stored_ = 0;  // at the coordinator; 0: none
  std::int64_t stored_revision_ = 0;
  bool trusts_;
};

}  // namespace driftlock::cluster
