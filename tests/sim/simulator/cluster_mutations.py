"""Deliberate bugs of the cluster, as mutations.py has those of one node: found by --nodes 5."""

MAP = "src/cluster/member/take_over.cpp"
TENURE = "src/cluster/member/tenure.cpp"
REQUESTS = "src/cluster/member/store_requests.cpp"
JOIN = "src/cluster/member/admission.cpp"
JOINING = "src/cluster/member/joining.cpp"
LEASE = "src/cluster/member/ownership_lease.cpp"
READING = "src/cluster/member/store_view.cpp"
DUTIES = "src/cluster/duties.cpp"
SENDER = "src/cluster/roster_sender.cpp"
VOUCHING = "src/cluster/member/vouching.cpp"
STANDBY = "src/cluster/standby.cpp"
SUSPENSIONS = "src/lock/kept/suspensions.cpp"
RECLAIM = "src/lock/ops/reclaim.cpp"
STEADY = "src/cluster/steady_time.cpp"

CLUSTER_MUTATIONS = [
    ("take-over-at-latest", "takes over when `latest`, not `earliest`, is past the lease", [
        (MAP, "if (now.tai.earliest > from_ns)", "if ((MUTANT ? now.tai.latest : now.tai.earliest) > from_ns)")]),
    ("horizon-forgotten", "a taker forgets what its predecessor has promised", [
        (MAP, "std::max(peer.record.horizon_tai_ns, peer.promised_horizon_ns)};",
         "MUTANT ? kLongAgo : std::max(peer.record.horizon_tai_ns, peer.promised_horizon_ns)};")]),
    ("old-epoch-accepted", "what was held under an old epoch is held on when the slot comes back", [
        ("src/lock/failover/slot_ownership.cpp", "if (kept && before.epoch != after.epoch) returned_.set(slot);",
         "if (!MUTANT && kept && before.epoch != after.epoch) returned_.set(slot);")]),
    ("old-map-accepted", "a map that comes late takes the place of a newer one, old epochs and all", [
        (READING, "if (pair.mod_revision < revisions_.map) return;",
         "if (!MUTANT && pair.mod_revision < revisions_.map) return;"),
        (READING, "if (revisions_.map != 0 && contradicts(", "if (!MUTANT && revisions_.map != 0 && contradicts(")]),
    ("slot-epoch-not-raised", "a new owner goes on with the epoch of the one before", [
        ("src/cluster/records/slot_map.cpp", "given_.emplace_back(owner, ++last_);",
         "given_.emplace_back(owner, MUTANT ? last_ : ++last_);")]),
    ("serves-past-its-lease", "an owner serves on past the end of its ownership lease", [
        (TENURE, "may_serve() ? lease_.end() : kLongAgo;",
         "may_serve() ? saturating_add(lease_.end(), MUTANT ? options_.ownership_ns : 0) : kLongAgo;")]),
    ("promises-carry-for-ever", "promises of peers carry without the coordinator's word", [
        (LEASE, "Nanoseconds OwnershipLease::grace_ends() const {",
         "Nanoseconds OwnershipLease::grace_ends() const {\n  if (MUTANT) return kNever;")]),
    ("vouching-ignored", "a node that was away acts as if nobody could serve without the coordinator", [
        (VOUCHING, "verdict.have_lapsed = verdict.unclear", "if (MUTANT) return {.have_lapsed = true};\n"
         "  verdict.have_lapsed = verdict.unclear")]),
    ("minority-vouches", "two nodes of five go on without the coordinator", [
        (LEASE, "asked + 1 >= majority_;", "(MUTANT || asked + 1 >= majority_);")]),
    ("vouched-horizon-forgotten", "a taker that was away goes by the owner's written horizon", [
        (VOUCHING, "if (verdict.have_lapsed && needed != 0)", "if (!MUTANT && verdict.have_lapsed && needed != 0)")]),
    ("vouch-forgotten-at-a-start", "a restarted node states that it has never vouched", [
        (VOUCHING, "vouched_at_ns_(self.record.horizon_tai_ns)",
         "vouched_at_ns_(MUTANT ? kLongAgo : self.record.horizon_tai_ns)")]),
    ("own-lease-unstated", "an owner that is vouched for states that it is clear", [
        (VOUCHING, "  vouched_at_ns_ = std::max(vouched_at_ns_, vouched_at_ns);",
         "  if (!MUTANT) vouched_at_ns_ = std::max(vouched_at_ns_, vouched_at_ns);")]),
    ("nobody-vouches", "the nodes stop `grace` after the coordinator", [
        (VOUCHING, "if (disk_horizon_ns_ < now", "if (MUTANT || disk_horizon_ns_ < now")]),
    ("last-of-two-replaced", "a node takes over from a survivor that will go on by itself", [
        ("src/cluster/member/take_over.cpp", "if (record.majority == kLastOfTwo &&",
         "if (!MUTANT && record.majority == kLastOfTwo &&")]),
    ("conversion-before-the-map", "a client converts a lock that a map on its way will make it reclaim again", [
        ("src/client/session/sender.cpp", "if (named != nullptr && !lease_.knows(",
         "if (!MUTANT && named != nullptr && !lease_.knows(")]),
    ("no-reclaim-window", "a new owner grants afresh at once", [
        (DUTIES, "duty.handed_over = entry.handed_over;",
         "duty.handed_over = entry.handed_over || MUTANT;")]),
    ("moves-without-stopping", "the old owner serves what it hands over", [
        (DUTIES, "        duties.slots[slot].state = DutyState::kMoving;",
         "        if (!MUTANT) duties.slots[slot].state = DutyState::kMoving;")]),
    ("hand-over-not-waited-for", "an owner says that it has handed over what it has not, and is believed", [
        ("src/cluster/hand_over.cpp", "const bool whole = !refused_ && confirmed_ == head_.datagrams;",
         "const bool whole = MUTANT || (!refused_ && confirmed_ == head_.datagrams);"),
        (READING, "slot.handed_over = same ? before.handed_over : known_holders_[i];",
         "slot.handed_over = same ? before.handed_over : (MUTANT || known_holders_[i]);")]),
    ("renewed-under-an-old-map", "a renewal does not look whether the map has changed", [
        (REQUESTS, "request.expected = {{keys_.map(), revisions_.map}, {identity, revisions_.identity}};",
         "request.expected = {{identity, revisions_.identity}};\n"
         "  if (!MUTANT || purpose != Purpose::kRenew) {\n"
         "    request.expected.push_back({keys_.map(), revisions_.map});\n  }")]),
    ("takes-over-whoever-renews", "a taker does not look whether the owner has renewed meanwhile", [
        (MAP, "  request.expected.push_back({context_.keys.node(gone), peer.mod_revision});",
         "  if (!MUTANT) request.expected.push_back({context_.keys.node(gone), peer.mod_revision});")]),
    ("swap-forgotten", "a node serves again what it has asked to give away, and may yet", [
        ("src/cluster/member/moves.cpp", "  const std::optional<MoveStage> next",
         "  if (MUTANT && event == MoveEvent::kGiveUp && stage_ == MoveStage::kAsked) stage_ = MoveStage::kGiven;\n"
         "  const std::optional<MoveStage> next")]),
    ("divided-group-believed", "a group's late grant is believed although the rest of it has been given back", [
        ("src/client/session/receiver.cpp", "if (!flight.answer || news != FlightNews::kGranted)",
         "if (MUTANT || !flight.answer || news != FlightNews::kGranted)")]),
    ("late-grant-extended", "a grant that arrives after its slot has moved is extended by the former owner", [
        ("src/client/routing/reclaims.cpp", "if (!elsewhere && !reowned) return;",
         "if (MUTANT || (!elsewhere && !reowned)) return;")]),
    ("moved-hold-granted-again", "a late answer grants a hold once more that its next owner has counted once", [
        ("src/client/session/request_records.cpp", "if (flight.moved_tokens.empty() ||",
         "if (MUTANT || flight.moved_tokens.empty() ||")]),
    ("release-crosses-reclaim", "a reclaim does not wait for a release of its lock that is under way", [
        ("src/client/session/sender.cpp", "|| flights_.may_change(name)", "|| (!MUTANT && flights_.may_change(name))")]),
    ("moved-grant-not-counted", "a client does not say that what it asks for anew may have been granted", [
        ("src/client/routing/operations.cpp", "if (anew || divided || (acquires && completion.repeated))",
         "if (anew || (!MUTANT && (divided || (acquires && completion.repeated))))")]),
    ("clock-read-once-a-turn", "whatever a thread hears in a turn is judged by the clock at its beginning", [
        ("tests/sim/simulator/cluster_member.cpp", "  return node_.read();", "  return MUTANT ? turn_began_ : node_.read();")]),
    ("two-machines-one-id", "a node joins under an id under which another machine may serve yet", [
        (JOINING, "saturating_add(before.lease_end_tai_ns, before.grace_ns);",
         "saturating_add(before.lease_end_tai_ns, MUTANT ? 0 : before.grace_ns);"),
        (JOINING, "++found_.renewals >= 2", "++found_.renewals >= (MUTANT ? 1'000'000U : 2U)")]),
    ("epochs-of-the-map-alone", "new epochs are above those of a map that was put back, and of nothing else", [
        ("src/cluster/records/slot_map.cpp", "last_(std::max(above, before.highest_epoch()))",
         "last_(MUTANT ? before.highest_epoch() : std::max(above, before.highest_epoch()))")]),
    ("unheard-peer-trusted", "a node that comes back takes it that a silent peer has done nothing meanwhile", [
        (JOIN, "  return unheard;", "  return MUTANT ? std::nullopt : unheard;")]),
    ("stuck-node-stays", "promises keep a node in service whose slots wait for an answer of the coordinator", [
        ("src/cluster/member/promises.cpp", "return needs_answer &&", "return !MUTANT && needs_answer &&")]),
    ("no-floor-by-the-clock", "a cluster that has lost its state goes on from what is stored", [
        ("src/cluster/member/admission.cpp", "if (joining_.may_be_outdated(has_map) &&",
         "if (!MUTANT && joining_.may_be_outdated(has_map) &&")]),
    ("late-errors-believed", "errors about a former session end the new one", [
        ("src/client/session/session_core.cpp", "  session_.sent.forget_all();",
         "  if (!MUTANT) session_.sent.forget_all();"),
        ("src/client/session/session_core.cpp", "  if (holds_by_lease() && is_same_node)",
         "  if (!MUTANT && holds_by_lease() && is_same_node)")]),
    ("tokens-without-lanes", "every move costs the range of an epoch, even ahead of the clock", [
        ("src/cluster/member/token_floor.cpp", "if ((ranges_are_past ||", "if ((MUTANT || ranges_are_past ||")]),
    ("lanes-of-all-slots", "an owner uses the lanes of other owners", [
        ("src/lock/failover/tokens.cpp", "  lanes_ = lanes;", "  lanes_ = MUTANT && lanes.any() ? lanes | ~lanes : lanes;")]),
    ("gap-without-majority", "a node skips epochs without having heard a majority", [
        ("src/cluster/member/epoch_quorum.cpp", "return 2 * votes > nodes;", "return MUTANT || 2 * votes > nodes;")]),
    ("acquire-overtakes-conversion", "an acquire goes before a conversion of its lock that is asked for again", [
        ("src/client/routing/operations.cpp", "if (!follows || ", "if (MUTANT || !follows || ")]),
    ("guard-for-ever", "a clock's guard outlasts the suspicion while nobody is heard", [
        ("src/gossip/clock_ensemble.cpp", "    margin_.guard_ns = margin.guard_ns;",
         "    if (MUTANT) return;\n    margin_.guard_ns = margin.guard_ns;"),
        ("src/gossip/membership.cpp", "find(options_.self)) own->told = 0;",
         "find(options_.self)) own->told = MUTANT ? own->told : 0U;"),
        ("src/gossip/clock_margin.cpp", "if (common && margin.suspected", "if (!MUTANT && common && margin.suspected")]),
    ("promise-not-kept", "a node takes over although it has promised not to", [
        (MAP, "peer.promised_end_ns});", "MUTANT ? kLongAgo : peer.promised_end_ns});")]),
    ("margins-not-widened", "a node does not widen its bound by what the cluster's clocks say", [
        ("src/gossip/clock_margin.cpp", "if (!margin.known || snapshot.state",
         "if (MUTANT || !margin.known || snapshot.state")]),
    ("moved-lock-extended", "a lock that moves is extended by its old owner all the same", [
        ("src/client/session/lock_moves.cpp", "  held.view->detach();\n  return held_.moving",
         "  if (!MUTANT) held.view->detach();\n  return held_.moving")]),
    ("bounds-averaged", "the bounds of clocks are averaged, not intersected", [
        ("src/gossip/fusion.cpp",
         "bounds.size() > faulty_max && intersect(bounds, bounds.size() - faulty_max, fused.hard);",
         """bounds.size() > faulty_max && (MUTANT ? [&] {
        const auto count = static_cast<Nanoseconds>(bounds.size());
        fused.hard = bounds.front();
        for (const Interval& each : bounds) {
          fused.hard.earliest += (each.earliest - bounds.front().earliest) / count;
          fused.hard.latest += (each.latest - bounds.front().latest) / count;
        }
        return true;
      }() : intersect(bounds, bounds.size() - faulty_max, fused.hard));""")]),
    ("standing-ignored", "a node that writes seldom is not asked for its promise, and may take over", [
        (LEASE, "std::max(peer.record.stands_until(), peer.promised_end_ns);",
         "(MUTANT ? peer.record.lease_end_tai_ns : std::max(peer.record.stands_until(), peer.promised_end_ns));")]),
    ("peer-datagram-twice", "a recorded hand-over or report is taken again", [
        ("src/cluster/peer_channel.cpp", "age >= seen_.size() || seen_[age]",
         "age >= seen_.size() || (!MUTANT && seen_[age])")]),
    ("peer-datagram-of-before", "what was meant for an earlier incarnation is taken by this one", [
        ("src/cluster/peer_channel.cpp", "header.residence_ns == static_cast<std::uint32_t>(member_.self().start);",
         "(MUTANT || header.residence_ns == static_cast<std::uint32_t>(member_.self().start));")]),
    ("grants-unconfirmed", "a session is granted a lock before the standbys know of it", [
        (SENDER, "if (is_waited_for(receiver)) kept =", "if (!MUTANT && is_waited_for(receiver)) kept =")]),
    ("roster-not-whole", "a standby goes by a copy that its owner has stopped waiting for", [
        (STANDBY, "&& peer.record.renewal() <= copy->latest.record_end_ns;",
         "&& (MUTANT || peer.record.renewal() <= copy->latest.record_end_ns);")]),
    ("recorded-roster-outrun", "an owner grants beyond the roster in its record", [
        (SENDER, "kept = std::min(kept, std::max(recorded,", "if (!MUTANT) kept = std::min(kept, std::max(recorded,")]),
    ("quiet-locks-forgotten", "the locks of a quiet session are granted while it is silent", [
        ("src/lock/failover/reclaim_window.cpp", "if (epochs[slot_of(lock)] != 0)", "if (!MUTANT && epochs[slot_of(lock)] != 0)")]),
    ("renewals-forgotten", "a silent session is waited for until the lease end with which it was listed", [
        (STANDBY, "if (lease.term_ns == 0) continue;", "if (MUTANT || lease.term_ns == 0) continue;")]),
    ("any-slot-vouched-for", "a roster counts for a slot whose earlier holders its owner did not know", [
        (STANDBY, "if (!loss.lists(slot)) need", "if (!MUTANT && !loss.lists(slot)) need")]),
    ("earlier-roster-ignored", "after a second failure, only the clients of the second owner are waited for", [
        (STANDBY, "if (earlier) part.earlier", "if (!MUTANT && earlier) part.earlier")]),
    ("stand-ins-dropped", "the holds from a hand-over are not waited for if their receiver fails", [
        (STANDBY, "session); !share.empty())", "session); !MUTANT && !share.empty())")]),
    ("givers-gaps-ignored", "a giver's roster counts although the giver has granted without this standby", [
        (STANDBY, "copy.earlier = was_whole ?", "copy.earlier = MUTANT || was_whole ?")]),
    ("changed-roster-believed", "a roster counts for a slot whose locks its owner has dropped since", [
        (STANDBY, "changed_under >= later->map_version)", "(!MUTANT && changed_under >= later->map_version))")]),
    ("roster-shrinks-without-lease", "an owner that may have been replaced takes sessions off its roster", [
        (SENDER, "if (!member_.tenure().lease().is_in_force(", "if (!MUTANT && !member_.tenure().lease().is_in_force(")]),
    ("former-session-closed", "a client closes the session whose locks it is still reclaiming", [
        ("src/client/routing/router.cpp", "if (locks_move)", "if (locks_move && !MUTANT)")]),
    ("farewell-ignored", "a successor waits for a client that has closed", [
        ("src/lock/engine.cpp", "authority_.windows.take_farewell(", "if (!MUTANT) authority_.windows.take_farewell(")]),
    ("restart-keeps-slots", "a node that is restarted at once waits for all leases of its slots", [
        ("src/cluster/member/admission.cpp", "if (due && awaits_take_over(now))", "if (!MUTANT && due && awaits_take_over(now))")]),
    ("complete-too-early", "a client says that it has reclaimed all while some locks are on their way", [
        ("src/client/routing/reclaims.cpp", "if (!are_over()) return;",
         "if (!are_over() && !(MUTANT && locks_moving() != 0)) return;")]),
    ("open-twice", "a recorded open begins another session", [
        ("src/lock/open_gate.cpp", "if (back <= *since)", "if (!MUTANT && back <= *since)")]),
    ("pass-twice", "a recorded open with a pass begins another session", [
        ("src/lock/open_gate.cpp", "std::optional(remembered)", "std::optional(MUTANT ? 0 : remembered)")]),
    ("late-promise-believed", "a promise closes a gap of the lease although its node knows a newer map", [
        (LEASE, "|| knows_its_map))", "|| knows_its_map || MUTANT))")]),
    ("crossing-hand-overs", "an acknowledgement counts as a datagram of holders", [
        ("src/cluster/hand_over.cpp", "  if (!is_from_giver(message.op)) return;",
         "  if (!MUTANT && !is_from_giver(message.op)) return;")]),
    ("slow-store-ends-leases", "the written lease ignores the round trip, and no promise closes a gap", [
        (LEASE, "is_carried ? 0 :", "MUTANT || is_carried ? 0 :"),
        (LEASE, "(is_in_force(now) || hears_all(now))", "(is_in_force(now) || (!MUTANT && hears_all(now)))")]),
    ("mute-node-stays", "a node that its clients do not hear keeps its slots", [
        ("src/cluster/client_reach.cpp", "facts.answers_arrived != before.answers_arrived;",
         "MUTANT ? heard : facts.answers_arrived != before.answers_arrived;")]),
    ("stalled-disk-stays", "a node whose disk hangs keeps its slots", [
        ("src/cluster/cluster_node.cpp", "member_.giver().judge_disk(!was_behind);",
         "member_.giver().judge_disk(!MUTANT && !was_behind);")]),
    ("wrong-time-is-waited-out", "a deadline that was written while clocks were ahead counts by the time of day", [
        (STEADY, "if (written_ns <= 0) return", "if (MUTANT || written_ns <= 0) return")]),
    ("read-by-the-set-clock", "a node whose clock was set forward first finds the others' leases over", [
        (STEADY, "std::min(slowest_shift(),", "std::min(MUTANT ? -jumped() : slowest_shift(),")]),
    ("clocks-not-compared", "a node that has rebooted reads deadlines by its time of day", [
        ("src/cluster/steady_time.hpp", "return lead_.most(", "return MUTANT ? -slowest_ns_ : lead_.most(")]),
    ("unknown-holders-handed-over", "a slot whose holders are not known yet moves as if they were", [
        ("src/cluster/member/moves.cpp", "reclaimed = by_reclaim", "reclaimed = !MUTANT && by_reclaim")]),
    ("past-not-dated-anew", "a node that finds its clock ahead keeps the deadlines that it has read before", [
        (JOIN, "  date_past(now);", "  if (!MUTANT) date_past(now);")]),
    ("other-coordinator-joined", "a node takes another coordinator for a restored one, though its peers renew", [
        (JOIN, "if (vouched_ns && has_peer_elsewhere())", "if (!MUTANT && vouched_ns && has_peer_elsewhere())")]),
    ("other-service-joined", "a node joins the coordinator of a restored copy of its service", [
        ("src/cluster/member/service_identity.cpp", "trusts_ = trusts_ ||", "trusts_ = MUTANT || trusts_ ||")]),
    ("told-renewal-ignored", "a node joins a copy of the coordinator that has the same map", [
        ("src/cluster/member/told_renewals.cpp", "return found == told_.end() ? 0",
         "return MUTANT || found == told_.end() ? 0")]),
    ("forced-before-it-is-stored", "force-release frees a lock whose holder may resume at the next owner", [
        ("src/lock/suspects.cpp", "if (hold != nullptr && hold->is_resumable())",
         "if (!MUTANT && hold != nullptr && hold->is_resumable())")]),
    ("written-by-the-set-clock", "a node whose clock was set back first writes leases that others find over", [
        (STEADY, "std::max(fastest_ns_ + error_ns,", "std::max(MUTANT ? kLongAgo : fastest_ns_ + error_ns,")]),
    ("kept-by-the-time-of-day", "a new owner whose clock was set forward ends kept locks early", [
        ("src/cluster/kept/kept_loader.cpp", "      hold.until_ns = end_ns;", "      if (!MUTANT) hold.until_ns = end_ns;")]),
    ("resumed-by-a-ticket", "a node resumes a hold that only its ticket proves", [
        (RECLAIM, "const bool has_lease = ", "const bool has_lease = MUTANT || ")]),
    ("yields-before-it-is-stored", "a waiter gets a suspended hold's lock while the store has its record", [
        (SUSPENSIONS, "&& hold.stored_version >= state.yield_version;",
         "&& (MUTANT || hold.stored_version >= state.yield_version);")]),
    ("doubtful-hold-recorded", "a hold that only its ticket proves gets a record at once", [
        (SUSPENSIONS, "if (steady(now.tai.earliest) <= fresh", "if (!MUTANT && steady(now.tai.earliest) <= fresh")]),
    ("restored-record-believed", "a record from before a restore proves a hold", [
        ("src/lock/kept/kept_locks.cpp", "  return stored.resume_ns != 0 &&",
         "  return MUTANT ? stored.resume_ns != 0 : stored.resume_ns != 0 &&")]),
    ("resumed-in-a-left-session", "a late request moves a hold to a session that is not renewed", [
        (RECLAIM, "return newer != session;", "return !MUTANT && newer != session;")]),
    ("gap-forgets-rosters", "a standby discards what it knows at every gap of its lease", [
        (STANDBY, "member_.counters().absences +",
         "(MUTANT ? member_.counters().lapses : member_.counters().absences) +")]),
]

