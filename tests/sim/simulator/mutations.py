"""The deliberate bugs: name, what it is, and the places: (file, text as it is, text with the bug).

MUTANT is true while the bug is switched on. Each text must occur exactly once in its file; where it
does not any more, mutate.py says so, and the bug has to be put in again.
"""

ACQUIRE = "src/lock/ops/acquire.cpp"
SESSIONS = "src/lock/sessions.cpp"
ENGINE = "src/lock/engine.cpp"
OWNERSHIP = "src/lock/failover/slot_ownership.hpp"
ROSTER = "src/lock/failover/roster.cpp"
SINGLE = "src/cluster/single/single_node.cpp"
START = "src/cluster/start/start.cpp"
SUSPECTS = "src/lock/suspects.cpp"
EARLY = "src/lock/early_grants.cpp"
TAKING = "src/client/session/early_locks.cpp"

MUTATIONS = [
    ("skip-mac", "the node does not look at the MAC", [
        ("src/datapath/fast_path_impl.hpp", "if (!equal_mac(mac, wire::load<Mac>(theirs))) {",
         "if (!MUTANT && !equal_mac(mac, wire::load<Mac>(theirs))) {")]),
    ("death-of-any-life", "a death ends the sessions of the program's next run, too", [
        ("src/lock/sessions.cpp", "ledger_.sessions.visit_incarnation(client_id, client_life,",
         """for (std::uint32_t i = 0; MUTANT && i < ledger_.sessions.used(); ++i) {
    const Session& other = ledger_.sessions.at(i);
    if (other.client_id == client_id) client_life = ledger_.sessions.origin(other).client_life;
  }
  ledger_.sessions.visit_incarnation(client_id, client_life,""")]),
    ("death-without-delay", "an agent frees a dead client's locks before its lock delay is over", [
        ("src/agent/witness.cpp", "is_gone = now_ns >= gone_ns;", "is_gone = MUTANT || now_ns >= gone_ns;")]),
    ("client-skips-mac", "the client does not look at the MAC", [
        ("src/client/session/session_core.cpp", "!genuine",
         "(!MUTANT && !genuine)")]),
    ("release-ignores-token", "a late release frees a newer hold", [
        ("src/lock/ops/release.cpp", "lock == kNil ? kNil : ledger_.holder_of(lock, session_index, request.token);",
         """lock == kNil ? kNil
      : MUTANT     ? ledger_.holder_of(lock, session_index)
                   : ledger_.holder_of(lock, session_index, request.token);""")]),
    ("free-at-latest", "a lease is over when `latest`, not `earliest`, has passed its end", [
        (SESSIONS, "timers_.advance(authority_.leases.steady(now.tai.earliest),",
         "timers_.advance(authority_.leases.steady(MUTANT ? now.tai.latest : now.tai.earliest),"),
        (SESSIONS, "now_ns = now.tai.earliest;", "now_ns = MUTANT ? now.tai.latest : now.tai.earliest;")]),
    ("expire-at-once", "the first end of a lease ends the session, renewed or not", [
        (SESSIONS, "if (!has_expired(", "if (!MUTANT && !has_expired(")]),
    ("repeat-acts-twice", "a slot forgets its sequence number", [
        (ENGINE, "if (request.sequence == slot.sequence && slot.state != SlotState::kEmpty) {",
         "if (!MUTANT && request.sequence == slot.sequence && slot.state != SlotState::kEmpty) {"),
        (ENGINE, "if (request.sequence != slot.sequence + 1 || slot.state == SlotState::kWaiting) {",
         """if ((request.sequence != slot.sequence + 1 &&
       !(MUTANT && request.sequence == slot.sequence)) || slot.state == SlotState::kWaiting) {""")]),
    ("newcomers-first", "a newcomer is granted before those who wait", [
        (ACQUIRE, "(!ledger_.locks.has_waiters(lock) || takes_over)",
         "(!ledger_.locks.has_waiters(lock) || takes_over || MUTANT)")]),
    ("shared-beside-exclusive", "an exclusive holder leaves room for readers", [
        (ACQUIRE, "      return {kRwPermits, kRwPermits};",
         "      return {static_cast<std::uint16_t>(MUTANT ? kRwPermits - 4 : kRwPermits), kRwPermits};")]),
    ("no-cancel-ahead", "a cancel that overtakes its acquire is forgotten", [
        ("src/lock/ops/cancel.cpp", "  if (sequence == other.sequence + 1 && !waits) {",
         """  if (MUTANT && sequence == other.sequence + 1) {
  } else if (sequence == other.sequence + 1 && !waits) {""")]),
    ("epoch-not-raised", "a restarted node goes on with its old epoch", [
        (START, "  start.epoch = record.epoch + 1;",
         "  if (MUTANT && found.epoch != 0) --record.epoch;\n  start.epoch = record.epoch + 1;")]),
    ("later-trace-ignored", "a start trusts a record although the trace shows a later one", [
        (START, "return found.epoch == 0 ? Trust::kEmptied : Trust::kOldCopy;",
         "return MUTANT ? Trust::kConfirmed : found.epoch == 0 ? Trust::kEmptied : Trust::kOldCopy;")]),
    ("stale-trace-confirms", "any trace that is not later confirms the record", [
        (START, "trace->serial + 1 == found.serial", "(MUTANT || trace->serial + 1 == found.serial)")]),
    ("copy-unnoticed", "a start takes a restored directory for its own", [
        (START, "if (found.locked_ns != 0 &&", "if (!MUTANT && found.locked_ns != 0 &&")]),
    ("unknown-past-not-waited-out", "a single node that has lost its state grants at once", [
        (START, "if (!start.knows_past()) wait(", "if (!MUTANT && !start.knows_past()) wait(")]),
    ("snapshot-unsuspected", "a record without a trace counts as the newest", [
        (START, "      start.trust == Trust::kConfirmed ||",
         "      (MUTANT && start.trust == Trust::kUnconfirmed) || start.trust == Trust::kConfirmed ||")]),
    ("fallback-unread", "a start ignores the horizon that was kept in memory", [
        (START, "  if (found.has_ended ||", "  if (MUTANT || found.has_ended ||")]),
    ("horizon-unread", "a start ignores the horizon in its record", [
        (START, "  start.leases = {record.horizon, record.owed};",
         "  if (!MUTANT) start.leases = {record.horizon, record.owed};")]),
    ("owed-wait-unrecorded", "a second start forgets the wait that the first still owed", [
        (START, "  next.has_ended = false;", "  next.has_ended = false;\n  if (MUTANT) next.owed = {};")]),
    ("fallback-end-ignored", "a start finds a fallback horizon, and does not wait for its end", [
        (START, "    next.owed = std::max(next.owed, *evidence.fallback->end_up - evidence.uptime);",
         "    if (!MUTANT) next.owed = std::max(next.owed, *evidence.fallback->end_up - evidence.uptime);")]),
    ("former-roster-not-carried", "a second restart forgets the holders that had not returned after the first", [
        (SINGLE, "    sessions.append_range(roster.carried);", "    if (!MUTANT) sessions.append_range(roster.carried);")]),
    ("namespaces-unlisted", "a silent client with many locks delays all namespaces", [
        (ROSTER, "if (news.add_namespace(locks.namespace_of(locks.lock_of(claim)))) continue;",
         "if (!MUTANT && news.add_namespace(locks.namespace_of(locks.lock_of(claim)))) continue;")]),
    ("ready-after-ignored", "a restarted node grants at once", [
        (OWNERSHIP, "if (has_unknown_holders(now, duty)) return wire::Status::kNotReady;",
         "if (has_unknown_holders(now, duty) && !MUTANT) return wire::Status::kNotReady;")]),
    ("lease-from-receipt", "an unsynchronized client counts from the receipt of the answer", [
        ("src/client/session/node_clock.cpp", "    upper_local_ns_ = exchange.sent_local_ns;",
         """    upper_local_ns_ = MUTANT ? exchange.received_local_ns : exchange.sent_local_ns;""")]),
    ("drift-ignored", "the client takes its counter for perfect", [
        ("src/client/session/node_clock.hpp", "drift_bound_(drift_bound)",
         "drift_bound_(MUTANT ? 0.0 : drift_bound)")]),
    ("belief-not-rechecked", "a holder believes until it is told, not until its lease is over", [
        ("src/client/lease_view.hpp",
         "if (local_ns >= safe_until_ns_.load(std::memory_order_acquire)) {",
         "if (!MUTANT && local_ns >= safe_until_ns_.load(std::memory_order_acquire)) {")]),
    ("grants-when-lost", "the node grants while its clock is LOST", [
        (OWNERSHIP, "const SlotDuty& duty) const {\n    if (now.state == ClockState::kLost) return wire::Status::kClockLost;",
         """const SlotDuty& duty) const {
    if (now.state == ClockState::kLost) return MUTANT ? wire::Status::kOk : wire::Status::kClockLost;""")]),
    ("token-not-raised", "two grants have one token", [
        ("src/lock/failover/tokens.hpp", "    count_ = (count_ | spacing_mask(first)) + 1;",
         "    if (!MUTANT) count_ = (count_ | spacing_mask(first)) + 1;")]),
    ("deadline-ignored", "a wait goes on past its deadline", [
        ("src/lock/waits.hpp", "if (deadlines_[timer] < earliest_ns) {",
         "if (!MUTANT && deadlines_[timer] < earliest_ns) {")]),
    ("horizon-ignored", "leases are promised past the horizon on disk", [
        ("src/lock/leases.hpp", "std::min(wanted_ns, until_ns)", "(MUTANT ? wanted_ns : std::min(wanted_ns, until_ns))")]),
    ("lease-follows-the-clock-back", "a client's lease lasts an hour longer where the node's clock is set back", [
        ("src/client/session/session_lease.cpp", "  if (afresh) {", "  if (afresh && MUTANT) {\n  } else if (afresh) {")]),
    ("clock-set-meanwhile-ignored", "a restarted node takes the lease ends on its disk by a clock that was set since", [
        ("src/clock/published_steps.hpp", "        count_before_first(expected(), published);",
         "        if (!MUTANT) count_before_first(expected(), published);")]),
    ("stamp-believed", "a reply's bound ends at the request's receive stamp, even if that stamp is early", [
        ("src/datapath/fast_path_impl.hpp", "saturating_add(polled_latest_ns_, -header.time_ns)",
         "MUTANT ? 0 : saturating_add(polled_latest_ns_, -header.time_ns)")]),
    ("long-leases-forgotten", "a restarted node does not know of leases that were longer than usual", [
        (SINGLE, "before.horizon.of(slot)}", "MUTANT ? before.horizon.of_all() : before.horizon.of(slot)}")]),
    ("long-lease-in-any-slot", "a long session is granted a lock before the disk has its slot", [
        (ROSTER, "line.is_listed && is_long(news.lease);", "!MUTANT && line.is_listed && is_long(news.lease);")]),
    ("copy-without-new-names", "a single node's roster lacks the names that were asked for since its last scan", [
        (ROSTER, "    copy_->put(news, now_.earliest);",
         "    if (!MUTANT || line.count == 0) copy_->put(news, now_.earliest);")]),
    ("copy-without-terms", "a restarted node does not wait for the term of a silent holder", [
        (SINGLE, "(ended_by + Duration(lease.term_ns)).ns", "(ended_by + Duration(MUTANT ? 0 : lease.term_ns)).ns")]),
    ("former-bound-as-narrow", "a restarted node takes the crashed one's bound to have been as narrow as its own", [
        (SINGLE, "now.latest() + start_->widest_bound;", "now.latest() + (MUTANT ? Duration() : start_->widest_bound);")]),
    ("former-lease-outlasts-the-reclaim", "a client relies on its lease from before a restart after it has reclaimed", [
        ("src/client/session/session_core.cpp", "if (reclaims) session_.lease.limit_for_reclaims(now);",
         "if (!MUTANT && reclaims) session_.lease.limit_for_reclaims(now);")]),
    ("torn-copy-believed", "a restarted node trusts a roster that ran out of memory", [
        ("src/lock/failover/roster_copy.cpp", "  set_tag(0);", "  if (!MUTANT) set_tag(0);")]),
    ("fallback-unrecorded", "a node without its disk extends leases that no next incarnation can know of", [
        (SINGLE, "if (host_.record_fallback(", "if (MUTANT || host_.record_fallback(")]),
    ("reboot-trusts-clock", "a rebooted single node takes its leases for ended because its clock is ahead", [
        ("src/lock/failover/horizon_plan.hpp", "if (reached < now.latest() &&",
         "if (!MUTANT && reached < now.latest() &&")]),
    ("timed-out-release-forgotten", "a lock is reclaimed after its release has timed out", [
        ("src/client/session/lock_moves.cpp", "    if (wire::token_of(flight.record) != token) return;",
         "    if ((MUTANT && flight.asker == Asker::kNobody) || wire::token_of(flight.record) != token) return;")]),
    ("waiters-forgotten", "a release does not hand the lock on", [
        ("src/lock/holds.cpp", "    ledger_.vacancies.add({.lock = lock, .released = true, .after_early = after_early});",
         "    if (!MUTANT) ledger_.vacancies.add({.lock = lock, .released = true, .after_early = after_early});")]),
    ("failing-in-wait-mode", "a failing session loses locks although their policy is to wait", [
        (SUSPECTS, "if (!space.fence || space.prediction", "if ((!space.fence && !MUTANT) || space.prediction")]),
    ("advance-taken-over", "a lock is taken over from who may use it without a word", [
        (SUSPECTS, "holder.depth == 0 || holder.granted_early() ||",
         "holder.depth == 0 || (holder.granted_early() && !MUTANT) ||")]),
    ("advance-not-waited-for", "a grant in advance that was called back goes to another unanswered", [
        (EARLY, "  if (grant.end_ns < now.tai.earliest) {",
         "  if (grant.end_ns < now.tai.earliest || (MUTANT && grant.wanted_since_ns != kLongAgo)) {")]),
    ("advance-used-past-its-end", "the client takes and holds a grant in advance that is over", [
        ("src/client/lease_view.hpp", "early_end_.has_passed(local_ns) ||",
         "(!MUTANT && early_end_.has_passed(local_ns)) ||"),
        (TAKING, "now.local_ns + round_trips_ns + kMarginNs >= early.until_ns) {",
         "(!MUTANT && now.local_ns + round_trips_ns + kMarginNs >= early.until_ns)) {")]),
    ("advance-out-of-date", "the client takes a grant in advance older than what it has seen since", [
        (TAKING, "const bool fresh = reply.token > newest_token_;",
         "const bool fresh = MUTANT || reply.token > newest_token_;")]),
    ("advance-lapsed-and-kept", "nobody gives back what was kept after its holder was told it is gone", [
        (TAKING, "if (held->view->keep() || held->releasing > 0) return;",
         "if (held->view->keep() || held->releasing > 0 || MUTANT) return;")]),
]
