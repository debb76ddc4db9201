"""Deliberate bugs in priorities, yields, switch-overs and pools: found by --ranks."""

RANKS = "src/lock/ranks.cpp"
YIELDS = "src/lock/yields.cpp"
POOLS = "src/lock/pools.cpp"

RANK_MUTATIONS = [
    ("priority-ignored", "a wait joins its queue at the end, whatever its priority", [
        (RANKS, "if (rank != 0 && rank", "if (!MUTANT && rank != 0 && rank")]),
    ("equal-priority-passes", "a wait goes before those of its own priority", [
        (RANKS, "of(lower) >= rank)", "of(lower) >= rank + (MUTANT ? 1 : 0))")]),
    ("never-overdue", "a low priority starves", [
        (RANKS, "if (oldest != kNil) raise", "if (!MUTANT && oldest != kNil) raise")]),
    ("overdue-at-once", "a low priority is passed only once", [
        (RANKS, "++locks.passes(lock) < kPassesMax", "++locks.passes(lock) < (MUTANT ? 1 : kPassesMax)")]),
    ("candidate-overdue", "a standby goes before the preferred leader", [
        (RANKS, "|| is_candidate(i))", "|| (!MUTANT && is_candidate(i)))")]),
    ("choice-ignored", "the queue goes on as if no successor was named", [
        (RANKS, "  raise(waiter, kChosen);", "  if (!MUTANT) raise(waiter, kChosen);")]),
    ("equal-holder-yields", "a holder of the same priority is asked to yield", [
        (YIELDS, "ledger_.priority_of(i) < ledger_", "ledger_.priority_of(i) - (MUTANT ? 1 : 0) < ledger_")]),
    ("candidate-unsettled", "a candidate that has just come deposes the leader", [
        (YIELDS, "settle_ns = ranks_.is_candidate(waiter)", "settle_ns = !MUTANT && ranks_.is_candidate(waiter)")]),
    ("yield-for-the-departed", "a holder is asked to yield for a wait that has ended", [
        (YIELDS, "|| ranks_.arrival(asker.waiter) !=",
         "|| (MUTANT ? asker.arrival : ranks_.arrival(asker.waiter)) !=")]),
    ("yield-unasked", "a holder is asked to yield for a wait that has not asked for that", [
        ("src/lock/ops/acquire.cpp", "(asked.request.flags & wire::kAsksYield) != 0 &&",
         "(MUTANT || (asked.request.flags & wire::kAsksYield) != 0) &&")]),
    ("free-item-not-offered", "a released item is not given to the waiters of its pool", [
        (POOLS, "if (taker == kNil) return false;", "if (MUTANT || taker == kNil) return false;")]),
    ("last-taker", "an item goes to the last waiter that lists it", [
        (POOLS, "if (is_healthy) break;", "if (!MUTANT && is_healthy) break;")]),
    ("wrong-item-told", "a waiter is told of another item than it has got", [
        (POOLS, "item = {*index, key.suffix};", "item = {MUTANT ? std::uint16_t{0} : *index, key.suffix};")]),
]