# Arguments of the simulator for those that need some faults to meet: `--faults all` finds them too seldom.
SEARCHES = {
    "farewell-ignored": "--nodes 3 --survive",
    "no-floor-by-the-clock": "--nodes 3 --faults none --lose-state",
    "tokens-without-lanes": "--nodes 3 --faults move --lose-state",
    "resumed-by-a-ticket": "--nodes 3 --resume --faults partition,node-crash --often 5",
    "wrong-time-is-waited-out": "--nodes 3 --faults source-step,node-crash --often 2",
    "kept-by-the-time-of-day": "--nodes 3 --faults source-step,node-crash --often 3 --kept-locks --keys 16 --duration 8",
    "clocks-not-compared": "--nodes 3 --faults node-crash --often 3 --wrong-reboots",
    "unknown-holders-handed-over": "--nodes 3 --faults disk-stall,node-crash,client-pause,partition --often 4 --keys 4",
    "past-not-dated-anew": "--nodes 3 --faults node-crash,partition --often 3 --wrong-reboots",
    "swap-forgotten": "--nodes 3 --faults etcd-held,node-freeze,drain,move --often 3",
    "divided-group-believed": "--nodes 2 --faults grant-moved --often 5 --keys 3",
    "moved-grant-not-counted": "--nodes 3 --faults grant-moved,loss --often 10",
    "moved-hold-granted-again": "--nodes 2 --faults move,reorder --often 20",
    "clock-read-once-a-turn": "--nodes 2 --faults thread-stall,etcd-cut,peer-held --often 3 --clients 1",
    "slow-store-ends-leases": "--nodes 3 --survive",
    "stuck-node-stays": "--nodes 3 --survive",
    "nobody-vouches": "--nodes 3 --survive",
    "mute-node-stays": "--nodes 3 --survive",
    "stalled-disk-stays": "--nodes 3 --survive",
}

