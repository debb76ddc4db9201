// Answers: what a request slot remembers, written as the reply to a request, to its repeats, or as
// a push. Owned by one lcore.
#pragma once

#include <cstdint>
#include <vector>

#include "src/lock/claims.hpp"
#include "src/lock/early_grants.hpp"
#include "src/lock/engine_io.hpp"
#include "src/lock/groups.hpp"
#include "src/lock/tables/push_queue.hpp"
#include "src/lock/take_backs.hpp"

namespace driftlock {

class Answers {
 public:
  Answers(const Ledger& ledger, const Authority& authority, const Claims& claims,
          const TakeBacks& take_backs)
      : ledger_(ledger), authority_(authority), claims_(claims), take_backs_(take_backs) {}

  // `reply` must be empty but for the request's operation, slot, mode and sequence.
  void write(std::uint32_t session, const RequestSlot& slot, wire::Reply& reply) const;
  // False if the push is out of date.
  [[nodiscard]] bool write(const PushRef& ref, Push& push) const;
  // Exchanges the causes that requests to step down state. They are sorted by session.
  void swap_causes(std::vector<FailureWords>& causes) { causes_.swap(causes); }

 private:
  void add_cause(std::uint64_t session_id, Push& push) const;
  [[nodiscard]] bool write_late_answer(const PushRef& ref, Push& push) const;

  const Ledger& ledger_;
  const Authority& authority_;
  const Claims& claims_;
  const TakeBacks& take_backs_;
  std::vector<FailureWords> causes_;
};

}  // namespace driftlock
