// The admin socket's answer about who holds which lock, and who waits.
#pragma once

#include "src/node/lcore/lock_look.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// One node's part of the answer.
struct HoldersPart {
  std::vector<admin::ShownLock> locks{};
  std::vector<admin::Deadlock> deadlocks{};
  bool truncated = false;
  std::uint64_t next_skip = 0;  // see LockLook::next_page()
  std::string known_slots{};  // a 1 for each slot whose holders are all known, the last slot first
  bool serving = false;
  std::size_t undecided = 0;  // see LockLook::undecided()

  void fields(auto& f) {
    f("locks", locks);
    f("deadlocks", deadlocks);
    f("truncated", truncated);
    f("next_skip", next_skip);
    f("known_slots", known_slots);
    f("serving", serving);
    f("undecided", undecided, admin::kMayLack);
  }
};

[[nodiscard]] Result<admin::Holders> holders_answer(const HoldsView& view,
                                                    const admin::HoldersQuestion& question);
[[nodiscard]] HoldersPart holders_part(const HoldsView& view,
                                       const admin::HoldersQuestion& question);

// A holder as the lock table alone knows it.
[[nodiscard]] HoldRecord record_of(const LockLook& look, const LockLook::Entry& entry,
                                   const LockLook::Holder& holder);
[[nodiscard]] admin::ListedClaimant claimant_of(const ClientNames& names, const HoldOwner& owner);
// The namespaces that a team's key may watch; all for an operator.
[[nodiscard]] AccessRules visible_to(const admin::Question& question);

}  // namespace driftlock