# The simulator seldom or never meets these. Each makes the named unit test fail, built against the mutant.
UNIT_TESTS = {
    "stale-trace-confirms": "StartTest.*",
    "copy-unnoticed": "StartTest.*",
    "owed-wait-unrecorded": "StartTest.*",
    "snapshot-unsuspected": "StartTest.*",
    "late-errors-believed": "UnsignedErrors.*",
    "long-leases-forgotten": "SingleNodeTest.ALongLease*",
    "yields-before-it-is-stored": "EngineResume.*",
    "forced-before-it-is-stored": "*ForcedHold.*",
    "other-coordinator-joined": "*TwoStores.*",
    "other-service-joined": "TwoServices.*",
    "told-renewal-ignored": "*TwoStores.*",
    "doubtful-hold-recorded": "EngineResume.*",
    "restored-record-believed": "EngineResume.*",
    "resumed-in-a-left-session": "EngineResume.*",
    "read-by-the-set-clock": "SteadyTime.*",
    "written-by-the-set-clock": "SteadyTime.*",
    "gap-without-majority": "TwoRestores.*",
    "release-crosses-reclaim": "ClientInCluster.AReclaimWaitsForAnUnansweredReleaseOfItsLock",
    "two-machines-one-id": "Joining.WaitsForAPredecessorOnAnotherMachineOnly",
    "last-of-two-replaced": "Either/LastOfTwo.*",
    "conversion-before-the-map": "ClientInCluster.AConversionWaitsForTheMapUnderWhichItsLockWasReclaimed",
    "vouching-ignored": "Outsider.*",
    "own-lease-unstated": "Outsider.*",
    "minority-vouches": "WithoutCoordinator.AMinorityLapses",
    "vouched-horizon-forgotten": "Statements.*",
    "vouch-forgotten-at-a-start": "Statements.ARestartedNodeMayHaveVouchedUntilItsStart",
    "old-epoch-accepted": "ClusterEngine.ASlotThatComesBackUnderAnotherEpochIsEmptiedFirst",
    "late-grant-extended": "ClientInCluster.AGrantThatArrivesAfterItsSlotWasAwayDoesNotCountOnLaterRenewals",
    "acquire-overtakes-conversion": "ClientInCluster.AnAcquireStaysBehindADowngradeThatIsAskedForAgain",
    "complete-too-early": "ClientInCluster.TheSuccessorOfAFailedOwnerIsToldWhenAllIsReclaimed",
    "grants-unconfirmed": "Rosters.*",
    "recorded-roster-outrun": "Rosters.*",
    "roster-not-whole": "Rosters.*",
    "roster-shrinks-without-lease": "Rosters.*",
    "former-session-closed": "ClientInCluster.ASessionAtTheFormerOwner*",
    "restart-keeps-slots": "Restart.*",
    "earlier-roster-ignored": "TwoFailures.*",
    "stand-ins-dropped": "TwoFailures.*",
    "givers-gaps-ignored": "TwoFailures.*",
    "changed-roster-believed": "TwoFailures.*",
    "gap-forgets-rosters": "Rosters.ACopyOutlastsAGapOfTheStandbysLease",
    "unheard-peer-trusted": "MissedPeer.MayHaveHad*",
    "guard-for-ever": "ClockEnsembleTest.AGuardEndsThoughNobodyIsHeardAnyMore",
    "moved-lock-extended": "ClientInCluster.WhatIsTakenAgainAfterItWasLostOnItsWayIsHeld",
    "late-promise-believed": "OwnershipLeaseTest.AGapIsClosedByAPromiseUnderTheSameMapOnly",
    "crossing-hand-overs": "HandOverTest.AnAcknowledgementOfACrossingHandOverIsNoDatagramOfHolders",
}
